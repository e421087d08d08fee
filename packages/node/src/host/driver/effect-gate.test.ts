import type { Effect } from "@destiny/core/effects/effects";
import { Counter } from "@destiny/core/wire/statement";
import { expect, test } from "vitest";
import { EffectGate } from "./effect-gate.ts";

/** A store whose disk does what the test says. */
class Disk {
  written = 0;
  durablePosition = 0;
  entrustedPosition = 0;

  barrier(): number {
    return this.written;
  }
}

const send = { type: "broadcast" } as Effect;

function certify(ticket: number): Effect {
  const value = { view: 0, seq: ticket };
  const claim = { type: "slot", instance: 0, counter: Counter.Order, value };
  return { type: "certify", job: { instance: 0, ticket }, claim } as unknown as Effect;
}

function made(): { disk: Disk; gate: EffectGate; left: (number | string)[]; persist: () => void } {
  const disk = new Disk();
  const left: (number | string)[] = [];
  const gate = new EffectGate(disk, (effect) => {
    left.push(effect.type === "certify" ? effect.job.ticket : effect.type);
  });
  const persist = (): void => {
    disk.written += 1;
    gate.close();
  };
  return { disk, gate, left, persist };
}

test("what follows a record leaves once it is durable; a certificate is asked for once the signer has the record", () => {
  const { disk, gate, left, persist } = made();
  gate.pass(send);
  persist();
  gate.pass(send);
  disk.entrustedPosition = 1;
  gate.pass(certify(1));
  expect(left).toEqual(["broadcast", 1]);
  expect(gate.held).toBe(1);
  disk.durablePosition = 1;
  gate.open();
  expect(left).toEqual(["broadcast", 1, "broadcast"]);
});

test("a certificate whose record goes to the file first is not overtaken by the next one, whose record is small", () => {
  const { disk, gate, left, persist } = made();
  persist();
  gate.pass(certify(1));
  expect(left).toEqual([]);
  persist();
  disk.entrustedPosition = 2; // The signer got both together.
  gate.pass(certify(2));
  expect(left).toEqual([1, 2]);
});
