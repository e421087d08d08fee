import { expect, test } from "vitest";
import { mayLoadLater } from "./late-loading.ts";

test.each([
  ["a.ts", 'export const a: import("b").B = "import(a)"; // import()', false],
  ["a.js", "export const commands = { import({ exports }) { exports.set(1); }, require() {} };", false],
  ["a.json", '{ "a": "require(b)" }', false],
  ["a.ts", "export const a = (b: string) => import /* later */ (b);", true],
  ["a.js", 'import { createRequire as a } from "node:module";', true],
  ["a.cjs", "const load = require;", true],
])("%s with %j may load a module later: %s", (path, content, loads) => {
  expect(mayLoadLater({ path, content })).toBe(loads);
});
