import { setImmediate as turn } from "node:timers/promises";
import type { StateAnswer } from "@destiny/core/replica/reads/gateway/state-queries";
import { encodeOutcome, type Outcome } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { Subscription } from "./subscription.ts";

const NONE = new Uint8Array(0);
const FAR_AHEAD = 1e12;
const outcomeOf = (value: number): Outcome => ({ ok: true, result: Uint8Array.of(value) });
const bytesOf = (value: number): Uint8Array => encodeOutcome(outcomeOf(value));

/** A subscription that shows 0 from slot 10, which the replicas 0 and 1 have confirmed. Replica 0 carries outcomes. */
async function scene() {
  const reads: ((answer: StateAnswer | undefined) => void)[] = [];
  const misled: number[] = [];
  const suspects: number[] = [];
  const feeds = { areEnough: true };
  const subscription = new Subscription(1, new Uint8Array(1), {
    oneCorrect: () => 2,
    hasFeeds: () => feeds.areEnough,
    read: () => new Promise((resolve) => reads.push(resolve)),
    onMisled: (replica) => misled.push(replica),
    onUnconfirmed: (isAtFault) => suspects.push(...[0, 1].filter((each) => isAtFault(each, each === 0))),
  });
  const join = (): unknown[] => {
    const values: unknown[] = [];
    subscription.add({ next: (outcome) => values.push(outcome.ok && outcome.result[0]), end() {} });
    return values;
  };
  const answer = (value: number | undefined, seq = 10) => {
    reads.shift()?.(value === undefined ? value : { outcome: outcomeOf(value), seq, entry: 0 });
    return turn();
  };
  /** A hint without a pushed result. */
  const hint = (replica: number, value: number) => {
    subscription.onHint(replica, { id: 1, digest: digestOf(bytesOf(value)) });
    return turn();
  };
  const push = (replica: number, value: number, seq: number, more = {}) => {
    const outcome = replica === 0 ? bytesOf(value) : NONE;
    const digest = digestOf(bytesOf(value));
    subscription.onHint(replica, { id: 1, digest, seq, entry: 0, patienceSeconds: 0, outcome, ...more });
    return turn();
  };
  const wait = (seconds: number): void => {
    for (let second = 0; second < seconds; second += 1) subscription.tick(false);
  };
  const shown = join();
  for (const replica of [0, 1]) await push(replica, 0, 10);
  await answer(0);
  return { subscription, feeds, reads, misled, suspects, shown, join, answer, hint, push, wait };
}

test("equal pushes of f + 1 replicas are shown without a read, also if their positions differ", async () => {
  const { shown, reads, push, wait } = await scene();
  await push(0, 1, 11);
  expect(shown).toEqual([0]);
  await push(1, 1, 12);
  wait(9);
  expect([shown, reads]).toEqual([[0, 1], []]);
});

test("a replica that is ahead does not keep the results of one that lags from being shown", async () => {
  const { shown, push } = await scene();
  for (const value of [1, 2, 3, 4]) await push(0, value, 10 + value);
  for (const value of [2, 4]) await push(1, value, 10 + value);
  expect(shown).toEqual([0, 2, 4]);
});

test("a push from before the read is not shown, whatever position a faulty replica names for it", async () => {
  const { shown, push } = await scene();
  await push(0, 7, FAR_AHEAD);
  await push(1, 7, 9);
  expect(shown).toEqual([0]);
});

test("a faulty replica cannot bring back a result by confirming it late", async () => {
  const { shown, push } = await scene();
  for (const value of [1, 2]) await push(0, value, 10 + value);
  await push(1, 2, 12);
  await push(1, 1, 13);
  expect(shown).toEqual([0, 2]);
});

test("a new feed that lags does not bring back a result", async () => {
  const { shown, push } = await scene();
  for (const replica of [0, 1]) await push(replica, 2, 12);
  await push(2, 1, 11);
  await push(0, 1, 13);
  expect(shown).toEqual([0, 2]);
});

test("a position far ahead holds up no result of the other replicas", async () => {
  const { shown, push } = await scene();
  for (const value of [1, 2]) {
    await push(0, value, 10 + value);
    await push(1, value, FAR_AHEAD + value);
  }
  expect(shown).toEqual([0, 1, 2]);
});

test("a position far ahead does not freeze a busy result at a feed that opens later", async () => {
  const { subscription, reads, push, wait } = await scene();
  await push(0, 1, 11);
  await push(1, 1, FAR_AHEAD);
  subscription.hints.remove(0);
  for (const value of [2, 3, 4]) {
    await push(2, value, 10 + value);
    wait(1);
  }
  expect(reads).toHaveLength(1);
});

test("a change that follows an ordered read in the same entry is shown without another read", async () => {
  const { shown, reads, join, answer, push, wait } = await scene();
  join();
  for (const replica of [0, 1]) await push(replica, 1, 11);
  await answer(0, 11);
  wait(9);
  expect([shown, reads]).toEqual([[0, 1], []]);
});

test("hints without a position confirm nothing", async () => {
  const { shown, reads, hint, push } = await scene();
  await push(0, 1, 11);
  await hint(1, 1);
  expect([shown, reads.length]).toEqual([[0], 1]);
});

test.each([NONE, bytesOf(9)])(
  "an outcome that its carrier withholds or forges is read at once",
  async (outcome) => {
    const { shown, suspects, answer, push } = await scene();
    await push(0, 1, 11, { outcome });
    await push(1, 1, 11);
    await answer(1, 11);
    expect([shown, suspects]).toEqual([[0, 1], [0]]);
  },
);

test.each([0, 5])(
  "a push that is not confirmed is read after its patience of %i s",
  async (patienceSeconds) => {
    const { shown, reads, suspects, answer, push, wait } = await scene();
    await push(0, 1, 11, { patienceSeconds });
    wait(1 + patienceSeconds);
    expect(reads).toEqual([]);
    wait(1);
    await answer(1, 11);
    expect([shown, suspects]).toEqual([[0, 1], [1]]);
  },
);

test("a replica that names the new result for an old position is suspected", async () => {
  const { suspects, answer, push, wait } = await scene();
  await push(0, 1, 11);
  await push(1, 1, 1);
  wait(2);
  await answer(1, 11);
  expect(suspects).toEqual([1]);
});

test("a replica that confirms a result only during its read is suspected", async () => {
  const { suspects, answer, push, wait } = await scene();
  await push(0, 1, 11);
  wait(2);
  await push(1, 1, 11);
  await answer(1, 11);
  expect(suspects).toEqual([1]);
});

test("a replica that confirms only old results causes a read", async () => {
  const { reads, push, wait } = await scene();
  for (let value = 1; value < 100; value += 1) await push(0, value, 10 + value);
  for (const value of [50, 51]) {
    await push(1, value, 10 + value);
    wait(1);
  }
  expect(reads).toHaveLength(1);
});

test("a result does not go back when a read ends after later pushes", async () => {
  const { shown, answer, hint, push } = await scene();
  await hint(2, 1);
  for (const replica of [0, 1]) await push(replica, 2, 12);
  await answer(1, 11);
  expect(shown).toEqual([0, 1, 2]);
});

test("a change during a read causes another read, and a failed read is repeated", async () => {
  const { shown, answer, hint, wait } = await scene();
  await hint(0, 1);
  await hint(1, 2);
  await answer(1);
  await answer(undefined);
  wait(1);
  await answer(2);
  expect(shown).toEqual([0, 1, 2]);
});

test("a change back is noticed although the correct replica has seen no change", async () => {
  const { shown, answer, hint, wait } = await scene();
  await hint(0, 1);
  await answer(1, 11);
  wait(2);
  await answer(0, 12);
  expect(shown).toEqual([0, 1, 0]);
});

test("a later subscriber gets no result from before it came", async () => {
  const { shown, join, answer, hint } = await scene();
  await hint(0, 1);
  const later = join();
  await answer(1);
  await answer(2);
  expect([shown, later]).toEqual([[0, 1, 2], [2]]);
});

test.each([
  { hinting: [0], expected: [0] },
  { hinting: [0, 1], expected: [] },
])("brief changes that the replicas $hinting report replace $expected", async ({ hinting, expected }) => {
  const { misled, answer, hint } = await scene();
  for (let round = 0; round < 4; round += 1) {
    for (const value of [1, 0]) for (const replica of hinting) await hint(replica, value);
    await answer(0);
  }
  expect(misled).toEqual(expected);
});

test("a replica that ends its feed after each false hint is replaced too", async () => {
  const { subscription, misled, answer, hint } = await scene();
  for (let round = 0; round < 4; round += 1) {
    await hint(0, 1);
    subscription.hints.remove(0);
    await answer(0);
  }
  expect(misled).toEqual([0]);
});

test.each(["feeds", "answer"])(
  "a result is stale after three seconds without %s, until a read confirms it",
  async (lack) => {
    const { subscription, feeds, reads, answer, hint, wait } = await scene();
    const told: boolean[] = [];
    subscription.add({ next() {}, end() {}, onStale: (isStale) => told.push(isStale) });
    await answer(0);
    wait(9);
    if (lack === "feeds") feeds.areEnough = false;
    else await hint(0, 1);
    wait(2);
    expect(told).toEqual([]);
    wait(1);
    feeds.areEnough = true;
    wait(1);
    expect([told, reads.length]).toEqual([[true], 1]);
    await answer(0);
    expect(told).toEqual([true, false]);
  },
);
