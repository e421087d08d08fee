import { putSample } from "@destiny/testkit/state/samples";
import { bytes, digest, hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { Random } from "../../../kernel/random.ts";
import type { Parameters } from "../../../parameters.ts";
import type { EventFilter } from "../../../service/interface/invocation.ts";
import type { Service } from "../../../service/interface/service.ts";
import { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../../../state-tree/node-store.ts";
import { StateTree } from "../../../state-tree/state-tree.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { encodeUtf8 } from "../../../wire/utf8.ts";
import { EventLog } from "./event-log.ts";
import {
  ALL_EVENTS,
  decodeEvent,
  decodeEventPage,
  decodeEventQuestion,
  decodeLogFacts,
  type EventQuestion,
  encodeEventQuestion,
  encodeEventRequest,
} from "./event-questions.ts";
import { EventSource } from "./event-source.ts";

const prefix = (text: string): EventFilter => ({ key: encodeUtf8(text), isPrefix: true });

function open(retention: Partial<Parameters> = {}, service: Pick<Service, "mayReadEvents"> = {}) {
  const tree = new StateTree(new HotNodes(hash, new MemoryNodes()));
  const log = new EventLog({ featureLevel: 10, ...retention });
  log.open(tree);
  const source = new EventSource(
    log,
    service,
    { isPending: false },
    { epoch: 0, policy: { type: "anyone", clientsMax: 1 } },
  );
  const emit = (count: number, key = "", data = bytes(1, 7)): void => {
    for (let i = 0; i < count; i += 1) log.append({ type: "t", key: encodeUtf8(key), data });
  };
  const resolve = (after: number | null, filter = ALL_EVENTS): EventQuestion | null => {
    const question = source.resolve(encodeEventRequest({ filter, after }));
    return question && decodeEventQuestion(question);
  };
  const answer = (question: EventQuestion) => source.answer(encodeEventQuestion(question));
  const page = (after: number, last: number, filter = ALL_EVENTS) => {
    const answered = answer({ type: "page", filter, after, last });
    return typeof answered === "string" ? answered : decodeEventPage(answered).map(({ number }) => number);
  };
  return { tree, log, source, emit, resolve, answer, page };
}

test("a log without events has no entries, so it leaves the state's digest alone", () => {
  const { tree, resolve } = open();
  expect([...tree.entries()]).toEqual([]);
  expect(resolve(0)).toBeNull();
});

test("an event larger than an entry comes back whole, and all its entries go when it is deleted", () => {
  const { tree, log, emit, answer } = open({ eventsKept: 1 });
  const data = Uint8Array.from({ length: 1_000_000 }, (_, at) => at % 251);
  emit(1, "key", data);
  const [event] = decodeEventPage(
    answer({ type: "page", filter: ALL_EVENTS, after: 0, last: 1 }) as Uint8Array,
  );
  expect(event).toMatchObject({ number: 1, type: "t", key: encodeUtf8("key") });
  expect(Buffer.compare(event?.data ?? bytes(0, 0), data)).toBe(0);
  emit(2);
  log.flush();
  expect([...tree.entries()].reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(200);
});

test("the newest events are kept, an eighth more are stored, and only a true expiry is answered", () => {
  const { log, emit, resolve, answer, page } = open({ eventsKept: 16 });
  emit(100);
  expect([log.count, log.expired, log.deleted]).toEqual([100, 84, 82]);
  expect(resolve(81)).toEqual({ type: "expired", last: 84 });
  expect(resolve(82)).toMatchObject({ type: "page", after: 82, last: 100 });
  expect(answer({ type: "expired", last: 84 })).toHaveLength(0);
  expect(answer({ type: "expired", last: 85 })).toBe("later");
  expect([page(81, 83), page(82, 83), page(99, 101)]).toEqual(["unknown", [83], "later"]);
  expect(answer({ type: "facts", last: 101 })).toBe("later");
});

test("the retention by bytes counts the encoded events, and continues after the log is opened again", () => {
  const { tree, log, emit } = open({ eventBytesKept: 800 });
  emit(20, "", bytes(87, 0));
  log.trim(800);
  log.flush();
  const again = new EventLog({ featureLevel: 10, eventBytesKept: 800 });
  again.open(tree);
  again.append({ type: "t", key: bytes(0, 0), data: bytes(87, 0) });
  again.trim(800);
  expect([again.count, again.expired, again.deleted]).toEqual([21, 13, 12]);
});

test.each([9, 10])(
  "at level %i, stored single events are read and deleted, also across a restore",
  (featureLevel) => {
    const { tree, log, emit } = open({ featureLevel, eventsKept: 24 });
    putSample(tree, new URL("level-9/single-events.json", import.meta.url));
    log.open(tree);
    const expected = [1, 2, 3].map((number) => hash(Uint8Array.of(number)));
    for (let i = 0; i < 90; i += 1) {
      if (i === 10) log.renumberAfter(1_003);
      const data = bytes(i % 7 === 3 && i < 50 ? 70_000 : i, i);
      emit(1, "key", data);
      expected.push(hash(data));
      const stored = Array.from({ length: log.count - log.deleted }, (_, at) =>
        log.read(log.deleted + 1 + at),
      );
      expect(stored.map((each) => hash(decodeEvent(each).data))).toEqual(expected.slice(-27));
    }
    log.flush();
    // The marks, and one group or two streams of one segment.
    expect([...tree.entries()]).toHaveLength(featureLevel === 9 ? 2 : 5);
  },
);

test.each([9, 10].flatMap((level) => [1, 40].map((eventsKept) => [level, eventsKept] as const)))(
  "at level %i with %i events kept, the entries do not depend on earlier flushes and restarts",
  (featureLevel, eventsKept) => {
    const logs = [1, 5, 35].map((period) => ({ period, ...open({ featureLevel, eventsKept }) }));
    for (let i = 1; i <= 140; i += 1) {
      for (const { period, log, tree, emit } of logs) {
        emit(1, "key", bytes(i % 11 === 3 ? 2_000 : i, i));
        if (i % period !== 0) continue;
        log.flush();
        // A state transfer discards what the log has buffered since the checkpoint.
        const { root } = tree.capture();
        emit(3, "discarded");
        tree.adopt(root);
        log.open(tree);
        log.flush();
        expect(log.count).toBe(i);
      }
      if (i % 35 !== 0) continue;
      const [first, ...others] = logs.map(({ tree }) =>
        [...tree.entries()].map(({ key, value }) => `${key}=${value}`),
      );
      expect(others).toEqual([first, first]);
    }
  },
);

test("a page is bounded in count and in bytes, also when a peer asks for more", () => {
  const { emit, resolve, page } = open();
  emit(1_100);
  emit(4, "", new Uint8Array(200_000));
  expect(resolve(0)).toMatchObject({ last: 1_024 });
  expect(resolve(1_100)).toMatchObject({ last: 1_102 });
  expect([page(0, 1_025), page(1_100, 1_103)]).toEqual(["unknown", "unknown"]);
});

test("a reader that is behind gets a page that ends where the newest page ends", () => {
  const { emit, resolve } = open();
  emit(5);
  expect(resolve(0)).toMatchObject({ last: 5 });
  emit(5);
  expect([resolve(0)?.last, resolve(3)?.last, resolve(5)?.last]).toEqual([5, 5, 10]);
});

test("a filter selects by prefix or by key, in the same way after a restart", () => {
  const { tree, log, emit, page } = open();
  for (const key of ["a", "ab", "b", "", "a"]) emit(1, key);
  for (let round = 0; round < 2; round += 1) {
    expect(page(0, 5, prefix("a"))).toEqual([1, 2, 5]);
    expect(page(0, 5, { key: encodeUtf8("a"), isPrefix: false })).toEqual([1, 5]);
    expect(page(0, 5, prefix("c"))).toEqual([]);
    log.flush();
    log.open(tree);
  }
});

test("keys in memory are forgotten when a state transfer replaces the log", () => {
  const behind = open();
  const ahead = open();
  behind.emit(1, "b");
  ahead.emit(1_025, "a");
  ahead.log.flush();
  behind.log.open(ahead.tree);
  expect(behind.page(1_024, 1_025, prefix("a"))).toEqual([1_025]);
});

test("a reader whose filter passes nothing waits, but is moved on before its position expires", () => {
  const { emit, resolve } = open({ eventsKept: 16 });
  emit(20, "other");
  emit(8, "other");
  expect(resolve(20, prefix("mine"))).toBeNull();
  emit(1, "other");
  expect(resolve(20, prefix("mine"))).toMatchObject({ type: "page", after: 20, last: 29 });
  emit(1, "mine");
  expect(resolve(29, prefix("mine"))).toMatchObject({ last: 30 });
});

test("the service decides who may read which prefix, and its throw is a refusal", () => {
  const mayReadEvents = (client: string, { key }: EventFilter): boolean => {
    if (key.length === 0) throw new Error("a mistake");
    return client === digest("alice");
  };
  const { source, answer } = open({}, { mayReadEvents });
  const allows = (name: string, text: string) =>
    source.allows(digest(name), encodeEventRequest({ filter: prefix(text), after: 0 }));
  expect([allows("alice", "a"), allows("bob", "a"), allows("alice", "")]).toEqual([true, false, false]);
  expect(decodeLogFacts(answer({ type: "facts", last: 0 }) as Uint8Array).isPublic).toBe(false);
  expect(() => source.allows(digest("alice"), bytes(3, 9))).toThrow(DecodeError);
  expect(() => answer({ type: "page", filter: ALL_EVENTS, after: 0, last: 0 })).toThrow(DecodeError);
});

/** A log whose quotas have 4 events and 4 KiB. */
function withWriters() {
  const opened = open({ eventsKept: 1_024, eventBytesKept: 1_048_576 });
  const { log, resolve, page } = opened;
  const write = (writer: number, key: string, size = 1): void => {
    log.append({ type: "t", key: encodeUtf8(key), data: bytes(size, 7) }, String(writer).padEnd(32));
    log.trim(1_048_576);
  };
  const watch = (text: string, after: number): number[] | "expired" => {
    const question = resolve(after, prefix(text));
    if (question?.type !== "page") return question === null ? [] : "expired";
    const numbers = page(after, question.last, prefix(text)) as number[];
    return [...numbers, ...(watch(text, question.last) as number[])];
  };
  return { ...opened, write, watch };
}

test.each([
  { count: 2_000, size: 1 },
  { count: 40, size: 100_000 },
])("after $count events of another writer, a watch still gets its events", (each) => {
  const { write, watch } = withWriters();
  write(1, "jobs/1");
  write(2, "jobs/2");
  for (let i = 0; i < each.count; i += 1) write(3, `${i % 2 === 0 ? "a" : "z"}/${i}`, each.size);
  expect(watch("jobs/", 0)).toEqual([1, 2]);
  expect([watch("a/", 0), watch("", 0)]).toEqual(["expired", "expired"]);
});

test("after a restore, no watch continues from an old position with the events of a quota", () => {
  const { log, tree, write, watch } = withWriters();
  write(1, "jobs/1");
  for (let i = 0; i < 2_000; i += 1) write(2, "a");
  log.flush();
  log.renumberAfter(10_000);
  log.open(tree);
  expect(watch("jobs/", 0)).toBe("expired");
});

test("with more writers than quotas and with restarts, a watch gets all its events or expires", () => {
  const steady = withWriters();
  const restarted = withWriters();
  const random = new Random(1);
  const keys: string[] = [];
  for (let i = 1; i <= 6_000; i += 1) {
    const writer = random.below(12) === 0 ? random.below(70) : 0;
    const key = `${writer}/${random.below(40)}`;
    const size = random.below(9) === 0 ? 1_500 : 1;
    keys.push(key);
    for (const each of [steady, restarted]) each.write(writer, key, size);
    if (i % 500 !== 0) continue;
    restarted.log.flush();
    restarted.log.open(restarted.tree);
  }
  steady.log.flush();
  const [one, other] = [steady, restarted].map(({ tree }) =>
    [...tree.entries()].map(({ value }) => hash(value)),
  );
  expect(one).toEqual(other);
  let served = 0;
  for (let writer = 0; writer < 70; writer += 1) {
    const after = random.below(restarted.log.deleted);
    const got = restarted.watch(`${writer}/`, after);
    if (got === "expired") continue;
    served += 1;
    expect(got).toEqual(
      keys.flatMap((key, at) => (at >= after && key.startsWith(`${writer}/`) ? at + 1 : [])),
    );
  }
  expect(served).toBeGreaterThan(20);
  expect(served).toBeLessThan(69);
});
