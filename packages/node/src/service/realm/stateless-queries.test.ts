import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { ModuleGraph } from "./module-graph.ts";

function isStateless(top: string, queries: string, other = ""): boolean {
  const content = `import { defineService, query, refusal } from "destiny"; import library from "library"; ${top};
    export default defineService({ commands: { write: library(() => library.count++) }, queries: ${queries} });`;
  return new ModuleGraph([
    { path: "/app/main.mjs", content, exports: null, imports: { "import ./other": "/app/other.mjs" } },
    { path: "/app/other.mjs", content: other, exports: null, imports: {} },
  ]).hasStatelessQueries();
}

test.each([
  ["", "(state) => { let sum = 0; for (const each of Object.values(state)) sum += each; return sum; }"],
  ["const MAX = 2 ** 8; function down(n) { return n > MAX ? down(n - 1) : n; }", "(all) => all.map(down)"],
  ['const RATES = { a: 1 }, KINDS = new Set(["a"])', "(_, key) => KINDS.has(key) && RATES[key]"],
  ['const absent = refusal("ABSENT")', "() => { throw absent(); }"],
  ["const id = library.string().refine((text) => text > 1)", "query({ argument: id }, (state) => state.a)"],
])("with %j, %s is stateless", (top, read) => {
  expect(isStateless(top, `{ read: ${read} }`)).toBe(true);
});

test.each([
  ["let kept", "(state) => kept ??= state.a"],
  ["let kept = 0; const write = () => kept++", "() => kept"],
  ["const memo = () => { let kept; return (state) => kept ??= state.a; }", "memo()"],
  ["const total = library((state) => state.a)", "(state) => total(state)"],
  ["", "query(library.string(), library((state) => state.a))"],
  ["", "() => library.get()"],
  ["", "() => globalThis.kept"],
  ["", "() => import.meta.kept"],
  ["", "function () { return this.kept; }"],
  ["", "function own() { return own.kept; }"],
  ["function total() {}", "() => total.kept"],
  ["class Totals { static kept }", "() => Totals.kept"],
  ["const kept = { a: 0 }; const alias = kept", "() => kept.a"],
  ["const kept = { a: 0 }; () => ({ b: kept.a } = {})", "() => kept.a"],
  ["const kept = { a: 0 }; () => Object.assign(kept, {})", "() => kept.a"],
  ["const kept = { a: {} }", "() => kept.a"],
  ["const kept = [1]; () => kept.pop()", "() => kept[0]"],
  ["const kept = new Set()", "query(library.refine((id) => kept.has(id)), () => 1)"],
  ["(kept) => defineService({ queries: { read: () => kept } })", "() => 1"],
  ["let kept; defineService({ restore: () => ({ total: () => kept }) })", "() => 1"],
  ['import * as all from "destiny"; all.defineService(library)', "() => 1"],
])("with %j, %s may have a cache", (top, read) => {
  expect(isStateless(top, `{ read: ${read} }`)).toBe(false);
});

test.each([
  ["", true],
  ["queries.more = library()", false],
  ["library({ queries })", false],
  ["() => rates.a++", false],
  ['import * as all from "./other"; () => all.rates.a++', false],
])("imported queries beside %j are stateless: %s", (top, expected) => {
  const other =
    "const own = { a: 1 }; export { own as rates }; export const queries = { read: () => own.a };";
  expect(isStateless(`import { queries, rates } from "./other"; ${top}`, "queries", other)).toBe(expected);
});

test.each([
  ["accounts", ["service"]],
  ["ledger", ["service"]],
  ["auction", ["service", "seal"]],
  ["shipments", ["v2", "v1", "common"]],
])("the example %s is stateless", (example, names) => {
  const pathOf = (name: string) =>
    fileURLToPath(new URL(`../../../../../examples/${example}/${name}.ts`, import.meta.url));
  const imports = Object.fromEntries(names.map((name) => [`import ./${name}.ts`, pathOf(name)]));
  const modules = names
    .map(pathOf)
    .map((path) => ({ path, content: readFileSync(path, "latin1"), exports: null, imports }));
  expect(new ModuleGraph(modules).hasStatelessQueries()).toBe(true);
});
