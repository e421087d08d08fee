import { expect, test } from "vitest";
import type { Effect } from "../effects/effects.ts";
import { EffectGate } from "./effect-gate.ts";

/** A store whose disk does what the test says. */
class Disk {
  written = 0;
  durablePosition = 0;

  barrier(): number {
    return this.written;
  }
}

const send = { type: "broadcast" } as Effect;

const certify = { type: "certify" } as Effect;

function made(signerSharesLog: boolean): {
  disk: Disk;
  gate: EffectGate;
  left: string[];
  persist: () => void;
} {
  const disk = new Disk();
  const left: string[] = [];
  const gate = new EffectGate(disk, ({ type }) => left.push(type), signerSharesLog);
  const persist = (): void => {
    disk.written += 1;
    gate.close();
  };
  return { disk, gate, left, persist };
}

test("an effect leaves when the records before it are durable, and no earlier than the effects before it", () => {
  const { disk, gate, left, persist } = made(false);
  gate.pass(send);
  persist();
  gate.pass(certify);
  persist();
  gate.pass(send);
  expect([left, gate.held]).toEqual([["broadcast"], 2]);
  disk.durablePosition = 1;
  gate.open();
  expect(left).toEqual(["broadcast", "certify"]);
  disk.durablePosition = 2;
  gate.open();
  expect([left, gate.held]).toEqual([["broadcast", "certify", "broadcast"], 0]);
});

test("only a request for a certificate does not wait if the signer's counters are in the log", () => {
  const { gate, left, persist } = made(true);
  persist();
  gate.pass(send);
  gate.pass(certify);
  expect([left, gate.held]).toEqual([["certify"], 1]);
});
