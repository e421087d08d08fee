import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { gapInCi, misfitOf } from "./fit.ts";
import type { PlantedBug } from "./planted-bug.ts";

const root = mkdtempSync(join(tmpdir(), "fit-"));
writeFileSync(join(root, "a.ts"), "one two two");
const TESTS = "lab/one/src/a.test.ts";
const OF_THE_SOAK = "lab/one/src/a.soak.test.ts";
mkdirSync(join(root, "lab/one/src"), { recursive: true });
for (const file of [TESTS, OF_THE_SOAK]) writeFileSync(join(root, file), 'test("$name, n = %i: all agree")');
const TAGGED = "lab/one/src/b.test.ts";
writeFileSync(join(root, TAGGED), `test("all agree", { tags: [${JSON.stringify("soak")}] })`);
afterAll(() => rmSync(root, { recursive: true }));

const BUG = { id: "bug", title: "", source: "", protocol: "destiny", replicas: 3, file: "a.ts", find: "one" };

test("a bug fits if each edit finds its text once in what the edits before it left", () => {
  const more = [{ file: "a.ts", find: "three" }];
  expect(misfitOf({ ...BUG, replace: "three", more }, root)).toBeNull();
  expect(misfitOf({ ...BUG, more }, root)).toMatch("0 times");
});

test.each<[Partial<PlantedBug>, string]>([
  [{ find: "two" }, "2 times"],
  [{ replace: "one" }, "changes nothing"],
  [{ file: "b.ts" }, "b.ts does not exist"],
])("a bug with %j does not fit", (change, reason) => {
  expect(misfitOf({ ...BUG, ...change }, root)).toMatch(reason);
});

test("a bug without a test needs a recorded seed", () => {
  expect(gapInCi(BUG, 3, root)).toBeNull();
  expect(gapInCi(BUG, undefined, root)).toMatch("no test and no seed");
});

test.each([
  [TESTS, "all agree", null],
  [TESTS, "rcc-sbft, n = 4: all agree", null],
  [TESTS, "rcc-sbft, n = 4: all differ", `${TESTS} has no test "rcc-sbft, n = 4: all differ"`],
  [TESTS, "rcc-sbft", `${TESTS} has no test "rcc-sbft"`],
  [OF_THE_SOAK, "all agree", `${OF_THE_SOAK} is no unit test that CI runs`],
  [TAGGED, "all agree", `${TAGGED} has tests that CI skips: move them to a file of the soak`],
  ["b.test.ts", "all agree", "b.test.ts does not exist"],
])("a bug that names %s and %j has the gap %j", (file, name, gap) => {
  expect(gapInCi({ ...BUG, test: [file, name] }, undefined, root)).toBe(gap);
});
