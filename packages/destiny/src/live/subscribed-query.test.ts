import { setImmediate as turn } from "node:timers/promises";
import { resultOf } from "@destiny/client/calls/operation-result";
import type { Subscriber } from "@destiny/client/live/audience";
import { expect, test } from "vitest";
import { SubscribedQuery } from "./subscribed-query.ts";

test("a query keeps its result when one listener replaces another, and ends without listeners", async () => {
  const open = new Set<Subscriber>();
  const add = (subscriber: Subscriber) => {
    open.add(subscriber);
    return () => void open.delete(subscriber);
  };
  const { subscribe, getSnapshot, getServerSnapshot } = new SubscribedQuery(
    add,
    ([outcome]) => resultOf(outcome)[0],
  );
  const rendered = getServerSnapshot();
  const removeFirst = subscribe(() => {});
  for (const subscriber of open) subscriber.next([{ ok: true, result: Uint8Array.of(7) }]);
  removeFirst();
  const removeSecond = subscribe(() => {});
  await turn();
  expect([getSnapshot().value, open.size]).toEqual([7, 1]);
  expect(getServerSnapshot()).toBe(rendered);
  removeSecond();
  expect(getSnapshot().status).toBe("loading");
  await turn();
  expect(open.size).toBe(0);
});

test("a query that begins during an outage says so while it loads", () => {
  let opened: Subscriber | undefined;
  const open = (subscriber: Subscriber) => {
    opened = subscriber;
    return () => {};
  };
  const { subscribe, getSnapshot } = new SubscribedQuery(open, ([outcome]) => resultOf(outcome)[0]);
  subscribe(() => {});
  opened?.onStale?.(true);
  expect(getSnapshot()).toEqual({ status: "loading", isStale: true });
  opened?.onStale?.(false);
  expect(getSnapshot()).toEqual({ status: "loading" });
});
