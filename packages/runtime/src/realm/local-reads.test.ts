import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { tagOfVersion } from "@destiny/core/service/interface/version-tag";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { WORK } from "@destiny/core/service/values/work";
import { expect, test } from "vitest";
import { queryRemarksOf } from "./query-report.ts";
import { RealmProgram } from "./realm-program.ts";
import { LOCAL_UNITS_MAX, RealmService } from "./realm-service.ts";

function serviceOf() {
  const content = `import { defineService } from "destiny"; let kept;
    const first = defineService({ name: "s", initial: () => ({ count: 0 }), commands: {}, queries: { old: () => 0 } });
    export default defineService({ name: "s", version: "2", initial: () => ({ count: 0 }),
      previous: first, convert: (state) => state, fromPrevious: { calls: { old: { name: "cached" } } },
      commands: { add: (state) => [(state.count += 1), kept ?? null] },
      queries: { plain: (state) => state.count, cached: (state) => (kept ??= state.count) } });`;
  const program = new RealmProgram([{ path: "/app/service.mjs", content, exports: null, imports: {} }]);
  const service = new RealmService({
    program,
    place: 1,
    rules: { allowsEnvironment: false },
  });
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const invocation = () => ({ isOrdered: false, work: { units: 0 }, check() {} }) as Invocation;
  return {
    service,
    add: () => decodeJson(service.apply(Buffer.from(`["add"]${tagOfVersion("2")}`))),
    read: (...call: string[]) => decodeJson(service.query(encodeJson(call), invocation())),
  };
}

test("a query's cache reaches no command, ends at a checkpoint, and is then reported", () => {
  const { service, add, read } = serviceOf();
  expect([read("cached"), add(), read("cached")]).toEqual([0, [1, null], 0]);
  service.state.onCheckpoint?.();
  expect([read("plain"), read("cached"), add()]).toEqual([1, 1, [2, null]]);
  expect(service.queryReport).toEqual({ stale: ["cached"] });
});

test("reads alone cannot fill a cache without end", () => {
  const { add, read } = serviceOf();
  read("cached");
  add();
  const text = "x".repeat(500_000);
  for (let bytes = 0; bytes < LOCAL_UNITS_MAX * WORK.decodedBytesPerUnit; bytes += text.length)
    read("plain", text);
  expect(read("cached")).toBe(1);
});

test("remarks name each query once, and skip what is no report", () => {
  const report = { stale: ["c"] };
  const faulty = [null, 7, { stale: [null, {}] }, { stale: "d" }] as never[];
  expect(queryRemarksOf([report, report, undefined, ...faulty])).toEqual([
    expect.stringMatching(/^The query c can give outdated results/),
  ]);
});
