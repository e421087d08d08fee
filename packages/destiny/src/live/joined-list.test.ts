// A list over a source that runs its operations when the test says so.
import type { Subscriber } from "@destiny/client/live/audience";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { InvalidArguments } from "@destiny/core/service/interface/service";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { expect, test } from "vitest";
import { z } from "zod";
import { collection, command, defineService, query } from "../common-exports.ts";
import { JoinedList, type ListState } from "./joined-list.ts";

const cursor = z.number().nullish();
const Page = z.object({ after: cursor, until: cursor, limit: z.int().optional() });

const board = defineService({
  name: "board",
  collections: {
    rows: collection<string>()
      .withKey("number")
      .withIndexes({ old: (_, key) => key, rebuilt: (_, key) => key }),
    flags: collection<boolean>(),
  },
  commands: {
    put: command(z.tuple([z.array(z.number()), z.string().nullable()]), ({ rows }, [keys, text]) => {
      for (const key of keys) text === null ? rows.delete(key) : rows.set(key, text);
    }),
    flag: command(z.tuple([z.string(), z.boolean()]), ({ flags }, [name, value]) => flags.set(name, value)),
  },
  queries: {
    all: query(Page, ({ rows, flags }, range) => {
      if (flags.get("closed")) throw new Error("the board is closed");
      return rows.page(range);
    }),
    rare: query(Page, ({ rows }, range) => {
      const page = rows.page(range);
      return { ...page, entries: page.entries.filter(([key]) => key % 100 === 0) };
    }),
    inflated: query(Page, ({ rows }, range) => {
      const page = rows.page(range);
      return { ...page, entries: page.entries.map(([key, text]) => [key, text.repeat(1_000)]) };
    }),
    indexed: query(
      Page.extend({ after: z.string().nullish(), until: z.string().nullish() }),
      ({ rows, flags }, range) => rows.index(flags.get("rebuilt") ? "rebuilt" : "old").page(range),
    ),
    noUntil: query(Page.omit({ until: true }), ({ rows }, range) => rows.page(range)),
    noAfter: query(Page.omit({ after: true }), ({ rows }, range) => rows.page(range)),
    fixedUntil: query(Page, ({ rows }, range) => rows.page({ ...range, until: null })),
    noNull: query(Page.extend({ until: z.number().optional() }), ({ rows }, range) => rows.page(range)),
    noPage: query(Page, ({ rows }, range) => rows.page(range).entries),
  },
});

const numbers = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);

function bed(
  name: string,
  step: number,
  keys: number[],
  { featureLevel = NEWEST_FEATURE_LEVEL, padding = "" } = {},
) {
  const service = board.create();
  service.state.setFeatureLevel?.(featureLevel);
  const open = new Map<Subscriber, readonly Uint8Array[]>();
  const source = { subscriptions: 0, pagesMax: Number.POSITIVE_INFINITY };
  const list = new JoinedList({
    query: name,
    step,
    encode: (range) => encodeJson([name, { ...range, ...(padding !== "" && { padding }) }]),
    decode: decodeJson,
    active: new Set(),
    subscribe(operations, subscriber) {
      source.subscriptions += 1;
      open.set(subscriber, operations);
      return () => void open.delete(subscriber);
    },
  });
  const outcomeOf = (operation: Uint8Array, at: number): Outcome => {
    if (at >= source.pagesMax) return { ok: false, code: OutcomeCode.ResultTooLarge, text: "too many" };
    try {
      return { ok: true, result: service.query(operation) };
    } catch (error) {
      const code =
        error instanceof InvalidArguments ? OutcomeCode.InvalidArguments : OutcomeCode.ServiceFailed;
      return { ok: false, code, text: (error as Error).message };
    }
  };
  /** Answers until the list asks for nothing else, and returns the number of rounds. */
  const answer = (): number => {
    let rounds = 0;
    do {
      expect(++rounds).toBeLessThan(40);
      for (const [subscriber, operations] of [...open]) subscriber.next(operations.map(outcomeOf));
    } while (list.replacement !== undefined);
    return rounds;
  };
  const apply = (...call: [string, unknown]): void => void service.apply(encodeJson(call as never));
  const change = (...call: [string, unknown]): number => {
    apply(...call);
    return answer();
  };
  const states: ListState[] = [];
  const stale: boolean[] = [];
  apply("put", [keys, "x"]);
  const close = list.subscribe({
    next: (state) => states.push(state),
    onStale: (each) => stale.push(each),
    end() {},
  });
  answer();
  return {
    open,
    source,
    states,
    stale,
    answer,
    close,
    put: (changed: number[], text: string | null = "x") => change("put", [changed, text]),
    flag: (flag: string, value: boolean) => change("flag", [flag, value]),
    loadMore: () => Promise.all([list.loadMore(), answer()]),
    pages: () => [...open.values()].at(-1)?.length,
    shown: () => summaryOf(states.at(-1) as ListState),
  };
}

function summaryOf(state: ListState): unknown {
  if ("error" in state) return (state.error as Error).message;
  return [state.entries.map((entry) => (entry as number[])[0]), state.more];
}

test("a list that does not change needs one subscription, and each further page one more", async () => {
  const { source, states, shown, loadMore, close, open } = bed("all", 3, numbers(0, 7));
  expect([shown(), source.subscriptions]).toEqual([[[0, 1, 2], true], 1]);
  await loadMore();
  expect([shown(), source.subscriptions]).toEqual([[numbers(0, 6), true], 2]);
  expect(states.map((state) => "entries" in state && state.isLoadingMore)).toEqual([false, true, false]);
  close();
  expect(open.size).toBe(0);
});

test("new entries push none off the list, and a list that has reached its end stays open", () => {
  const { shown, put } = bed("all", 3, numbers(10, 15));
  put([1]);
  expect(shown()).toEqual([[1, 10, 11, 12], true]);
  put([13, 14], null);
  expect(shown()).toEqual([[1, 10, 11, 12], false]);
  put(numbers(20, 50));
  expect(shown()).toEqual([[1, 10, 11, 12, ...numbers(20, 50)], false]);
});

test("a page that grows is divided before it overflows, and empty pages are merged", () => {
  const { shown, put, pages, states } = bed("all", 4, numbers(100, 110));
  put([99]);
  for (const key of numbers(40, 99).reverse()) {
    const count = states.length;
    put([key]);
    expect(summaryOf(states[count] as ListState)).toEqual([numbers(key, 104), true]);
  }
  expect(pages()).toBeGreaterThan(10);
  put(numbers(40, 100), null);
  expect(shown()).toEqual([numbers(100, 104), true]);
  expect(pages()).toBeLessThan(4);
});

test("a list whose entries go takes those that follow, and is never empty in between", () => {
  const { put, states, pages } = bed("all", 3, numbers(0, 60));
  for (const key of numbers(0, 50)) put([key], null);
  expect(states.map(summaryOf)).toEqual(numbers(0, 51).map((key) => [numbers(key, key + 3), true]));
  expect(pages()).toBeLessThan(6);
});

test("a burst of entries takes few rounds, and no state in between has a gap", () => {
  const { put, states } = bed("all", 5, [0, 5_000, 5_001, 5_002, 5_003, 5_004]);
  expect(put(numbers(1, 1_200))).toBeLessThan(14);
  for (const state of states.slice(1))
    expect(summaryOf(state)).toEqual([[...numbers(0, 1_200), ...numbers(5_000, 5_004)], true]);
});

test.each([
  { limit: "the bytes of a page", name: "all", length: 30_000 },
  { limit: "the bytes of a result", name: "inflated", length: 60 },
])("a page above $limit is divided, and stays so", ({ name, length }) => {
  const { put, shown, states, source, answer } = bed(name, 20, numbers(0, 30));
  put(numbers(0, 20), "x".repeat(length));
  expect(shown()).toEqual([numbers(0, 20), true]);
  expect(states.filter((state) => "error" in state)).toEqual([]);
  const { subscriptions } = source;
  answer();
  expect(source.subscriptions).toBe(subscriptions);
});

test("a failure shows until the state allows the list again, with all that was loaded", async () => {
  const { put, flag, shown, loadMore } = bed("all", 2, numbers(0, 9));
  await loadMore();
  flag("closed", true);
  expect(shown()).toBe("the board is closed");
  flag("closed", false);
  put([]);
  expect(shown()).toEqual([numbers(0, 4), true]);
});

test("one entry that is too large fails the list only while it is", () => {
  const { put, shown } = bed("inflated", 4, numbers(0, 9));
  put([2], "x".repeat(300));
  expect(shown()).toMatch("the result has");
  put([2]);
  expect(shown()).toEqual([numbers(0, 4), true]);
});

test("a filtered list reads on until it has its entries", async () => {
  const { states, shown, loadMore } = bed("rare", 2, numbers(1, 700));
  expect(states.map(summaryOf)).toEqual([[[100, 200], true]]);
  await loadMore();
  expect(shown()).toEqual([[100, 200, 300, 400, 500], true]);
});

test.each([1, 2])("a list of %i pages begins again when its index has other cursors", async (pages) => {
  const { flag, states, loadMore } = bed("indexed", 2, numbers(0, 9));
  if (pages === 2) await loadMore();
  const count = states.length;
  flag("rebuilt", true);
  expect(states.slice(count).map(summaryOf)).toEqual([[numbers(0, 2 * pages), true]]);
});

test.each([
  ["noUntil", "its page has no span. Its schema must keep until"],
  ["noAfter", "it ignores after"],
  ["fixedUntil", "it ignores until"],
  ["noPage", "it must return a page"],
])("the query %s gives an error, and no wrong list", async (name, message) => {
  const { shown, loadMore } = bed(name, 2, numbers(0, 9));
  await loadMore();
  expect(shown()).toMatch(`${name} cannot be a live list: ${message}`);
});

test("a schema that refuses the list's range gets advice", () => {
  expect(bed("noNull", 2, []).shown()).toMatch("noNull must take after and until, each a cursor or null");
});

test("a cluster at feature level 9 is named as the cause", () => {
  expect(bed("all", 2, [], { featureLevel: OLDEST_FEATURE_LEVEL }).shown()).toMatch("feature level 10");
});

test("a list above the replicas' limits ends earlier, and refuses to load more", async () => {
  const { source, shown, loadMore, answer } = bed("all", 2, numbers(0, 9));
  source.pagesMax = 2;
  await loadMore();
  await expect(loadMore()).rejects.toMatchObject({ code: "LIMIT_EXCEEDED" });
  expect(shown()).toEqual([numbers(0, 4), true]);
  source.pagesMax = 3;
  answer();
  expect(shown()).toEqual([numbers(0, 6), true]);
});

test("a list with a long argument has as many pages as fit into a live query", async () => {
  const { shown, loadMore, pages } = bed("all", 1, numbers(0, 9), { padding: "x".repeat(60_000) });
  await loadMore();
  await loadMore();
  await expect(loadMore().then(loadMore)).rejects.toMatchObject({ code: "LIMIT_EXCEEDED" });
  expect([shown(), pages()]).toEqual([[numbers(0, 3), true], 4]);
});

test("a refusal of the client fails the list until the next result", () => {
  const { open, shown, answer } = bed("all", 2, numbers(0, 9));
  for (const subscriber of open.keys()) subscriber.onRefused?.(new Error("not admitted"));
  expect(shown()).toBe("not admitted");
  answer();
  expect(shown()).toEqual([[0, 1], true]);
});

test("a list is stale until a subscription that replaces a stale one has a result", async () => {
  const { open, stale, loadMore } = bed("all", 2, numbers(0, 9));
  for (const subscriber of open.keys()) subscriber.onStale?.(true);
  await loadMore();
  expect(stale).toEqual([true, false]);
});
