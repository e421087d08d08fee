import { expect, test } from "vitest";
import { OperationKind } from "../../../service/interface/operation.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { encodeRunBarrier } from "../unanimous/run-barrier.ts";
import type { FeedQuery } from "./feed.ts";
import { LIVE_LIMITS } from "./limits.ts";
import { SyncBarriers } from "./sync-barriers.ts";

/** The secret of a search is 100 more than its serial number. */
function bed(awaitedRuns: number[] = []) {
  const polls: (() => void)[] = [];
  const synced: number[] = [];
  const asked: [caller: string, numbers: readonly number[]][] = [];
  const barriers = new SyncBarriers(
    {
      polls: { startForFeeds: (done) => void polls.push(done), awaitedRuns: () => awaitedRuns },
      drawSecret: (serial) => 100 + serial,
    },
    {
      onSynced: ({ id }) => void synced.push(id),
      askToOrder: ({ caller }, numbers) => void asked.push([caller, numbers]),
    },
  );
  const sync = (...ids: number[]): void => {
    for (const id of ids) barriers.add({ id, feed: { caller: `${id}` } } as FeedQuery, 1);
    barriers.proceed();
  };
  const endPoll = (): void => {
    polls.at(-1)?.();
    barriers.proceed();
  };
  const order = (...numbers: number[]): void => {
    barriers.onExecuted([
      { firstKind: OperationKind.Barrier, soleOperation: encodeRunBarrier(numbers) } as Request,
    ]);
    barriers.proceed();
  };
  const pass = (ticks: number): void => {
    for (let tick = 0; tick < ticks; tick += 1) barriers.tick();
  };
  return { polls, synced, asked, sync, endPoll, order, pass };
}

test("a poll serves the syncs that came before it, and all later ones share the next", () => {
  const { polls, synced, asked, sync, endPoll } = bed();
  for (const id of [1, 2, 3]) sync(id);
  endPoll();
  expect(synced).toEqual([1]);
  endPoll();
  expect([synced, polls.length, asked]).toEqual([[1, 2, 3], 2, []]);
});

test("after a late poll, only the barrier with its secret ends a search", () => {
  const { synced, asked, sync, order, pass } = bed();
  sync(1, 2);
  pass(LIVE_LIMITS.pollTicks - 1);
  expect(asked).toEqual([]);
  pass(1);
  order(100, 102);
  expect([synced, asked]).toEqual([[], [["1", [101]]]]);
  order(101);
  expect(synced).toEqual([1, 2]);
});

test("searches order at once while polls are late, and no longer when one has ended", () => {
  const { asked, sync, endPoll, order, pass } = bed();
  sync(1);
  pass(LIVE_LIMITS.pollTicks);
  order(101);
  sync(2);
  endPoll();
  sync(3);
  expect(asked.map(([caller]) => caller)).toEqual(["1", "2"]);
});

test("the barrier names the runs that polls wait for", () => {
  const { asked, sync, pass } = bed([7, 8]);
  sync(1);
  pass(1);
  expect(asked).toEqual([["1", [101, 7, 8]]]);
});

test("while no barrier comes, more clients are asked, up to a limit", () => {
  const { asked, sync, pass } = bed();
  sync(0);
  sync(...Array.from({ length: 99 }, (_, at) => at + 1));
  pass(LIVE_LIMITS.pollTicks);
  const counts = Array.from({ length: 6 }, () => {
    const count = asked.splice(0).length;
    pass(LIVE_LIMITS.orderTicks);
    return count;
  });
  expect(counts).toEqual([1, 2, 4, 8, 16, 16]);
});
