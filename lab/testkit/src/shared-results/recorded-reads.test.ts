// Which writes end a shared result, and which do not.

import { Dependencies } from "@destiny/core/replica/reads/live/dependencies";
import { collection } from "@destiny/core/service/collections/collection";
import { CollectionChanges } from "@destiny/core/service/collections/level-9/collection-changes";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Service } from "@destiny/core/service/interface/service";
import { withState } from "@destiny/core/service/interface/with-state";
import { Transaction } from "@destiny/core/service/plain-state/transaction";
import { CollectionMap } from "@destiny/core/service/storage/collection-map";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { expect, test } from "vitest";
import type { Free } from "./plain-programs.ts";
import { type Call, ReadingReplica } from "./reading-replica.ts";

/** Watches a query. The returned function runs a command, and says what readers get and how often the query has run. */
function watched(service: Service, query: Call) {
  const replica = new ReadingReplica(service);
  const shown = replica.watch("ann", [query]);
  replica.settle();
  return (command: Call) => {
    const { runs } = replica;
    expect(replica.command(command)).toBe("null");
    replica.settle();
    const [read] = replica.read("bob", [query]);
    return { read, live: shown[0], runs: replica.runs - runs };
  };
}

function hallOf(query: (seats: string[][]) => unknown, key = "seats"): Service {
  return defineService({
    name: "hall",
    initial: () => ({ [key]: [["free"], ["free"]] }),
    commands: { book: (state: Free, row: number) => void state[key][row].fill("taken") },
    queries: { seats: (state: Free) => query(state[key]) },
  }).create();
}

test.each<[string, (seats: string[][]) => unknown, unknown]>([
  ["as it is", (seats) => seats, [["free"], ["taken"]]],
  ["with flat", (seats) => seats.flat(), ["free", "taken"]],
  ["as a text", (seats) => String(seats), "free,taken"],
  ["by its indexes", (seats) => seats[1]?.[0], "taken"],
])("a list of lists that is read %s shows a write to an inner list", (_, query, expected) => {
  const text = JSON.stringify(expected);
  expect(watched(hallOf(query), ["seats"])(["book", 1])).toEqual({ read: text, live: text, runs: 1 });
});

test("a query of one inner list does not run for a write to another", () => {
  const write = watched(
    hallOf((seats) => seats[0]),
    ["seats"],
  );
  expect(write(["book", 1])).toEqual({ read: '["free"]', live: '["free"]', runs: 0 });
});

test("lists under a long key show their writes, and take no names of that length", () => {
  const key = "k".repeat(2_000);
  const write = watched(
    hallOf((seats) => seats.flat(), key),
    ["seats"],
  );
  expect(write(["book", 1])).toMatchObject({ read: '["free","taken"]', live: '["free","taken"]' });

  const names = new Set<string>();
  const observer = { read: (name: string) => void names.add(name) };
  new Transaction(observer as never).read({ [key]: [[1], [2]] }, (state: Free) => state[key].flat());
  expect([...names].filter((name) => name.includes(key))).toHaveLength(1);
});

const notes = defineService({
  name: "notes",
  collections: {
    notes: collection<string>().withIndexes({ byText: (text) => text }),
    tags: collection<string>(),
  },
  commands: { set: (state: Free, [name, key, text]: string[]) => void state[name as string].set(key, text) },
  queries: {
    one: (state) => state.notes.get("a") ?? null,
    range: (state) => [...state.notes.keys({ to: "b" })],
    count: (state) => state.notes.count({ to: "b" }),
    size: (state) => state.notes.size,
    index: (state) => [...state.notes.index("byText").keys({ equals: "first" })],
  },
});

test.each(["one", "range", "count", "size", "index"])(
  "the query %s does not run for other entries",
  (name) => {
    const write = watched(notes.create(), [name]);
    for (const first of [
      ["notes", "z", "other"],
      ["tags", "a", "first"],
    ])
      write(["set", first]);
    expect(write(["set", ["notes", "a", "first"]]).runs).toBe(1);
    expect(write(["set", ["notes", "z", "changed"]]).runs).toBe(0);
    expect(write(["set", ["tags", "b", "first"]]).runs).toBe(0);
  },
);

test("a query of one entry does not run when the first write of another collection changes the catalog", () => {
  const write = watched(notes.create(), ["one"]);
  expect(write(["set", ["tags", "a", "first"]]).runs).toBe(0);
});

/** Records one run, and says whether a later write has ended its result. */
function recorded(run: (observer: Dependencies<{ caller: string }>) => unknown) {
  let isOutdated = false;
  const observer = new Dependencies(true, () => {
    isOutdated = true;
  });
  observer.record({ caller: "" }, () => run(observer));
  return (write: (observer: Dependencies<{ caller: string }>) => unknown): boolean => {
    write(observer);
    observer.onExecuted();
    return isOutdated;
  };
}

test("an accessor that takes a stored object without a record depends on all that the object contains", () => {
  const root = { taken: { deep: [{ count: 0 }] }, other: { count: 0 } };
  const isEndedBy = recorded((observer) => {
    const query = new Transaction(observer);
    return query.read(root, (state: Free) => JSON.stringify(query.unwrap(state.taken)));
  });
  const changing = (change: (state: Free) => unknown): boolean =>
    isEndedBy((observer) => new Transaction(observer).change(root, change));
  expect(changing((state) => state.other.count++)).toBe(false);
  expect(changing((state) => state.taken.deep[0].count++)).toBe(true);
});

test.each<[string, (changes: CollectionChanges) => unknown]>([
  ["lists names", (changes) => changes.names({ from: "#:a", to: "#:b", reverse: false, limit: 9 })],
  ["takes a total", (changes) => changes.total("#:a", "#:b")],
  ["takes a size", (changes) => changes.size("#:a", "#:b")],
  ["reads a record", (changes) => changes.record("#:a1")],
])("an accessor of collections that %s without a record notices a write", (_, accessor) => {
  const changes = new CollectionChanges(new CollectionMap());
  const isEndedBy = recorded((observer) => accessor(Object.assign(changes, { observer })));
  expect(isEndedBy(() => changes.change(() => changes.set("#:a1", "1"), true))).toBe(true);
});

test("a query that reads the replica's own data shows what a write does to that", () => {
  const inner = notes.create();
  const write = watched(
    {
      ...withState(inner, inner.state),
      query: (_, invocation) => encodeJson(invocation?.stateSize?.()?.countedBytes ?? null),
    },
    ["size"],
  );
  const before = Number(write(["set", ["tags", "a", "x"]]).read);
  const after = `${before + 100}`;
  expect(write(["set", ["tags", "a", "x".repeat(101)]])).toMatchObject({ read: after, live: after });
});
