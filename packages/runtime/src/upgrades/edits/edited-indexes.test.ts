import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Service } from "@destiny/core/service/interface/service";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { expect, onTestFinished, test } from "vitest";
import { EditedIndexes } from "./edited-indexes.ts";

type Indexes = Record<string, (value: number) => number | undefined>;

function numbers(indexes: Indexes, more: { version?: number; previous?: ServiceVersion } = {}) {
  return defineService({
    name: "numbers",
    ...more,
    collections: { all: collection<number>().withIndexes(indexes) },
    commands: {
      fill({ all }, count: number) {
        for (let value = 0; value < count; value += 1) all.set(String(value).padStart(4, "0"), value);
      },
    },
    queries: { first: ({ all }, index: string) => Number([...all.index(index).keys({ limit: 1 })][0]) },
  });
}

/** All these key functions have the same text. */
const firstIs = (first: number) => (value: number) => (value === first ? -1 : value);
const failing = (value: number) => (value === 7 ? Number.NaN : value);
const original = numbers({ by: firstIs(0) });
const first = (service: Service, index = "by") => decodeJson(service.query(original.query("first", index)));

function filled(count = 40): Service {
  const service = original.create();
  service.apply(original.command("fill", count));
  return service;
}

function restart(before: Service, version: ServiceVersion, check?: EditedIndexes, mayRefuse = true): Service {
  const service = version.create();
  service.state.load(pagesOf(before.state));
  check?.wrap(service, mayRefuse).state.background?.checkProgram();
  return service;
}

function finish(service: Service): Service {
  while (service.state.background?.isPending() === true) service.state.background.step();
  return service;
}

const production = (options = {}) => new EditedIndexes({ log: () => undefined, ...options });
const development = () => production({ isDevelopment: true });

test.each<[string, Indexes, string]>([
  ["a changed constant", { by: firstIs(39) }, "by of all gives stored entries other keys"],
  ["a key function that leaves entries out", { by: () => undefined }, "other keys"],
  ["a key function that fails", { by: failing }, "other keys"],
  ["an added index", { by: firstIs(0), more: firstIs(0) }, "more of all is new"],
  ["a removed index", {}, "by of all is no longer declared"],
  ["a renamed index", { to: firstIs(0) }, "no longer declared, and the index to of all is new"],
])("a start with %s is refused, until a start in development has rebuilt the index", (_, indexes, cause) => {
  const edited = numbers(indexes);
  expect(() => restart(filled(), edited, production())).toThrow(cause);
  const rebuilt = finish(restart(filled(), edited, development()));
  expect(() => restart(rebuilt, edited, production())).not.toThrow();
});

test("only development takes an edit of the summed fields", () => {
  const stored = defineService({
    name: "rows",
    collections: { all: collection() },
    commands: {},
    initial: (state) => state.all.set("a", { amount: 1 }),
  }).create();
  stored.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const edited = defineService({
    name: "rows",
    collections: { all: collection().withSums("amount") },
    commands: {},
  });
  expect(() => restart(stored, edited, production())).toThrow("the collection all has other summed fields");
  const rebuilt = finish(restart(stored, edited, development()));
  expect(() => restart(rebuilt, edited, production())).not.toThrow();
});

test("a key function with another text and the same keys is neither refused nor rebuilt", () => {
  for (const check of [production(), development()])
    expect(first(restart(filled(), numbers({ by: (n) => n || -1 }), check))).toBe(0);
  expect(() => restart(original.create(), original, production())).not.toThrow();
});

test("a replica that restarts before each step of a rebuild reaches the state of one that does not", () => {
  const edited = numbers({ by: firstIs(599) });
  const steady = restart(filled(600), edited, development());
  expect(() => first(steady)).toThrow("is being built");
  let restarted = restart(steady, edited, development());
  while (restarted.state.background?.isPending() === true) {
    restarted.state.background.step();
    restarted = restart(restarted, edited, development());
  }
  expect(first(finish(steady))).toBe(599);
  expect(pagesOf(restarted.state).join()).toBe(pagesOf(steady.state).join());
});

test("mending a key function that has failed for one entry completes the index in development", () => {
  const broken = finish(restart(filled(), numbers({ by: failing }), development()));
  expect(() => first(broken)).toThrow("is incomplete");
  expect(first(finish(restart(broken, numbers({ by: firstIs(7) }), development())))).toBe(7);
});

test("a stale index that may not be refused is logged and left unchanged, also in the next epoch", () => {
  const levels: string[] = [];
  const check = production({ log: (level: string) => levels.push(level) });
  for (const mayRefuse of [false, true])
    expect(first(restart(filled(), numbers({ by: firstIs(5) }), check, mayRefuse))).toBe(0);
  expect(levels).toEqual(["error", "error"]);
});

test("a start checks all entries if the program's digest has changed, and otherwise 1,000", () => {
  const directory = mkdtempSync(join(tmpdir(), "destiny-indexes-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const stored = filled(1_001);
  const edited = numbers({ by: (value) => (value === 1_000 ? 0 : value || -1) });
  const program = (digest: string) => production({ directory, code: { loadedDigest: () => digest } });
  restart(original.create(), original, program("a"));
  expect(() => restart(stored, edited, program("b"))).toThrow("other keys");
  expect(() => restart(stored, edited, program("a"))).not.toThrow();
});

test("a program without indexes is not run again for its digest", () => {
  const plain = numbers({});
  const check = production({ code: { loadedDigest: () => expect.unreachable("a digest") } });
  expect(() => restart(plain.create(), plain, check)).not.toThrow();
});

test.each([3, 39])(
  "an upgrade whose shared key function moves entry %i ahead lists that entry first",
  (moved) => {
    const shared = { by: (value: number) => (value === moved ? -2 : value || -1) };
    const previous = numbers(shared);
    const next = numbers(shared, { version: 2, previous });
    const running = filled();
    new Convertible(running, [previous, next]).prepare("2")();
    const upgraded = restart(running, next, production());
    if (moved === 3) expect(() => first(upgraded)).toThrow("is being built");
    expect(first(finish(upgraded))).toBe(moved);
  },
);
