import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { PLANTED_BUGS } from "./catalogue.ts";
import { editsOf } from "./planted-bug.ts";
import { ROOT } from "./run-patched.ts";

test("every planted bug has a name of its own", () => {
  expect(new Set(PLANTED_BUGS.map(({ id }) => id)).size).toBe(PLANTED_BUGS.length);
});

test.each(PLANTED_BUGS.map((bug) => [bug.id, bug] as const))("%s fits the present source", (_, bug) => {
  const sources = new Map<string, string>();
  for (const { file, find, replace = "" } of editsOf(bug)) {
    const source = sources.get(file) ?? readFileSync(`${ROOT}${file}`, "utf8");
    expect(source.split(find), `${file} holds this once: ${find}`).toHaveLength(2);
    expect(replace).not.toBe(find);
    sources.set(
      file,
      source.replace(find, () => replace),
    );
  }
});

test("the unit test that has to notice a bug is there", () => {
  for (const { test } of PLANTED_BUGS) {
    if (test !== undefined) expect(existsSync(`${ROOT}${test[0]}`), test[0]).toBe(true);
  }
});
