// Live lists over the feeds of a simulated cluster.
import { Sites } from "@destiny/check/callers/round-trips";
import { subjectOf } from "@destiny/check/campaign/subject";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import { Random } from "@destiny/core/kernel/random";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import {
  collection,
  command,
  defineService,
  type LiveList,
  type LoadedPages,
  query,
} from "../common-exports.ts";
import { Connection } from "../connection.ts";
import type { Transport } from "../transport.ts";

const MILLISECOND = 1_000;
const Row = z.object({ ranks: z.array(z.int()), text: z.string() });
type Row = z.infer<typeof Row>;
type Entry = [string, Row];
type Change = [string, Row | null];
const Page = z.object({
  after: z.string().nullish(),
  until: z.string().nullish(),
  limit: z.int().optional(),
});

const board = defineService({
  name: "board",
  collections: {
    rows: collection<Row>().withIndexes({
      byFirst: (row) => row.ranks[0],
      byAny: { keys: (row) => row.ranks },
    }),
  },
  commands: {
    put: command(z.array(z.tuple([z.string(), Row.nullable()])), ({ rows }, changes) => {
      for (const [id, row] of changes) row === null ? rows.delete(id) : rows.set(id, row);
    }),
  },
  queries: {
    byKey: query(Page, ({ rows }, range) => rows.page({ ...range, reverse: true })),
    byFirst: query(Page, ({ rows }, range) => rows.index("byFirst").page(range)),
    evenByAny: query(Page, ({ rows }, range) => {
      const page = rows.index("byAny").page({ ...range, reverse: true });
      return { ...page, entries: page.entries.filter(([, row]) => isEven(row)) };
    }),
    ids: query(Page.extend({ prefix: z.string() }), ({ rows }, range) => {
      const page = rows.page(range);
      return { ...page, entries: page.entries.map(([id]) => id) };
    }),
    forAnyone: query({ anyone: true, argument: Page }, ({ rows }, range) => rows.page(range)),
    noUntil: query(Page.omit({ until: true }), ({ rows }, range) => rows.page(range)),
    noNull: query(Page.extend({ until: z.string().optional() }), ({ rows }, range) => rows.page(range)),
    size: query(Page, ({ rows }) => rows.size),
  },
});

function isEven({ ranks }: Row): boolean {
  return (ranks[0] as number) % 2 === 0;
}

/** A writer, and a reader at another site. */
function bed() {
  const sites = new Sites(
    subjectOf({ protocol: "dqpbft", n: 4, slow: 0 }).protocol,
    4,
    () => board.create(),
    {
      roundTrip: 20 * MILLISECOND,
    },
  );
  const [writer, reader] = [sites.connect(0), sites.connect(1)];
  const db = new Connection({
    id: "",
    subscriptions: subscriptionsOf(reader),
  } as Partial<Transport> as Transport);
  const put = (changes: Change[]) =>
    writer.calls.execute(encodeOperation(OperationKind.Command, encodeJson(["put", changes])), {
      deadlineMillis: 30_000,
    });
  const run = (millis: number) => sites.cluster.timing.run(millis * MILLISECOND);
  /** Lets time pass until the promise has settled. */
  const finish = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    const settled = promise.finally(() => {
      isSettled = true;
    });
    settled.catch(() => undefined);
    for (let millis = 0; !isSettled; millis += 1) {
      expect(millis).toBeLessThan(5_000);
      await run(1);
    }
    return settled;
  };
  return { cluster: sites.cluster, db, put, run, finish };
}

const idOf = (number: number): string => `${number}`.padStart(3, "0");
const placeOf = (rank: number | undefined, id: string): string => idOf(rank as number) + id;

/** The place of an entry in each list, whether the list descends, and which entries it has. */
const MODELS = {
  byKey: { place: ([id]: Entry) => id, sign: -1, has: () => true },
  byFirst: { place: ([id, { ranks }]: Entry) => placeOf(ranks[0], id), sign: 1, has: () => true },
  evenByAny: { place: ([id, { ranks }]: Entry) => placeOf(Math.max(...ranks), id), sign: -1, has: isEven },
};

test.each([
  { name: "byKey", seed: 1 },
  { name: "byFirst", seed: 2 },
  { name: "evenByAny", seed: 3 },
] as const)(
  "$name, seed $seed: under random writes, a list always has each of its rows once, in order",
  async ({ name, seed }) => {
    const { db, put, run, finish } = bed();
    const random = new Random(Number(process.env["DESTINY_TEST_SEED"] ?? 0) * 3 + seed);
    const { place, sign, has } = MODELS[name];
    const rows = new Map<string, Row>();
    /** The whole list after each write. The commands of one client execute in order. */
    const history: Entry[][] = [];
    const write = (count: number, deletions: number): Promise<unknown> => {
      const changes = Array.from({ length: count }, (): Change => {
        const row = { ranks: [random.below(100), random.below(100)], text: `${history.length}` };
        return [idOf(random.below(120)), random.chance(deletions) ? null : row];
      });
      for (const [id, row] of changes) row === null ? rows.delete(id) : rows.set(id, row);
      const entries = [...rows].filter(([, row]) => has(row));
      history.push(entries.sort((one, other) => sign * (place(one) < place(other) ? -1 : 1)));
      return put(changes);
    };
    await finish(write(90, 0));

    const list = db.livePages(board)[name]({ limit: 3 });
    const shown: LoadedPages<Entry>[] = [];
    list.subscribe(({ value, error }) => shown.push(value ?? expect.unreachable(error?.message)));
    for (let step = 0; step < 120; step += 1) {
      const deletions = step > 50 && step < 80 ? 0.9 : 0.25;
      void write(random.chance(0.1) ? 40 : 1 + random.below(4), deletions);
      if (random.chance(0.12)) void list.loadMore();
      await run(random.below(120));
    }
    await run(2_000);

    const textsOf = (entries: readonly Entry[]): string =>
      entries.map(([id, { text }]) => `${id}:${text} `).join("");
    const texts = history.map(textsOf);
    let stateAt = 0;
    let end: string | undefined;
    let hasReachedEnd = false;
    for (const { entries, more } of shown) {
      const text = textsOf(entries);
      // The list is the beginning of one state, which is no earlier than the one before and is not cut shorter.
      const isWithin = (entry: Entry | undefined): boolean =>
        entry !== undefined &&
        (hasReachedEnd ||
          !more ||
          (end !== undefined && (sign > 0 ? place(entry) <= end : place(entry) >= end)));
      stateAt = texts.findIndex(
        (whole, at) => at >= stateAt && whole.startsWith(text) && !isWithin(history[at]?.[entries.length]),
      );
      expect(stateAt, text).not.toBe(-1);
      const ends = [end, entries.at(-1) && place(entries.at(-1) as Entry)].filter(
        (each) => each !== undefined,
      );
      end = ends.sort().at(sign > 0 ? -1 : 0);
      hasReachedEnd ||= !more;
    }
    expect(texts.at(-1)?.startsWith(textsOf(shown.at(-1)?.entries ?? []))).toBe(true);
    expect(shown.length).toBeGreaterThan(30);
    expect(Math.max(...shown.map(({ entries }) => entries.length))).toBeGreaterThan(15);
  },
);

const rowsOf = (count: number, text: string): Change[] =>
  Array.from({ length: count }, (_, number) => [idOf(number), { ranks: [number], text }]);

test("an update sends only the changed page, and loadMore only the last two", async () => {
  const { cluster, db, put, finish, run } = bed();
  let sent: string[] = [];
  for (const self of cluster.replicas)
    cluster.falseReads.set(self, (read) => {
      const push: typeof read.push = (frame) => {
        for (const body of frame.bodies)
          sent.push(
            decodeUtf8(body)
              .match(/(?<=\[")\d+/g)
              ?.join() ?? "",
          );
        read.push?.(frame);
      };
      cluster.step(self, ({ reads }) => reads.open({ ...read, push }));
    });
  const sentBy = async (step: Promise<unknown>): Promise<string[]> => {
    sent = [];
    await finish(step);
    await run(500);
    return sent;
  };
  await finish(put(rowsOf(20, "")));
  const list = db.livePages(board).byFirst({ limit: 2 });
  list.subscribe(() => undefined);
  for (let page = 0; page < 4; page += 1) await finish(list.loadMore());

  expect(await sentBy(list.loadMore())).toEqual(["006,007", "008,009"]);
  expect(await sentBy(put([["003", { ranks: [3], text: "new" }]]))).toEqual(["002,003"]);
  expect(await sentBy(put([["000", { ranks: [5], text: "" }]]))).toEqual(["001", "004,000,005"]);
  expect(await sentBy(put([["015", null]]))).toEqual([]);
});

test("after catchUp, a list shows a command whose rows its pages could not hold", async () => {
  const { db, put, finish } = bed();
  await finish(put(rowsOf(9, "")));
  const list = db.livePages(board).byKey({ limit: 2 });
  list.subscribe(() => undefined);
  await finish(list.loadMore());
  await finish(put(rowsOf(100, "")));
  await finish(db.catchUp());
  expect(list.getSnapshot().value?.entries).toHaveLength(93);
});

test("only queries that take a range and return its page are lists, and equal calls give one list", () => {
  const { db } = bed();
  const lists = db.livePages(board);
  expectTypeOf(lists.byKey()).toEqualTypeOf<LiveList<Entry>>();
  expectTypeOf(lists.ids({ prefix: "0" })).toEqualTypeOf<LiveList<string>>();
  expectTypeOf(lists.ids).parameters.toEqualTypeOf<[{ prefix: string; limit?: number | undefined }]>();
  expectTypeOf(lists.forAnyone({ limit: 2 })).toEqualTypeOf<LiveList<Entry>>();
  expectTypeOf(lists).not.toHaveProperty("size");
  expectTypeOf(lists.noUntil).toBeString();
  expectTypeOf(lists.noNull).toBeString();
  expect(db.livePages(board).byKey({ limit: 2 })).toBe(lists.byKey({ limit: 2 }));
  expect(() => lists.byKey({ limit: 0 })).toThrow("a whole number from 1 to 1000");
  expect(() => lists.byKey({ after: "a" } as never)).toThrow("sets after and until by itself");
});
