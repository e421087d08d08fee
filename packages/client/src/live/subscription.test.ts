import { setImmediate as turn } from "node:timers/promises";
import { encodeOutcome } from "@destiny/core/wire/clients/reply";
import { expect, test } from "vitest";
import { NotAdmittedError } from "../client-errors.ts";
import { UserRefusedError } from "../users/user-errors.ts";
import type { Subscriber } from "./audience.ts";
import type { ReadPieces } from "./live-reads.ts";
import { NO_PIECE, Piece } from "./piece.ts";
import { Subscription } from "./subscription.ts";

const FAR_AHEAD = 1e12;
const pieceOf = (value: number): Piece =>
  new Piece(encodeOutcome({ ok: true, result: Uint8Array.of(value) }));

/** A subscription that shows 0 from slot 10, which the replicas 0 and 1 have confirmed. Replica 0 carries outcomes. */
async function scene() {
  const reads: PromiseWithResolvers<ReadPieces | undefined>[] = [];
  const misled: number[] = [];
  const suspects: number[] = [];
  const feeds = {
    areEnough: true,
    cannotSync: false,
    pollSeconds: 5,
    graceSeconds: 0,
    onChanged() {},
    replace: (replica: number) => void misled.push(replica),
    suspect: (isAtFault: (replica: number) => boolean) => void suspects.push(...[0, 1].filter(isAtFault)),
  };
  const read = () => {
    const answer = Promise.withResolvers<ReadPieces | undefined>();
    reads.push(answer);
    return answer.promise;
  };
  const host = { oneCorrect: () => 2, sources: feeds, reads: { read } };
  const subscription = new Subscription(1, [new Uint8Array(1)], [NO_PIECE], host);
  const join = async (more: Partial<Subscriber> = {}): Promise<unknown[]> => {
    const values: unknown[] = [];
    const next: Subscriber["next"] = ([outcome]) => values.push(outcome?.ok && outcome.result[0]);
    subscription.audience.add({ next, end() {}, ...more });
    subscription.settleSoon();
    await turn();
    return values;
  };
  const answer = (value: number | undefined, seq = 10) => {
    reads.shift()?.resolve(value === undefined ? value : { pieces: [pieceOf(value)], seq, entry: 0 });
    return turn();
  };
  const push = (replica: number, value: number, seq: number, more = {}) => {
    const piece = pieceOf(value);
    const pieces = replica === 0 ? [piece] : undefined;
    const usual = { entry: 0, syncNumber: 1, patienceSeconds: 0, isVerified: true, newBytes: 0 };
    subscription.onHint(replica, { ...usual, digest: piece.digest, seq, pieces, ...more });
    return turn();
  };
  /** A hint on a feed whose key is not verified. */
  const hint = (replica: number, value: number) => push(replica, value, FAR_AHEAD, { isVerified: false });
  const wait = (seconds: number): void => {
    for (let second = 0; second < seconds; second += 1) subscription.tick(false);
  };
  const shown = await join();
  for (const replica of [0, 1]) await push(replica, 0, 10);
  return { subscription, feeds, reads, misled, suspects, shown, join, answer, hint, push, wait };
}

test("a later subscriber gets no outcome until f + 1 replicas have answered its sync, and needs no read", async () => {
  const { shown, reads, join, push } = await scene();
  const later = await join();
  await push(0, 0, FAR_AHEAD, { syncNumber: FAR_AHEAD });
  await push(1, 0, 11);
  expect(later).toEqual([]);
  await push(1, 0, 11, { syncNumber: 2 });
  expect([shown, later, reads]).toEqual([[0], [0], []]);
});

test("a sync that has begun does not serve who comes later", async () => {
  const { subscription, join, push } = await scene();
  const second = await join();
  const third = await join();
  let hasCaughtUp = false;
  void subscription.audience.catchUp().then(() => {
    hasCaughtUp = true;
  });
  for (const replica of [0, 1]) await push(replica, 1, 11, { syncNumber: 2 });
  expect([second, third, hasCaughtUp, subscription.syncNumber]).toEqual([[1], [], false, 3]);
  for (const replica of [0, 1]) await push(replica, 1, 11, { syncNumber: 3 });
  expect([second, third, hasCaughtUp, subscription.syncNumber]).toEqual([[1], [1], true, 0]);
});

test("a replica that does not answer a sync causes a read, and is suspected", async () => {
  const { reads, suspects, join, answer, push, wait } = await scene();
  const later = await join();
  await push(0, 0, 10, { syncNumber: 2 });
  wait(2);
  expect(reads).toEqual([]);
  wait(1);
  await answer(0);
  expect([later, suspects]).toEqual([[0], [1]]);
});

test("a sync ends in a read although a faulty replica asks for endless patience", async () => {
  const { reads, join, push, wait } = await scene();
  await join();
  await push(0, 0, 10, { syncNumber: 2, patienceSeconds: 0xffff });
  wait(5);
  expect(reads).toHaveLength(1);
});

test("a refused key is shown once and tried ever more rarely, and the same outcome is shown again", async () => {
  const { feeds, reads, join, push, wait } = await scene();
  const refusals: unknown[] = [];
  const shown = await join({ onRefused: (error) => refusals.push(error) });
  for (const replica of [0, 1]) await push(replica, 0, 10, { syncNumber: 2 });
  Object.assign(feeds, { areEnough: false, cannotSync: true });
  await join();
  const readAt: number[] = [];
  for (let second = 0; second < 24; second += 1) {
    if (reads.length > 0) readAt.push(second);
    reads.shift()?.reject(new NotAdmittedError("", []));
    await turn();
    wait(1);
  }
  expect([readAt, refusals.length]).toEqual([[0, 1, 3, 7, 15, 23], 1]);
  Object.assign(feeds, { areEnough: true, cannotSync: false });
  for (const syncNumber of [3, 99]) for (const replica of [0, 1]) await push(replica, 0, 10, { syncNumber });
  expect(shown).toEqual([0, 0]);
});

test("while a user's certificate has expired, the outcome stays, and new ones follow the renewal", async () => {
  const { feeds, reads, join, push, wait } = await scene();
  const refusals: unknown[] = [];
  const shown = await join({ onRefused: (error) => refusals.push(error) });
  for (const replica of [0, 1]) await push(replica, 0, 10, { syncNumber: 2 });
  Object.assign(feeds, { areEnough: false, cannotSync: true });
  await join();
  expect(reads).toHaveLength(1);
  reads.shift()?.reject(new UserRefusedError("expired", ""));
  await turn();
  Object.assign(feeds, { areEnough: true, cannotSync: false });
  wait(1);
  for (const replica of [0, 1]) await push(replica, 1, 11, { syncNumber: 99 });
  expect([shown, refusals]).toEqual([[0, 1], []]);
});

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

test("a push from before the shown state is not shown, whatever position a faulty replica names for it", async () => {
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
  const { shown, reads, answer, hint, push, wait, subscription } = await scene();
  await hint(2, 1);
  subscription.hints.remove(2);
  for (const replica of [0, 1]) await push(replica, 1, 11);
  await answer(0, 11);
  wait(9);
  expect([shown, reads]).toEqual([[0, 1], []]);
});

test("hints that are not verified confirm nothing", async () => {
  const { shown, reads, hint, push } = await scene();
  await push(0, 1, 11);
  await hint(1, 1);
  expect([shown, reads.length]).toEqual([[0], 1]);
});

test.each([NO_PIECE, pieceOf(9)])(
  "an outcome that its carrier withholds or forges is read",
  async (piece) => {
    const { shown, suspects, answer, push, wait } = await scene();
    await push(0, 1, 11, { pieces: [piece] });
    await push(1, 1, 11);
    wait(2);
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
  const { feeds, shown, answer, hint, wait } = await scene();
  feeds.cannotSync = true;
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

test("a later subscriber gets no read from before it came", async () => {
  const { feeds, shown, join, answer, hint } = await scene();
  await hint(0, 1);
  const later = await join();
  feeds.cannotSync = true;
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

test("a result is stale after three seconds without feeds, until a sync confirms it", async () => {
  const { subscription, feeds, reads, join, push, wait } = await scene();
  const told: boolean[] = [];
  await join({ onStale: (isStale) => told.push(isStale) });
  for (const replica of [0, 1]) await push(replica, 0, 10, { syncNumber: 2 });
  feeds.areEnough = false;
  wait(2);
  expect(told).toEqual([]);
  wait(1);
  feeds.areEnough = true;
  wait(1);
  for (const replica of [0, 1]) await push(replica, 0, 11, { syncNumber: 2 });
  expect([told, subscription.syncNumber]).toEqual([[true], 3]);
  for (const replica of [0, 1]) await push(replica, 0, 11, { syncNumber: 3 });
  expect([told, reads]).toEqual([[true, false], []]);
});

test("a result is stale after three seconds without the answer to a read", async () => {
  const { join, answer, hint, push, wait } = await scene();
  const told: boolean[] = [];
  await join({ onStale: (isStale) => told.push(isStale) });
  for (const replica of [0, 1]) await push(replica, 0, 10, { syncNumber: 2 });
  await hint(0, 1);
  wait(3);
  await answer(0);
  expect(told).toEqual([true, false]);
});

test("beside a replica with many feeds, an unconfirmed hint causes a read later", async () => {
  const { feeds, reads, push, wait } = await scene();
  feeds.graceSeconds = 4;
  await push(1, 1, 11);
  wait(5);
  expect(reads).toHaveLength(0);
  wait(1);
  expect(reads).toHaveLength(1);
});
