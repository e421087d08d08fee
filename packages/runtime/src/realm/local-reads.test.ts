import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { tagOfVersion } from "@destiny/core/service/interface/version-tag";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { WORK } from "@destiny/core/service/values/work";
import { describe, expect, test } from "vitest";
import { queryRemarksOf } from "./query-report.ts";
import { RealmProgram } from "./realm-program.ts";
import { LOCAL_UNITS_MAX, RealmService } from "./realm-service.ts";

function serviceOf(level = NEWEST_FEATURE_LEVEL) {
  const content = `import { defineService } from "destiny"; let kept, constant; const byKey = {};
    const first = defineService({ name: "s", initial: () => ({ count: 0 }), commands: {}, queries: { old: () => 0 } });
    export default defineService({ name: "s", version: "2", initial: () => ({ count: 0 }),
      previous: first, convert: (state) => state, fromPrevious: { calls: { old: { name: "cached" } } },
      commands: { add: (state) => [(state.count += 1), kept ?? null] },
      queries: {
        plain: (state) => (constant ??= [1].length) * state.count,
        cached: (state) => (kept ??= state.count),
        sharing: (state) => -(kept ??= state.count) - 1,
        keyed: (state, key) => key && (byKey[key] ??= state.count),
        failing(state) { if ((kept ??= state.count) === 0) throw new Error("none"); return kept },
        hidden({ count }) { return (kept ??= count) },
      } });`;
  const program = new RealmProgram([{ path: "/app/service.mjs", content, exports: null, imports: {} }]);
  const service = new RealmService({ program, place: 1, rules: { allowsEnvironment: false } });
  service.state.setFeatureLevel?.(level);
  const work = { units: 0 };
  const reading =
    (isOrdered: boolean) =>
    (name: string, ...argument: unknown[]) => {
      const question = Buffer.from(JSON.stringify([name, ...argument]) + tagOfVersion("2"));
      work.units = 0;
      return decodeJson(service.query(question, { isOrdered, work, check() {} } as Invocation));
    };
  return {
    service,
    work,
    add: () => decodeJson(service.apply(Buffer.from(`["add"]${tagOfVersion("2")}`))),
    local: reading(false),
    ordered: reading(true),
  };
}

describe.each(["local", "ordered"] as const)("in a read that is %s", (role) => {
  test("a query that keeps data gives the present result, and is reported", () => {
    const { service, add, [role]: read } = serviceOf();
    expect([read("cached"), read("sharing"), add()]).toEqual([0, -1, [1, null]]);
    expect([read("plain"), read("cached"), read("sharing")]).toEqual([1, 1, -2]);
    expect(service.queryReport).toEqual({ stale: ["cached", "sharing"] });
  });

  test("a cache is found on a later path of a query, and in a query that fails", () => {
    const { add, [role]: read } = serviceOf();
    expect([read("keyed", ""), read("keyed", "a")]).toEqual(["", 0]);
    expect(() => read("failing")).toThrow("none");
    add();
    expect([read("keyed", "a"), read("failing")]).toEqual([1, 1]);
  });

  test("a cache of constants is no finding, and a repetition counts as no work", () => {
    const { service, work, [role]: read } = serviceOf();
    const [first, second] = [0, 1].map(() => [read("plain"), work.units]);
    expect(first).toEqual(second);
    expect(service.queryReport).toEqual({ stale: [] });
  });
});

test("a query that reads the state although it keeps the data is found after the checkpoint", () => {
  const { service, add, local } = serviceOf();
  expect([local("hidden"), add()]).toEqual([0, [1, null]]);
  service.state.onCheckpoint?.();
  expect([local("hidden"), add(), local("hidden")]).toEqual([1, [2, null], 2]);
  expect(service.queryReport).toEqual({ stale: ["hidden"] });
});

test("an ordered query depends on no finding that a restarted replica lacks", () => {
  const running = serviceOf();
  running.local("cached");
  running.ordered("cached");
  running.service.state.onCheckpoint?.();
  const [used, restarted] = [running, serviceOf()].map(({ ordered, work }) =>
    [0, 1].map(() => [ordered("cached"), work.units]),
  );
  expect(used).toEqual(restarted);
});

test("at level 9, an ordered query keeps its cache, as at the replicas of the last release", () => {
  const { add, ordered, local } = serviceOf(9);
  expect([ordered("cached"), local("cached"), add()]).toEqual([0, 0, [1, 0]]);
  expect([ordered("cached"), local("cached")]).toEqual([0, 1]);
});

test("reads alone cannot fill a cache without end", () => {
  const { add, local } = serviceOf();
  local("hidden");
  add();
  const text = "x".repeat(500_000);
  for (let bytes = 0; bytes < LOCAL_UNITS_MAX * WORK.decodedBytesPerUnit; bytes += text.length)
    local("plain", text);
  expect(local("hidden")).toBe(1);
});

test("remarks name each query once, and skip what is no report", () => {
  const report = { stale: ["c"] };
  const faulty = [null, 7, { stale: [null, {}] }, { stale: "d" }] as never[];
  expect(queryRemarksOf([report, report, undefined, ...faulty])).toEqual([
    expect.stringMatching(/^The query c is slow/),
  ]);
});
