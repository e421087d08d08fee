import { expect, test } from "vitest";
import { testsFor } from "../feature-tests.ts";
import { LENIENT, UnlistedProgram } from "./earlier-places.ts";

test.each([
  ['typeof RegExp.escape === "function"', true],
  ['"function"==typeof globalThis.RegExp.escape', true],
  ["const escape = RegExp.escape ?? own", true],
  ["const has = !!RegExp.escape;", true],
  ["if (RegExp.escape) {}", true],
  ['"escape" in RegExp', true],
  ["const escape = RegExp.escape;", false],
  ["if (!RegExp.escape(text)) {}", false],
  ["const escape = options.escape || RegExp.escape;", false],
])("whether %s is a test: %s", (text, isTest) => expect(testsFor(text, RegExp, "escape")).toBe(isTest));

test.each([
  ["an assignment", "Error.isError ??= () => false;"],
  ["a definition", 'if (!Error.isError) Object.defineProperty(Error, "isError", { value: () => false });'],
  ["a demand", 'if (!Error.isError) throw new Error("needs Node 24");'],
])("in the realm a module's tests fail, except the one before %s", (_, other) => {
  const content = `const before = typeof Uint8Array.fromHex + typeof Error.isError; require("other");
    module.exports = require("destiny").defineService({ name: before + typeof Temporal, initial: () => ({}), commands: {} });`;
  const program = new UnlistedProgram([
    { path: "/app/service.cjs", content, exports: [], imports: { "require other": "/app/other.cjs" } },
    { path: "/app/other.cjs", content: other, exports: [], imports: {} },
  ]);
  expect(program.evaluate(LENIENT).line[0]?.name).toBe("undefined".repeat(3));
});
