import { setImmediate as turn } from "node:timers/promises";
import type { ServiceChecks } from "@destiny/client/sealed/service-checks";
import { OperationKind } from "@destiny/core/service/interface/operation";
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
    timing: { runningMillis: () => 0, Countdown } as never,
    timeoutMillis: 30_000,
    epoch: () => 0,
    read: () => checks.promise,
  });
  const told: boolean[] = [];
  guard.subscribe(QUERY, { next() {}, end() {}, onStale: (isStale) => told.push(isStale) });

  timers.get(3_000)?.();
  expect([told, subscribe.mock.calls.length]).toEqual([[true], 0]);
  checks.resolve({ functions: [] });
  await turn();
  expect([told, subscribe.mock.calls.length, timers.size]).toEqual([[true, false], 1, 0]);
});
