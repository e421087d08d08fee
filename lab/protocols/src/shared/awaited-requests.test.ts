import { Duty, ITEMS_MAX, type Key } from "@destiny/core/ordering/suspicion/stopwatches";
import type { Watch } from "@destiny/core/ordering/suspicion/watch";
import type { Request } from "@destiny/core/wire/clients/request";
import { expect, test } from "vitest";
import { AwaitedRequests } from "./awaited-requests.ts";

/** Notes which stopwatches run, and how often each was started. */
class Stage {
  readonly running = new Set<Key>();
  readonly starts: Key[] = [];
  counted = 0;
  readonly awaited: AwaitedRequests;

  constructor() {
    const watch = {
      start: (duty: Duty, key: Key, twin: number) => {
        expect([duty, twin]).toEqual([Duty.Proposal, 9]);
        if (!this.running.has(key)) this.starts.push(key);
        this.running.add(key);
      },
      stop: (_duty: Duty, key: Key) => void this.running.delete(key),
      count: () => {
        this.counted += 1;
      },
    };
    this.awaited = new AwaitedRequests(watch as unknown as Watch, 9);
  }
}

const of = (...timestamps: number[]): Request[] =>
  timestamps.map((timestamp) => ({ client: "a", timestamp }) as Request);

test("a request is waited for until a proposal has it, or a later one of its client", () => {
  for (const timestamp of [5, 6]) {
    const { awaited, running } = new Stage();
    awaited.expect("a", 5);
    expect([...running]).toEqual(["a"]);
    awaited.onProposed(of(4));
    expect([...running]).toEqual(["a"]);
    awaited.onProposed(of(timestamp));
    expect([...running]).toEqual([]);
  }
});

test("a request in a proposal of this view is not awaited", () => {
  const { awaited, running } = new Stage();
  awaited.onProposed(of(5));
  awaited.expect("a", 5);
  expect([...running]).toEqual([]);
  awaited.expect("a", 6);
  expect([...running]).toEqual(["a"]);
});

test("progress for a client gives what still waits its full time", () => {
  const { awaited, starts } = new Stage();
  awaited.expect("a", 5);
  awaited.expect("a", 7);
  awaited.onProposed(of(6));
  expect(starts).toEqual(["a", "a"]);
});

test("a request that has executed, or a forged one, does not restart the wait", () => {
  const { awaited, starts, running } = new Stage();
  awaited.expect("a", 5);
  awaited.expect("a", 7);
  awaited.served("a", 5);
  for (const requests of [of(3), of(5), [{ client: "a", timestamp: 9, valid: false } as Request]]) {
    awaited.onProposed(requests);
    expect([...running]).toEqual(["a"]);
    awaited.onExecuted(requests);
  }
  expect(starts).toEqual(["a"]);
});

test("a served request is not awaited, and a later one is", () => {
  const { awaited, running } = new Stage();
  awaited.expect("a", 5);
  awaited.expect("a", 7);
  awaited.served("a", 5);
  expect([...running]).toEqual(["a"]);
  awaited.served("a", 7);
  expect([...running]).toEqual([]);
});

test("a batch that had its turn without serving its request must be followed by another", () => {
  const { awaited, running } = new Stage();
  awaited.expect("a", 5);
  awaited.onProposed(of(5));
  awaited.onExecuted(of(5));
  expect([...running]).toEqual(["a"]);
});

test("an earlier batch's turn says nothing of a later one that is under way", () => {
  const { awaited, running } = new Stage();
  awaited.onProposed(of(4));
  awaited.onProposed(of(5));
  awaited.onExecuted(of(4));
  awaited.expect("a", 5);
  expect([...running]).toEqual([]);
});

test("a new view forgets the old view's proposals, and awaits no executed request", () => {
  const { awaited, running } = new Stage();
  awaited.expect("a", 5);
  awaited.expect("b", 1);
  awaited.onProposed(of(5));
  awaited.served("b", 1);
  awaited.restart();
  expect([...running]).toEqual(["a"]);
});

test("every proposal feeds the count twins", () => {
  const stage = new Stage();
  stage.awaited.onProposed([]);
  stage.awaited.onProposed(of(1, 2));
  expect(stage.counted).toBe(2);
});

test("clients waited for are bounded", () => {
  const { awaited, running } = new Stage();
  for (let i = 0; i < ITEMS_MAX + 5; i += 1) awaited.expect(`client ${i}`, 1);
  expect(running.size).toBe(ITEMS_MAX);
});

test("proposing a request again and again without its predecessor is no progress", () => {
  const { awaited, running, starts } = new Stage();
  const batch = [{ client: "a", timestamp: 6, predecessor: 5 } as Request];
  awaited.expect("a", 5);
  awaited.expect("a", 6);
  awaited.onProposed(batch);
  awaited.onExecuted(batch);
  const before = starts.length;
  awaited.onProposed(batch);
  awaited.expect("a", 6);
  awaited.onExecuted(batch);
  expect([[...running], starts.length]).toEqual([["a"], before]);
});

test("each skipped request that executes later is progress, once", () => {
  const { awaited, starts } = new Stage();
  const chain = [5, 6, 7].map(
    (timestamp) => ({ client: "a", timestamp, predecessor: timestamp - 1 }) as Request,
  );
  for (const { timestamp } of chain) awaited.expect("a", timestamp);
  awaited.onProposed(chain);
  awaited.onExecuted(chain);
  const before = starts.length;
  for (const timestamp of [5, 5, 6, 5]) awaited.served("a", timestamp);
  expect(starts.length).toBe(before + 2);
});
