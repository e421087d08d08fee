// biome-ignore-all lint/suspicious/noExplicitAny: each way of looking takes each thing.
import { inspect, isDeepStrictEqual } from "node:util";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { describe, expect, test } from "vitest";
import { collection, defineService } from "./index.ts";
import { testService } from "./testing.ts";

type Body = (state: any, context: any) => unknown;
type Kind = "command" | "query";

const bid = () => ({ price: 5, tags: ["new"] });

/** A service that runs the function that it is given. */
function serviceOf(form: "plain" | "collections") {
  let body: Body;
  const run = (state: unknown, _: unknown, context: unknown) => body(state, context);
  const data =
    form === "plain"
      ? { initial: () => ({ a: bid() }) }
      : {
          collections: { bids: collection<any>().withIndexes({ byPrice: ({ price }) => price }) },
          initial: ({ bids }: any) => bids.set("a", bid()),
        };
  const functions = { commands: { command: run }, queries: { query: run } };
  const client: any = testService(defineService({ name: "s", ...data, ...functions } as any)).client("alice");
  return (given: Body, kind: Kind = "command"): Promise<any> => {
    body = given;
    return client[kind]();
  };
}

const WAYS: Record<string, (thing: any, twin: any) => unknown> = {
  spread: (thing) => ({ ...thing }),
  rest: ({ other: _, ...rest }) => rest,
  assign: (thing) => Object.assign(Object.create(null), thing),
  keys: (thing) => Object.keys(thing),
  entries: (thing) => Object.entries(thing),
  "for-in": (thing) => {
    const keys = [];
    for (const key in thing) keys.push(key);
    return keys;
  },
  JSON: (thing) => JSON.stringify(thing),
  structuredClone: (thing) => structuredClone(thing),
  "structuredClone of a Map": (thing) => [...structuredClone(new Map([[1, thing]]))],
  "structuredClone of an instance": (thing) => structuredClone(Object.assign(new (class {})(), { thing })),
  "deep equality": (thing, twin) => isDeepStrictEqual(thing, twin),
};

const QUERY_MEMBERS = ["caller", "callerName", "now", "user", "roles"];
const COMMAND_MEMBERS = [
  "caller",
  "callerName",
  "now",
  "id",
  "scheduled",
  "random",
  "emit",
  "schedule",
  "cancel",
  "risingId",
  "user",
  "roles",
];
const BACKGROUND_MEMBERS = ["failures", "repeatFailure", "dismissFailure", "startJob", "job"];

/** What a function is given, and the ordinary value like which it must behave. */
const DATA: [string, "plain" | "collections", Body, unknown][] = [
  ["a plain state", "plain", (state) => state, { a: bid() }],
  ["a list in a plain state", "plain", (state) => state.a.tags, ["new"]],
  ["a value", "collections", ({ bids }) => bids.get("a"), bid()],
  ["a list in a value", "collections", ({ bids }) => bids.get("a").tags, ["new"]],
  ["a page", "collections", ({ bids }) => bids.page(), { entries: [["a", bid()]], more: false }],
  ["an index's entries", "collections", ({ bids }) => [...bids.index("byPrice")], [["a", bid()]]],
];

/** What a function is given, and the advice with which each way of looking must fail. */
const HANDLES: [string, Body, string][] = [
  ["a collection", ({ bids }) => bids, "use [...bids.entries()] or bids.page()"],
  ["an index", ({ bids }) => bids.index("byPrice"), 'use [...bids.index("byPrice").entries()]'],
  ["an iterator", ({ bids }) => bids.keys(), "[...iterator]"],
  ["an index's iterator", ({ bids }) => bids.index("byPrice").entries(), "[...iterator]"],
];

const shown = (value: unknown) =>
  JSON.stringify(value, (_, each) => (typeof each === "function" ? "function" : each));

describe.each<Kind>(["command", "query"])("in a %s", (kind) => {
  const CALLS = { plain: serviceOf("plain"), collections: serviceOf("collections") };
  /** The outcome of each way, from one call. */
  const outcomes = (thing: () => unknown, twin: unknown): Record<string, string> => {
    const outcome = (look: (typeof WAYS)[string]): string => {
      try {
        return shown(look(thing(), twin));
      } catch (error) {
        return String(error);
      }
    };
    return Object.fromEntries(Object.entries(WAYS).map(([name, look]) => [name, outcome(look)]));
  };

  test.each(DATA)("%s behaves like ordinary data", async (_, form, thing, twin) => {
    const seen = await CALLS[form]((...given) => outcomes(() => thing(...given), twin), kind);
    expect(seen).toEqual(outcomes(() => twin, twin));
  });

  test.each(HANDLES)("%s names the way to list it", async (_, thing, advice) => {
    const twinOf = (of: unknown) => Object.create(Object.getPrototypeOf(of));
    const seen = await CALLS.collections(
      (...given) => outcomes(() => thing(...given), twinOf(thing(...given))),
      kind,
    );
    for (const way of Object.keys(WAYS)) expect(seen[way], way).toContain(advice);
  });

  test.each(Object.keys(WAYS))("%s of the context has its members", async (way) => {
    const names = kind === "query" ? QUERY_MEMBERS : [...COMMAND_MEMBERS, ...BACKGROUND_MEMBERS];
    const look = WAYS[way] as (typeof WAYS)[string];
    const seen = CALLS.plain((_, context) => {
      const first = shown(look(context, way === "deep equality" ? { ...context } : null));
      const twin = Object.fromEntries(names.map((name) => [name, context[name]]));
      return [first, shown(look(twin, twin))];
    }, kind);
    if (kind === "command" && way.startsWith("structuredClone"))
      await expect(seen).rejects.toThrow("{ ...context }");
    else expect((await seen)[0]).toBe((await seen)[1]);
  });

  const LATE: [string, "plain" | "collections", Body, (kept: any) => unknown][] = [
    ["the context", "plain", (_, context) => context, (kept) => ({ ...kept })],
    ["a plain state", "plain", (state) => state.a, (kept) => kept.price++],
    ["a value", "collections", ({ bids }) => bids.get("a"), (kept) => kept.price++],
    ["a list in a value", "collections", ({ bids }) => bids.get("a").tags, (kept) => kept.push(1)],
    ["a page", "collections", ({ bids }) => bids.page(), (kept) => delete kept.entries[0][1].price],
    ["an iterator", "collections", ({ bids }) => bids.keys(), (kept) => [...kept]],
  ];

  test.each(LATE)("%s cannot be used by a later command", async (_, form, thing, use) => {
    let kept: unknown;
    const keepAndFail: Body = (...given) => {
      kept = thing(...given);
      throw new Error("failed");
    };
    const keep: Body = (...given) => {
      kept = thing(...given);
    };
    for (const first of [keep, keepAndFail]) {
      await CALLS[form](first, kind).catch(() => undefined);
      await expect(CALLS[form](() => use(kept))).rejects.toThrow(/had ended|read only|TypeError/);
    }
  });
});

test("collections can be spread, their methods destructured, and their entries iterated", async () => {
  const seen = await serviceOf("collections")((state) => {
    const { get, set, size, index } = { ...state }.bids;
    set("b", { price: 1 });
    const { keys } = index("byPrice");
    return [size, get("b"), [...keys()], Array.from(state.bids).length, inspect(state)];
  });
  expect(seen).toEqual([1, { price: 1 }, ["b", "a"], 2, "{ bids: [collection bids] }"]);
});

test("a kept collection works in later calls only, and nothing can be kept on it", async () => {
  let kept: any;
  const call = serviceOf("collections");
  const changeable = await call((state) => {
    kept = state.bids;
    const index = kept.index("byPrice");
    const prototypes = [kept, kept.keys()].map((each) => Object.getPrototypeOf(each));
    const getter = Object.getOwnPropertyDescriptor(kept, "size")?.get;
    return [state, kept, kept.get, getter, kept[inspect.custom], index, index.page, ...prototypes].map(
      Object.isExtensible,
    );
  });
  expect(changeable).not.toContain(true);
  expect(await call(() => kept.size)).toBe(1);
  expect(() => kept.get("a")).toThrow("had ended");
});

test.each(["plain", "collections"] as const)(
  "an object that a command has stored is frozen: %s",
  async (form) => {
    const call = serviceOf(form);
    const own = bid();
    await call(
      (state) =>
        void (form === "plain" ? Object.assign(state, { b: [own, state.a] }) : state.bids.set("a", own)),
    );
    await expect(call(() => own.tags.push("lost"))).rejects.toThrow("TypeError");
    expect(await call((state) => (state.a ?? state.bids.get("a")).tags.push("saved"))).toBe(2);
  },
);

/** Runs a command with an invocation that has no time. */
function withoutTime(body: Body): unknown {
  const defined = defineService({
    name: "s",
    collections: { bids: collection() },
    commands: { run: (state, _, context) => body(state, context) },
  });
  const service = defined.create();
  return decodeJson(service.apply(defined.command("run"), { callerName: "alice", check() {} } as never));
}

test("listing, printing, extending and freezing a context do not read the time", () => {
  const seen = withoutTime((_, context) => {
    const printed = inspect(context);
    const { caller, role } = Object.freeze(Object.assign(context, { role: "bidder" }));
    return [printed, Object.keys(context), caller, role];
  });
  expect(seen).toEqual([expect.stringContaining("now"), [...COMMAND_MEMBERS, "role"], "alice", "bidder"]);
});
