import { expect, test } from "vitest";
import { buildService, defineService } from "../defining/define-service.ts";
import type { Service } from "../interface/service.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { Convertible, pagesOf, type Supervisor } from "../versions/convertible.ts";
import { type Collections, collection } from "./collection.ts";

const plain = defineService({
  name: "numbers",
  collections: { numbers: collection<number>() },
  initial({ numbers }) {
    numbers.set("a", 2);
    numbers.set("b", 1);
  },
  commands: { set: ({ numbers }, key: string) => numbers.set(key, 0) },
});
const indexed = defineService({
  name: "numbers",
  collections: { numbers: collection<number>().withIndexes({ value: (value) => value }) },
  commands: {},
  queries: { sorted: ({ numbers }) => [...numbers.index("value").keys()] },
});
const next = { name: "numbers", collections: { numbers: collection<number>() }, commands: {} };
const doubled = defineService({
  ...next,
  version: 2,
  previous: plain,
  convertEach: { numbers: (old) => 2 * old },
});

function continued(before: Service, version: { create(): Service }): Service {
  const service = version.create();
  service.state.load(pagesOf(before.state));
  return service;
}

function finish({ state: { background } }: Service): void {
  while (background?.isPending() === true) background.step();
}

test("a collection without indexes and conversions stores plain JSON, and an upgrade changes nothing", () => {
  const service = plain.create();
  const before = pagesOf(service.state);
  new Convertible(service, [plain, defineService({ ...next, version: 2, previous: plain })]).prepare("2")();
  expect(pagesOf(service.state)).toEqual(before);
  expect(Buffer.concat(before).toString()).not.toContain("@[");
});

test("an index that an edit adds without a new version is built, also after an edit had removed it", () => {
  const first = continued(plain.create(), indexed);
  expect(() => first.query(indexed.query("sorted"))).toThrow("is being built");
  finish(first);
  const without = continued(first, plain);
  without.apply(plain.command("set", "c"));
  const again = continued(without, indexed);
  finish(again);
  expect(decodeJson(again.query(indexed.query("sorted")))).toEqual(["c", "b", "a"]);
});

test("a program must keep a conversion until no entry needs it", () => {
  const service = plain.create();
  new Convertible(service, [plain, doubled]).prepare("2")();
  const stripped = defineService({ ...next, version: 2 });
  const check = (before: Service) => () => continued(before, stripped).state.background?.checkProgram();
  expect(check(service)).toThrow("still need convertEach or repairEach of version 2");
  const converted = continued(service, doubled);
  finish(converted);
  expect(check(converted)).not.toThrow();
});

/** Prepares the way back to `indexed` from a version whose conversion has failed for the entry "b". */
function goingBack(more: object = {}) {
  const collections = { numbers: collection<number>().withIndexes({ value: (value) => value }) };
  const convertEach = { numbers: (old: number) => (old === 1 ? Number.NaN : old) };
  const bad = defineService({ ...next, collections, version: 2, previous: indexed, convertEach });
  const queries = {
    sorted: ({ numbers }: Collections<typeof collections>) => [...numbers.index("value").keys()],
  };
  const definition = { ...next, collections, queries, version: 3, previous: bad, ...more };
  const back = buildService(definition as never, indexed.contract);
  const first = continued(plain.create(), indexed);
  new Convertible(first, [indexed, bad]).prepare("2")();
  const second = continued(first, bad);
  finish(second);
  const running = new Convertible(second, [bad, back]);
  const supervise: Supervisor = (attempt) => attempt((read) => read());
  return {
    trial: () => running.prepare("3", supervise),
    lookUp() {
      running.prepare("3")();
      const third = continued(second, back);
      third.state.background?.checkProgram();
      finish(third);
      return decodeJson(third.query(indexed.query("sorted")));
    },
  };
}

test("going back from a conversion that has failed for one entry completes the index", () => {
  const { trial, lookUp } = goingBack();
  trial();
  expect(lookUp()).toEqual(["b", "a"]);
});

test("going back with a convert leaves a failed entry as it is, so the trial refuses", () => {
  const { trial, lookUp } = goingBack({ convert: () => undefined });
  expect(trial).toThrow(/give revertTo repairEach.*"b"/);
  expect(lookUp).toThrow("is incomplete");
});
