// Who shares a run, and what each watcher is sent.
import { hash as hashWith } from "node:crypto";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { collection } from "../../../service/collections/collection.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import { decodeJson, encodeJson, type Json } from "../../../service/values/canonical-json.ts";
import { type CertifiedRead, ReadRefusal } from "../../../wire/clients/client-reads.ts";
import { FEED_ITEMS_MAX, type Push } from "../../../wire/clients/live-messages.ts";
import { decodeOutcome, encodeOutcome } from "../../../wire/clients/reply.ts";
import { type User, userIdOf } from "../../../wire/clients/user-id.ts";
import { Writer } from "../../../wire/writer.ts";
import { ReadTopic } from "../../base/read-source.ts";
import { CallerPart } from "../../execution/invocation/caller-reads.ts";
import { OperationRunner } from "../../execution/operation-runner.ts";
import { type Feed, Update } from "./feed.ts";
import { FeedPort } from "./feed-port.ts";
import { LIVE_LIMITS } from "./limits.ts";
import { LiveFeeds } from "./live-feeds.ts";
import { PreviousFeeds } from "./previous-feeds.ts";
import { SharedResults } from "./shared-results.ts";

const hash = (bytes: Uint8Array): string => hashWith("sha256", bytes, "binary");
const USERS: Record<string, User> = {
  ann: { organisation: "acme", user: "ann", roles: ["buyer"] },
  abe: { organisation: "acme", user: "abe", roles: [] },
  bob: { organisation: "birch", user: "bob", roles: ["buyer"] },
};
const NAMES = Object.keys(USERS);

type Who = { caller: string; callerName: string; user?: string; roles: readonly string[] };
const who = (context: unknown): Who => context as Who;
const throughHelper = ({ user }: Who): string | undefined => user;
let kept: unknown;

const board = defineService({
  name: "board",
  rules: "0.7",
  collections: { items: collection<string>() },
  commands: { set: ({ items }, [key, value]: [string, string]) => void items.set(key, value) },
  queries: {
    shared: ({ items }) => items.get("a"),
    other: ({ items }) => items.get("b"),
    ofOrganisation: ({ items }, _, context) => `${items.get("a")} ${who(context).callerName}`,
    ofRoles: ({ items }, _, context) => `${items.get("a")} ${who(context).roles}`,
    ofCaller: ({ items }, _, context) => `${items.get("a")} ${who(context).caller.slice(0, 4)}`,
    helper: ({ items }, _, context) => `${items.get("a")} ${throughHelper(who(context))}`,
    getter: ({ items }, _, context) => {
      const view = {
        get name() {
          return who(context).user;
        },
      };
      return `${items.get("a")} ${view.name}`;
    },
    listed: ({ items }, _, context) =>
      `${items.get("a")} ${Object.getOwnPropertyDescriptor(context, "user")?.get?.()}`,
    error: ({ items }, _, context) => {
      throw new Error(`${items.get("a")} ${who(context).user}`);
    },
    sometimes: ({ items }, _, context) => (items.get("a") === "mine" ? who(context).user : items.get("a")),
    spread: (_, __, context) => ({ ...who(context) }).callerName,
    costly: ({ items }) => {
      for (let key = 0; key < 1_000; key += 1) items.get(`${key}`);
      return items.get("a");
    },
    keeping: ({ items }) => {
      kept ??= items.get("a");
      return kept as string;
    },
  },
});
const queryOf = (name: string): Uint8Array => encodeOperation(OperationKind.Query, encodeJson([name]));

function textOf(outcome: ReturnType<typeof decodeOutcome> | null): Json | undefined {
  return outcome?.ok === true ? decodeJson(outcome.result) : outcome?.text?.split("\n")[0];
}

/** One replica, whose users are `USERS`. A user's key is its name. */
function bed(service = board.create()) {
  const parameters = { featureLevel: 9 };
  service.state.setFeatureLevel?.(parameters.featureLevel);
  const state = { runs: 0, seq: 0, revoked: new Set<string>(), isDurable: true };
  const keys = new Map(
    Object.entries(USERS).map(([key, user]) => [
      key,
      { user, caller: userIdOf(user.organisation, key, hash) },
    ]),
  );
  const users = { keys, refusalOfKey: (key: string) => (state.revoked.has(key) ? "revoked" : null) };
  const onCall = (): void => {
    state.runs += 1;
  };
  const runner = new OperationRunner({
    service,
    hash,
    parameters,
    onCall,
    users: users as never,
    explainsFailures: true,
  });
  const results = new SharedResults({ service, hash, runner, parameters });
  const held: Effect[] = [];
  const deliver = (): void => {
    for (const effect of state.isDurable ? held.splice(0) : [])
      if (effect.type === "answer") effect.deliver();
  };
  const feeds = new LiveFeeds({
    results,
    hash,
    barriers: { polls: undefined, drawSecret: () => 0 },
    port: { setTimer() {} },
    outbox: { push: (effect) => void held.push(effect) },
    callerOf: (key) => keys.get(key)?.caller ?? key,
    readerOf: (key) => runner.callerOf(key),
    isServing: () => true,
    position: () => ({ seq: state.seq, entry: 0 }),
    slots: () => ({ first: state.seq, last: state.seq }),
  });
  const settle = (): void => {
    for (let count = 0; count < 2; count += 1) {
      feeds.tick();
      feeds.proceed();
    }
    deliver();
  };
  const write = (key: string, value: string): void => {
    service.apply(encodeJson(["set", [key, value]]));
    state.seq += 1;
    results.onExecuted();
  };
  /** Returns how many runs the write has caused. */
  const set = (value: string, key = "a"): number => {
    const before = state.runs;
    write(key, value);
    settle();
    return state.runs - before;
  };
  /** `first` has the first outcomes, and `texts` the later ones. */
  const watch = (client: string, query: string, carriesOutcomes = true, copies = 1) => {
    const seen = { first: [] as unknown[], texts: [] as unknown[], pushes: [] as Push[], refusal: 0 };
    const take = (push: Push): void => {
      seen.pushes.push(push);
      for (const { id, pieces } of push.hints) {
        for (const { bytes } of pieces)
          if (id in seen.first) seen.texts.push(textOf(decodeOutcome(bytes)));
          else seen.first[id] = textOf(decodeOutcome(bytes));
      }
    };
    const outlet = {
      isReady: true,
      unreadBytes: 0,
      hintsMax: FEED_ITEMS_MAX,
      waitsLong: true,
      prepare: (push: Push) => () => take(push),
      end: (refusal: number) => void Object.assign(seen, { refusal }),
    };
    const feed = Object.assign(feeds.open(client, outlet) as Feed, { carriesOutcomes });
    const added = { type: "add", syncNumber: 0, operations: [queryOf(query)], held: [] } as const;
    feeds.change(
      feed,
      Array.from({ length: copies }, (_, id) => ({ ...added, id })),
    );
    settle();
    const setReady = (isReady: boolean): void => {
      outlet.isReady = isReady;
      feeds.change(feed, []);
    };
    return Object.assign(seen, { outlet, setReady });
  };
  const read = (client: string, query: string) => textOf(results.read(queryOf(query), client));
  write("a", "0");
  return { state, feeds, results, settle, write, set, watch, read };
}

test.each([
  { query: "shared", runs: 1, texts: ["1", "1", "1"] },
  { query: "ofOrganisation", runs: 2, texts: ["1 acme", "1 acme", "1 birch"] },
  { query: "ofRoles", runs: 2, texts: ["1 buyer", "1 ", "1 buyer"] },
  { query: "helper", runs: 3, texts: ["1 ann", "1 abe", "1 bob"] },
  { query: "getter", runs: 3, texts: ["1 ann", "1 abe", "1 bob"] },
  { query: "listed", runs: 3, texts: ["1 ann", "1 abe", "1 bob"] },
  { query: "error", runs: 3, texts: ["1 ann", "1 abe", "1 bob"] },
])(
  "the query $query has $runs runs for three users, and each gets its own result",
  ({ query, runs, texts }) => {
    const { watch, set, read } = bed();
    const watchers = NAMES.map((name) => watch(name, query));
    expect(set("1")).toBe(runs);
    expect(watchers.map((each) => each.texts)).toEqual(texts.map((text) => [expect.stringContaining(text)]));
    expect(NAMES.map((name) => read(name, query))).toEqual(watchers.map((each) => each.texts[0]));
  },
);

test("a query that reads its caller's id runs for each key", () => {
  const { watch, set } = bed();
  const watchers = ["key1", "key2"].map((key) => watch(key, "ofCaller"));
  expect(set("1")).toBe(2);
  expect(watchers.map(({ texts }) => texts)).toEqual([["1 6b65"], ["1 6b65"]]);
});

test("a query becomes personal from one run to the next, and shared again", () => {
  const { watch, set } = bed();
  const watchers = NAMES.map((name) => watch(name, "sometimes"));
  expect(["1", "mine", "2", "3"].map((value) => set(value))).toEqual([1, 3, 1, 1]);
  expect(watchers.map(({ texts }) => texts)).toEqual(NAMES.map((name) => ["1", name, "2", "3"]));
});

test("single reads share the watchers' run, and one of their own from the second read on", () => {
  const { state, watch, write, read } = bed();
  watch("ann", "shared");
  write("b", "x");
  const before = state.runs;
  expect(NAMES.map((name) => read(name, "shared"))).toEqual(["0", "0", "0"]);
  expect(state.runs).toBe(before);
  expect([...NAMES, ...NAMES].map((name) => read(name, "other"))).toEqual(Array(6).fill("x"));
  expect(state.runs).toBe(before + 2);
  write("b", "y");
  expect(read("bob", "other")).toBe("y");
});

test("a single read does not get the result of a module's variable from before a checkpoint", () => {
  const { results, write, read } = bed();
  expect([read("ann", "keeping"), read("ann", "keeping")]).toEqual(["0", "0"]);
  write("a", "1");
  kept = undefined;
  results.onCheckpoint();
  expect(read("bob", "keeping")).toBe("1");
});

test("outside the realm, a single read sees that a command has cleared a module's cache", () => {
  const { write, read } = bed(Object.assign(board.create(), { readsWithSlot: { verified: true } }));
  kept = undefined;
  expect([read("ann", "keeping"), read("ann", "keeping")]).toEqual(["0", "0"]);
  write("a", "1");
  kept = undefined;
  expect(read("ann", "keeping")).toBe("1");
});

test.each(["ann", "bob"])("when %s is revoked, the shared run goes on for the other alone", (revoked) => {
  const { state, watch, set, read } = bed();
  const watchers = ["ann", "bob"].map((name) => watch(name, "shared"));
  state.revoked.add(revoked);
  set("1");
  expect(watchers.map(({ texts, refusal }) => [texts, refusal])).toEqual(
    ["ann", "bob"].map((name) => (name === revoked ? [[], ReadRefusal.Unavailable] : [["1"], 0])),
  );
  expect(read(revoked, "shared")).toBeUndefined();
});

test.each(["ann", null])("a feed ends when the roles of its key may have changed: %s", (key) => {
  const { feeds, watch, set } = bed();
  const ann = watch("ann", "ofRoles");
  feeds.onKeyChanged(key);
  set("1");
  expect([ann.texts, ann.refusal]).toEqual([[], ReadRefusal.Unavailable]);
});

test("a watcher's pushes are the same whatever happens to the results of others", () => {
  const framesWith = (others: string[]) => {
    const { watch, set } = bed();
    for (const name of others) watch(name, "other");
    const ann = watch("ann", "helper");
    for (const value of ["1", "2"]) for (const key of ["b", "a"]) set(value, key);
    return ann.pushes;
  };
  expect(framesWith(["abe", "bob"])).toEqual(framesWith([]));
});

test("only the feed that asks for the outcomes gets their bytes", () => {
  const { watch, set } = bed();
  const ann = watch("ann", "shared", false);
  set("1");
  expect(ann.pushes.map(({ hints }) => hints[0]?.pieces)).toEqual([[], []]);
});

test("a push waits until the replica's earlier records are durable", () => {
  const { state, settle, watch, set } = bed();
  const ann = watch("ann", "shared");
  state.isDurable = false;
  set("1");
  expect(ann.texts).toEqual([]);
  state.isDurable = true;
  settle();
  expect(ann.texts).toEqual(["1"]);
});

test("a watcher that reads slowly gets only the newest result, and another feed the hints that may confirm it", () => {
  const { settle, watch, set } = bed();
  const [carrier, other, quick] = [
    watch("ann", "shared"),
    watch("ann", "shared", false),
    watch("bob", "shared"),
  ];
  for (const slow of [carrier, other]) slow.setReady(false);
  for (let count = 1; count <= 30; count += 1) set(`${count}`);
  for (const slow of [carrier, other]) slow.setReady(true);
  settle();
  expect([carrier.texts, quick.texts.length]).toEqual([["30"], 30]);
  const digests = ({ pushes }: typeof quick) =>
    pushes.flatMap(({ hints }) => hints.map(({ digest }) => digest));
  expect(digests(other).slice(1)).toEqual(digests(quick).slice(-1 - LIVE_LIMITS.skippedHints));
});

test("a replica holds one result for a watcher that reads slowly, and none for a feed of hints", () => {
  const { settle, watch, set } = bed();
  const made = vi.spyOn(Update.prototype, "release");
  onTestFinished(() => made.mockRestore());
  const held = (): number =>
    new Set(made.mock.contexts.filter((each) => (each as Update).pieces.length > 0)).size;
  const [carrier, other] = [watch("ann", "shared"), watch("bob", "shared", false)];
  for (const slow of [carrier, other]) slow.setReady(false);
  for (let count = 1; count <= 10; count += 1) set(`${count}`);
  expect([held(), carrier.texts]).toEqual([1, []]);
  carrier.setReady(true);
  settle();
  expect([held(), carrier.texts]).toEqual([0, ["10"]]);
});

test.each([true, false])("a client of 0.9.0 gets its hints as before, with pushes: %s", (takesPushes) => {
  const { feeds, settle, set } = bed();
  const keyAgreement = { publicKey: new Uint8Array(32).fill(7), macWith: () => hash };
  const port = new FeedPort(feeds, {
    hash,
    keyAgreement,
    jobs: { certify() {} },
    mayVouch: true,
    actsAs: () => true,
  });
  const previous = new PreviousFeeds(feeds, port);
  const answers: CertifiedRead[] = [];
  const keep = (answer: CertifiedRead | number): void => void answers.push(answer as CertifiedRead);
  const send = (topic: number, write: (out: Writer) => Writer, reply: typeof keep = () => undefined): void =>
    previous.open({
      client: "ann",
      topic,
      request: write(new Writer(64).digest("f".repeat(32))).finish(),
      reply,
    });
  send(ReadTopic.Live, (out) => out.u48(0));
  if (takesPushes) send(ReadTopic.Push, (out) => out.raw(new Uint8Array(32)).u48(0).u8(1), keep);
  else send(ReadTopic.Live, (out) => out.u48(1), keep);
  send(ReadTopic.Live, (out) => out.u48(1).u48(5).bytes(queryOf("shared")));
  settle();
  if (!takesPushes) send(ReadTopic.Live, (out) => out.u48(2), keep);
  set("1");

  const expected = ["0", "1"].map((text, at) => {
    const outcome = encodeOutcome({ ok: true, result: encodeJson(text) });
    const hint = (out: Writer): Writer => out.u48(5).digest(hash(outcome));
    const none = new Uint8Array(0);
    if (!takesPushes) return { question: none, answer: hint(new Writer(64)).finish(), certificate: none };
    // Such a client reads its first outcome.
    const answer = at === 0 ? none : outcome;
    const question = hint(new Writer(64).u48(at * 2_048).u8(0))
      .u48(at + 1)
      .u16(0)
      .u16(0)
      .u32(answer.length)
      .finish();
    return { question, answer, certificate: new Writer(32).digest(hash(question)).finish() };
  });
  expect(answers).toEqual(expected);
});

test.each([0, 80_000])(
  "a feed whose window stays full ends, after the time for its %i bytes",
  (unreadBytes) => {
    const { settle, watch } = bed();
    const ann = watch("ann", "shared");
    Object.assign(ann.outlet, { isReady: false, unreadBytes });
    let ticks = 0;
    for (; ann.refusal === 0 && ticks < 2 * LIVE_LIMITS.unreadTicks; ticks += 2) settle();
    expect(Math.round(ticks / 100)).toBe(unreadBytes === 0 ? 12 : 14);
  },
);

test("a newcomer gets the bytes of a running result, also after they have left the cache", () => {
  const { state, results, watch } = bed();
  watch("ann", "shared");
  expect([watch("abe", "shared").first, state.runs]).toEqual([["0"], 1]);
  results.onCheckpoint();
  expect([watch("bob", "shared").first, state.runs]).toEqual([["0"], 2]);
});

test("a large audience is told in parts, between which the replica does other work", () => {
  const { feeds, settle, watch, set } = bed();
  const watchers = Array.from({ length: 100 }, (_, key) => watch(`key ${key}`, "shared"));
  const told = (): number => watchers.filter(({ texts }) => texts.length > 0).length;
  set("1");
  expect(told()).toBe(LIVE_LIMITS.answersAtOnce);
  feeds.endPause();
  settle();
  expect(told()).toBe(100);
});

test.each(["abe", "bob"])("thousands of copies of a query by one user take no update from %s", (other) => {
  const { feeds, settle, watch, set } = bed();
  watch("ann", "shared", false, 5_000);
  const calm = watch(other, "shared");
  for (let count = 1; count <= 20; count += 1) {
    expect(set(`${count}`)).toBe(1);
    for (let pauses = 0; pauses < 3; pauses += 1) {
      feeds.endPause();
      feeds.proceed();
    }
  }
  settle();
  expect(calm.texts).toHaveLength(20);
  expect([...feeds.audiences].map(({ watchers }) => watchers.size)).toContain(
    5_000 - 2 * LIVE_LIMITS.sharedPlaces,
  );
});

test("a run that serves the crowds of many accounts counts once", () => {
  const { feeds, settle, watch, write } = bed();
  const copies = LIVE_LIMITS.sharedPlaces + 1;
  const watchers = Array.from({ length: 20 }, (_, key) => watch(`key ${key}`, "costly", true, copies));
  const pass = (ticks: number): void => {
    for (let step = 0; step < 10 * ticks; step += 1) {
      if (step % 10 === 0) feeds.tick();
      feeds.endPause();
      feeds.proceed();
    }
  };
  pass(100);
  for (let count = 1; count <= 20; count += 1) {
    write("a", `${count}`);
    pass(5);
  }
  settle();
  expect(watchers.map(({ texts }) => texts.length)).toEqual(watchers.map(() => 20 * copies));
});

test("a query that spreads its context reads the time, so it is not pushed, and its audience says why", () => {
  const { feeds, watch, set } = bed();
  const ann = watch("ann", "spread");
  set("1");
  expect(ann.texts).toEqual([]);
  expect([...feeds.audiences].map(({ parts }) => parts & CallerPart.Slot)).toEqual([CallerPart.Slot]);
});
