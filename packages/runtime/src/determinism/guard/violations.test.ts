import { randomFillSync } from "node:crypto";
import { inspect } from "node:util";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { pagesOf } from "@destiny/core/service/versions/convertible";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { guardService } from "../../execution/guard-service.ts";

const featureLevel = NEWEST_FEATURE_LEVEL;
const log = (): void => undefined;
const compare = (): number => "a".localeCompare("b");

function orNull<Result>(use: () => Result): Result | null {
  try {
    return use();
  } catch {
    return null;
  }
}

function cached(use: () => unknown): () => unknown {
  let cache: [unknown] | undefined;
  return () => {
    cache ??= [use()];
    return cache[0];
  };
}

/** A replica whose command counts, emits, and returns the result of `use`. */
function replicaWith(use: () => unknown) {
  const defined = defineService({
    name: "any",
    initial: () => ({ count: 0 }),
    commands: {
      run(state, _, { emit }) {
        state.count += 1;
        emit("ran", null);
        return use();
      },
    },
    queries: { count: (state) => state.count },
  });
  const warnings: string[] = [];
  const service = guardService(defined.create(), { featureLevel }, (_, text) => warnings.push(text));
  const events: unknown[] = [];
  const runner = new OperationRunner({
    service,
    parameters: { featureLevel },
    explainsFailures: true,
    hash: digestOf,
    events: { append: (event) => events.push(event) },
  });
  function call(time: number | null = null): unknown {
    runner.work.units = 0;
    const id = "c".repeat(32);
    const occasion = { caller: id, origin: id, isScheduled: false, seq: 1, entry: 0, time };
    const outcome = runner.runOne(
      encodeOperation(OperationKind.Command, defined.command("run")),
      occasion,
      0,
    );
    if (outcome === null) return "waits";
    return outcome.ok ? decodeJson(outcome.result) : outcome.text;
  }
  const effects = () => [decodeJson(service.query(defined.query("count"))), events.length];
  return { call, effects, warnings, work: runner.work };
}

test.each<[string, () => unknown]>([
  ["localeCompare()", () => orNull(compare)],
  ["localeCompare()", () => orNull(compare)!.toFixed()],
  ["process.env.MARK", () => orNull(() => process.env["MARK"])],
  ["Intl", () => new Intl.DateTimeFormat().format() === ""],
  ["Intl", cached(() => new Intl.DateTimeFormat().format())],
])("a command that goes on after %s fails with that cause each time, and changes nothing", (name, use) => {
  const { call, effects } = replicaWith(use);
  for (const text of [call(), call()]) expect(text).toContain(`${name} cannot be used`);
  expect(effects()).toEqual([0, 0]);
});

test("a violation that only the first run has met is logged once", () => {
  const { call, warnings } = replicaWith(cached(() => orNull(compare)));
  expect([call(), call()]).toEqual([null, null]);
  expect(warnings).toEqual([expect.stringContaining("has gone on after an error of the guard")]);
});

test.each<[string, () => unknown]>([
  ["a caught violation", () => orNull(compare)],
  ["a reading of the clock", () => void Date.now()],
])("a module that caches %s gives the first call the outcome and the work of the second", (_, use) => {
  const { call, effects, work } = replicaWith(cached(use));
  const first = [call(), work.units];
  expect([call(), work.units]).toEqual(first);
  expect(effects()).toEqual([2, 2]);
});

test("a command that returns Date.now() waits for the agreed time, and takes effect once", () => {
  const { call, effects } = replicaWith(() => Date.now());
  expect([call(), call(7), effects()]).toEqual(["waits", 7, [1, 1]]);
});

test("a module that caches whether a time zone exists fails at each use of the zone", () => {
  const format = new Intl.DateTimeFormat("en-US", { timeZone: "Asia/Tokyo" });
  const exists = cached(() => orNull(() => format.format()) !== null);
  const { call } = replicaWith(() => (exists() ? format.format(0) : null));
  for (const text of [call(), call()]) expect(text).toContain("Intl cannot be used");
});

test.each(["inside", "outside"])("a random pool that was made %s a command fails each command", (where) => {
  let pool: Uint8Array | undefined;
  function draw(): unknown {
    if (pool === undefined || pool.length === 0) {
      pool = new Uint8Array(256);
      randomFillSync(pool);
    }
    return pool[0];
  }
  const { call } = replicaWith(draw);
  if (where === "outside") draw();
  for (const text of [call(), call()]) expect(text).toContain("crypto.randomFillSync() cannot be used");
  expect(pool).toHaveLength(256);
});

test("a command that prints an error in colour succeeds, although Node asks for the working directory", () => {
  const error = Object.assign(new Error("text"), { stack: "Error: text\n    at run (/service.js:1:1)" });
  expect(replicaWith(() => void inspect(error, { colors: true })).call()).toBeNull();
});

test("a key function and an initial that catch a violation fail with its cause", () => {
  const indexed = defineService({
    name: "any",
    collections: { items: collection<number>().withIndexes({ byText: () => orNull(compare) ?? 0 }) },
    commands: { add: ({ items }) => items.set("a", 1) },
  });
  const service = guardService(indexed.create(), { featureLevel }, log);
  expect(() => service.apply(indexed.command("add"))).toThrow(/index byText failed.*localeCompare/);
  const founded = defineService({ name: "any", initial: () => [orNull(compare)], commands: {} });
  expect(() => guardService(founded.create(), { featureLevel }, log)).toThrow(/initial.*localeCompare/);
});

function indexedBy(use: () => unknown) {
  const defined = defineService({
    name: "any",
    collections: { items: collection<number>().withIndexes({ by: () => String(use()) }) },
    commands: { add: ({ items }) => items.set("a", 1) },
  });
  const service = guardService(defined.create(), { featureLevel }, log);
  return { state: service.state, add: () => service.apply(defined.command("add")) };
}

test("a key function whose module reads the clock once writes and passes the check after a restart", () => {
  const library = () => cached(() => void Date.now());
  const warm = library();
  warm();
  const running = indexedBy(warm);
  const replaying = indexedBy(library());
  const restarted = indexedBy(library());
  running.add();
  restarted.state.load(pagesOf(running.state));
  expect(restarted.state.background?.checkIndexes?.({ countOf: () => 1, rebuilds: false })).toEqual([]);
  replaying.add();
  expect(pagesOf(replaying.state)).toEqual(pagesOf(running.state));
});

test("a key function that reads the clock in each run fails with that cause", () => {
  expect(indexedBy(() => Date.now()).add).toThrow("Date.now() cannot be used here");
});

test("an initial that changes its founding data gets the original data when it is repeated", () => {
  const library = cached(() => orNull(compare));
  const defined = defineService({
    name: "any",
    initial(owners: string[]) {
      owners.push("bank");
      library();
      return { owners };
    },
    commands: {},
    queries: { owners: (state) => state.owners },
  });
  const service = guardService(defined.create(), { featureLevel, founding: ["ann"] }, log);
  expect(decodeJson(service.query(defined.query("owners")))).toEqual(["ann", "bank"]);
});
