import { expect, test } from "vitest";
import { testsFor } from "../feature-tests.ts";
import { LENIENT, UnlistedProgram } from "./earlier-places.ts";

test.each([
  ['typeof RegExp.escape === "function"', true],
  ['"function"==typeof globalThis.RegExp.escape', true],
  ["const escape = RegExp.escape ?? own", true],
  ["const has = !!RegExp.escape;", true],
  ["if (RegExp.escape) {}", true],
  ["if ((RegExp       ).escape) {}", true],
  ["if ((globalThis       ).RegExp\n  .escape) {}", true],
  ["if (!RegExp.escape (text)) {}", false],
  ['"escape" in RegExp', true],
  ["const escape = RegExp.escape;", false],
  ["if (!RegExp.escape(text)) {}", false],
  ["const escape = options.escape || RegExp.escape;", false],
  ["/** @type {typeof RegExp.escape} */ const escape = RegExp.escape;", false],
  ['const escape = RegExp.escape; const hint = "Careful! RegExp.escape" + `if (RegExp.escape)`;', false],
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

test.each([
  ["a package", "other", "globalThis.Temporal", "undefined"],
  ["a package", "other", "Temporal", "object"],
  ["an own module", "./other.cjs", "globalThis.Temporal", "object"],
])("in the realm %s (%s) that keeps %s finds: %s", (_, name, read, found) => {
  const content = `const { kept } = require("${name}");
    module.exports = require("destiny").defineService({ name: typeof kept, initial: () => ({}), commands: {} });`;
  const program = new UnlistedProgram([
    { path: "/app/service.cjs", content, exports: [], imports: { [`require ${name}`]: "/app/other.cjs" } },
    { path: "/app/other.cjs", content: `exports.kept = ${read};`, exports: [], imports: {} },
  ]);
  expect(program.evaluate(LENIENT).line[0]?.name).toBe(found);
});
