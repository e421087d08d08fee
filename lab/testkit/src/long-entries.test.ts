import { present } from "@destiny/core/kernel/invariant";
import { newClusterParameters } from "@destiny/core/parameters";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { FixedDelays } from "@destiny/simulator/machine/fixed-delays";
import { describe, expect, test } from "vitest";
import { commandOf, Ledger } from "./cluster.ts";
import { Simulation } from "./simulation.ts";

const MILLI = 1_000;
const SECOND = 1_000_000;
const SECONDS_MAX = 20;

class Worker extends Ledger {
  onLongCall: (() => void) | undefined;

  override apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    if (invocation?.work && decodeUtf8(operation) === "long") {
      invocation.work.units += 600_000;
      this.onLongCall?.();
    }
    // Waiting for the disk counts as no work.
    if (decodeUtf8(operation) === "cold") this.onLongCall?.();
    return super.apply(operation);
  }
}

/** During a long call, a replica's clock advances, and the replica neither sends nor handles anything. */
function start(protocol: string, callMillis: readonly number[], lag: () => number) {
  const n = callMillis.length;
  const busyUntil = callMillis.map(() => 0);
  let world: Simulation<Worker>["world"] | undefined;
  const clockOf = (self: number) => () => Math.max(world?.engine.now ?? 0, busyUntil[self] ?? 0);
  const block = (self: number): void => {
    const { engine } = present(world, "a world");
    const host = world?.host(self);
    const until = clockOf(self)() + (callMillis[self] ?? 0) * MILLI;
    busyUntil[self] = until;
    host?.pause();
    engine.after(until - engine.now, () => busyUntil[self] === until && host?.resume());
  };
  const delays = { verifyMicros: 50, certifyMicros: 50, combineMicros: 50 };
  const options = {
    protocol: present(loadedProtocol(protocol), "a protocol"),
    n,
    seed: 1,
    mesh: { rates: [] },
    parameters: newClusterParameters(n),
    latency: () => ({ micros: (from: number) => MILLI + (from === 0 ? lag() : 0) }),
    machine: (self: number) =>
      Object.assign(new FixedDelays(delays), { handle: clockOf(self), handleOwn: clockOf(self) }),
    service: (self: number) => Object.assign(new Worker(), { onLongCall: () => block(self) }),
  };
  const cluster = new Simulation(options);
  ({ world } = cluster);
  for (const self of callMillis.keys())
    Object.assign(present(world.mesh?.linksOf(self), "links"), { now: clockOf(self) });
  return cluster;
}

/** The seconds until any primary is replaced, beside a client that repeats a long call. */
function secondsInView(
  protocol: string,
  callMillis: number[],
  periodMillis: number,
  { lagMillis = 0, call = "long" } = {},
): number {
  let lag = 0;
  const cluster = start(protocol, callMillis, () => lag);
  const caller = cluster.addClient(1);
  const clients = [1, 2].map((each) => cluster.addClient(each));
  const primaries = () =>
    `${cluster
      .replica(1)
      .status()
      .instances.map(({ primary }) => primary)}`;
  cluster.run(SECOND);
  const first = primaries();
  lag = lagMillis * MILLI;
  let millis = 0;
  for (; millis < SECONDS_MAX * 1_000 && primaries() === first; millis += 100) {
    if (millis % periodMillis === 0 && caller.outstanding === 0) caller.submit([commandOf(call)]);
    for (const client of clients) if (client.outstanding === 0) client.submit([commandOf("short")]);
    cluster.run(100 * MILLI);
  }
  return millis / 1_000;
}

describe.each([
  ["dqpbft", 4],
  ["destiny", 3],
])("%s", (protocol, n) => {
  test.each([600, 1_000])("replaces an O-primary that is 300 ms late beside calls of %i ms", (millis) => {
    expect(secondsInView(protocol, new Array(n).fill(millis), 3_500, { lagMillis: 300 })).toBeLessThan(
      SECONDS_MAX,
    );
  });

  test("replaces an O-primary that is 300 ms late beside calls that wait 150 ms for the disk", () => {
    const late = { lagMillis: 300, call: "cold" };
    expect(secondsInView(protocol, new Array(n).fill(150), 1_000, late)).toBeLessThan(SECONDS_MAX);
  });

  test.each([
    [500, 1_000, 1_000, 1_000],
    [500, 1_000, 500, 500],
    [1_400, 700, 700, 700],
  ])("keeps correct primaries if a repeated call takes %i, %i and %i ms", (...millis) => {
    expect(secondsInView(protocol, millis.slice(0, n), 1_000)).toBe(SECONDS_MAX);
  });

  test.each([
    [1_400, 400, 400, 400],
    [6_000, 3_500, 3_500, 3_500],
  ])("keeps correct primaries if a cheap call waits %i, %i and %i ms for the disk", (...millis) => {
    expect(secondsInView(protocol, millis.slice(0, n), 1_000, { call: "cold" })).toBe(SECONDS_MAX);
  });
});
