import { setImmediate as turn } from "node:timers/promises";
import type { ServiceChecks } from "@destiny/client/sealed/service-checks";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { REAL_TIMING } from "@destiny/system/time/running-time";
import { expect, test, vi } from "vitest";
import { CallGuard } from "./call-guard.ts";

const QUERY = Uint8Array.of(OperationKind.Query, ...new TextEncoder().encode('["list",{}]'));

test("a live query is stale while an outage holds it back", async () => {
  const timers = new Map<number, () => void>();
  class Countdown {
    readonly stop: () => void;
    constructor(millis: number, callback: () => void) {
      timers.set(millis, callback);
      this.stop = () => void timers.delete(millis);
    }
  }
  const checks = Promise.withResolvers<ServiceChecks>();
  const subscribe = vi.fn();
  const guard = new CallGuard({ subscriptions: { subscribe } } as never, {
    timing: REAL_TIMING,
    line: { ...REAL_TIMING, Countdown },
    timeoutMillis: 30_000,
    epoch: () => 0,
    read: () => checks.promise,
  });
  const told: boolean[] = [];
  guard.subscribe([QUERY], { next() {}, end() {}, onStale: (isStale) => told.push(isStale) });

  timers.get(3_000)?.();
  expect([told, subscribe.mock.calls.length]).toEqual([[true], 0]);
  checks.resolve({ functions: [] });
  await turn();
  expect([told, subscribe.mock.calls.length, timers.size]).toEqual([[true, false], 1, 0]);
});

test("a live query that cannot begin says so, and begins when the cause has passed", async () => {
  const retries: [millis: number, retry: () => void][] = [];
  const inBackground = (millis: number, retry: () => void) => {
    retries.push([millis, retry]);
    return { stop() {} };
  };
  const full = new Error("too many live queries");
  let room = 0;
  const subscribe = vi.fn(() => {
    if (room === 0) throw full;
  });
  const guard = new CallGuard({ subscriptions: { subscribe } } as never, {
    timing: { ...REAL_TIMING, inBackground },
    line: REAL_TIMING,
    timeoutMillis: 30_000,
    epoch: () => undefined,
    read: () => expect.unreachable(),
  });
  const refusals: unknown[] = [];
  guard.subscribe([QUERY], {
    next() {},
    end: () => expect.unreachable(),
    onRefused: (error) => refusals.push(error),
  });
  for (room of [0, 1]) {
    await turn();
    retries.at(-1)?.[1]();
  }
  await turn();
  expect([refusals, retries.map(([millis]) => millis)]).toEqual([
    [full, full],
    [1_000, 2_000],
  ]);
  expect(subscribe).toHaveReturnedTimes(1);
});
