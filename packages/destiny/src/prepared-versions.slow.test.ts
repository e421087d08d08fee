import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import { Preparer } from "@destiny/runtime/conversions/preparer";
import { describeEffects } from "@destiny/runtime/execution/upgrade-effects";
import { expect, test } from "vitest";
import { z } from "zod";
import { collection, command, defineService } from "./index.ts";
import { testService } from "./testing.ts";

type Row = { n: number; m: number };
const ROWS = 1_100;

interface Edits {
  readonly key?: (row: Row) => number;
  readonly unique?: boolean;
  readonly sums?: (keyof Row)[];
  readonly members?: object;
}

function versionOf(
  version: number,
  { key = ({ n }) => n, unique = false, sums = ["n"], members }: Edits = {},
) {
  return defineService({
    name: "meters",
    version,
    ...(version > 1 && { convertsFrom: version - 1 }),
    ...members,
    collections: {
      rows: collection<Row>()
        .withIndexes({ byN: { key, unique } })
        .withSums(...sums),
    },
    commands: {
      put({ rows }, changes: [number, number | null][]) {
        for (const [at, n] of changes)
          if (n === null) rows.delete(`r${at}`);
          else rows.set(`r${at}`, { n, m: 2 });
      },
    },
    queries: {
      looked: ({ rows }) => [
        [...rows.index("byN").keys()],
        sums.map((field) => [rows.sum(field), rows.index("byN").sum(field)]),
      ],
      scanned({ rows }) {
        const all = [...rows.entries()].sort(([, one], [, other]) => key(one) - key(other));
        const totals = sums.map((field) => all.reduce((sum, [, row]) => sum + row[field], 0));
        return [all.map(([name]) => name), totals.map((total) => [total, total])];
      },
    },
  });
}

const v1 = versionOf(1);
const TENFOLD = { convertEach: { rows: (row: Row) => ({ ...row, n: row.n * 10 }) } };
type Running = ReturnType<typeof v1.create>;

function expectConsistent(service: Running): void {
  const [looked, scanned] = (["looked", "scanned"] as const).map((name) =>
    decodeJson(service.query(v1.query(name))),
  );
  expect(looked).toEqual(scanned);
}

function restarted(service: Running, version: Pick<typeof v1, "create"> = v1): Running {
  const next = version.create();
  next.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, undefined, true);
  next.state.load(pagesOf(service.state).map((page) => page.slice()));
  return next;
}

function filled(): Running {
  const service = restarted(v1.create());
  service.apply(
    v1.command(
      "put",
      Array.from({ length: ROWS }, (_, at) => [at, at]),
    ),
  );
  return service;
}

const lineTo = (edits: Edits) =>
  [v1, present(versionOf(2, edits).inPlace, "a later version").after(v1)] as const;

test.for<[string, Edits, string[]]>([
  ["the same keys from another function", { key: ({ n }) => n + 0 }, []],
  ["another key for only the last entry", { key: ({ n }) => (n === 999 ? -5_000 : n) }, ["rows.byN"]],
  ["another key for only the entries written meanwhile", { key: ({ n }) => Math.abs(n) }, ["rows.byN"]],
  ["an index that becomes unique", { unique: true }, ["rows.byN"]],
  ["a further sum", { sums: ["m", "n"] }, ["rows.m"]],
  ["a conversion", { members: TENFOLD }, ["rows.byN", "rows.n"]],
])("with %s, lookups are right through writes, restarts and the switch", ([, edits, built]) => {
  const line = lineTo(edits);
  let service = filled();
  for (let step = 1; !new Preparer(service).step(1, () => ({ line })); step += 1) {
    service.apply(
      v1.command("put", [
        [step, -step],
        [100 + step, null],
        [ROWS + step, ROWS + step],
      ]),
    );
    service = restarted(service);
  }
  expectConsistent(service);
  expect(new Preparer(service).progress?.building).toEqual(built);
  new Convertible(service, line).prepare("2")();
  service = restarted(service, line[1]);
  const background = present(service.state.background, "collections");
  expect(background.checkIndexes({ countOf: () => 50, rebuilds: false })).toEqual([]);
  service.apply(v1.command("put", [[500, -500]]));
  expectConsistent(service);
  while (background.isPending()) background.step();
  expectConsistent(service);
});

test("an abandoned preparation leaves nothing that a later one would take for its own", () => {
  const service = filled();
  const preparer = new Preparer(service);
  preparer.step(1, () => ({ line: lineTo({ members: TENFOLD }) }));
  service.state.background?.preparation?.abandon();
  const line = lineTo({ sums: ["m"], key: ({ n }) => -n });
  while (!preparer.step(2, () => ({ line })));
  new Convertible(service, line).prepare("2")();
  expectConsistent(restarted(service, line[1]));
});

test("duplicates are listed, and convert may remove them", async () => {
  const tested = testService(v1);
  await tested.client("ann").put(Array.from({ length: 14 }, (_, at) => [at, 7]));
  expect(() => tested.upgrade(versionOf(2, { unique: true }))).toThrow(/"r0" and "r1" .* and 3 more$/);
  const removing = (count: number) => {
    const convert = ({ rows }: { rows: Map<string, Row> }): void => {
      for (let at = 0; at < count; at += 1) rows.delete(`r${at}`);
    };
    return versionOf(2, { unique: true, members: { convert } });
  };
  expect(() => tested.upgrade(removing(12))).toThrow('"r13" cannot be indexed');
  expect(await tested.upgrade(removing(13), { steps: 0 }).client("ann").looked()).toEqual([
    ["r13"],
    [[7, 7]],
  ]);
});

test("an upgrade that skips a version prepares for both conversions", async () => {
  const tested = testService(v1);
  await tested.client("ann").put([[1, 3]]);
  const v2 = versionOf(2, { sums: ["m"], members: { ...TENFOLD, previous: v1 } });
  const ann = tested
    .upgrade(versionOf(3, { members: { ...TENFOLD, previous: v2 } }), { steps: 0, prepare: true })
    .client("ann");
  expect(await ann.looked()).toEqual([["r1"], [[300, 300]]]);
});

test("without fromPrevious, an old call is taken only if its declaration is unchanged", async () => {
  const shopOf = (version: number, members = {}) =>
    defineService({
      name: "shop",
      version,
      ...(version > 1 && { convertsFrom: version - 1 }),
      ...members,
      initial: () => ({}),
      commands: {
        same: command(z.int().describe(`in version ${version}`), () => version),
        other: command(z.int().max(version), () => version),
      },
    });
  const before = testService(shopOf(1));
  const refusing = testService(shopOf(1));
  before.upgrade(shopOf(2)).upgrade(shopOf(3));
  refusing.upgrade(shopOf(2, { fromPrevious: {} }));
  expect(await before.client("ann").same(1)).toBe(3);
  await expect(before.client("ann").other(1)).rejects.toMatchObject({ code: "OTHER_VERSION" });
  await expect(refusing.client("ann").same(1)).rejects.toMatchObject({ code: "OTHER_VERSION" });
  const converted = testService(shopOf(1));
  let tested = converted;
  for (const next of [shopOf(2, { convert: () => ({}) }), shopOf(3), shopOf(4)]) {
    tested = tested.upgrade(next);
    await expect(converted.client("ann").same(1)).rejects.toMatchObject({ code: "OTHER_VERSION" });
  }
  const line = [shopOf(1), present(shopOf(2).inPlace, "a later version").after(shopOf(1))];
  expect(describeEffects(line).at(-1)?.split(": ")[1]).toBe("other");
});

test("the effects name the old calls for which nothing was compared", () => {
  expect(describeEffects(lineTo({})).at(-1)).toMatch(/by their names alone.*: put, looked, scanned$/);
  expect(describeEffects(lineTo({ members: { fromPrevious: "unchanged" } })).at(-1)).toMatch(
    /go on working$/,
  );
});
