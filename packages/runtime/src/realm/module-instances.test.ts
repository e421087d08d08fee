import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { traceProgram } from "../loading/program-trace.ts";
import { ModuleGraph } from "./module-graph.ts";
import { ModuleInstances } from "./module-instances.ts";
import { Realm } from "./realm.ts";

const LIBRARY: Record<string, string> = {
  "count.mjs": `export let count = 0, { a: [first] } = { a: [7] }
    export function add(step = 1) { count += step; return this === undefined }
    export class Box { static Inner = class { size = 2 } }
    export const tag = (parts) => parts[0]
    export { first as "a name" }
    export default function () {}`,
  "other.mjs": "export const first = 0, own = 1; export default (1, 2)",
  "stars.mjs": `export * from "./count.mjs"; export * from "./other.mjs"; export * from "./stars.mjs";
    export * as all from "./other.mjs"; export * from "./old.cjs"; export { sep } from "node:path";
    import two from "./other.mjs"; export { two };`,
  "ping.mjs": `import { pong, early } from "./pong.mjs"; export const base = 3, late = [pong(), early];
    export function hoisted() { return 1 }`,
  "pong.mjs": `import { base, hoisted } from "./ping.mjs"; export const pong = () => base, early = hoisted();`,
  "old.cjs": `exports.rate = require("./data.json").rate;
    try { require("absent") } catch (error) { exports.code = error.code }
    exports.isPlain = Object.getPrototypeOf(exports) === Object.prototype;`,
  "data.json": '\uFEFF{ "rate": 5 }',
  "waits.mjs": "let sum = await (1); for await (const each of [2]) sum += each; export { sum }",
};

const CASES: Record<string, string> = {
  "live bindings": `import { count, add } from "./count.mjs"
    const before = count
    add()
    export default [count - before, add(0), typeof add, add?.(0)]`,
  "shadowed and shorthand names": `import { first, Box, tag } from "./count.mjs";
    const { given = first } = {};
    export default [{ first }, ((first) => ({ first }))(1), given, new Box.Inner(), new Box instanceof Box, tag\`t\`,
      new (class extends Box { first = first; static { first } })()]`,
  "default exports": `import made, { "a name" as named } from "./count.mjs"; import two from "./other.mjs";
    export default [made.name, named, two]`,
  "an imported default": 'import { first } from "./count.mjs"; export default first',
  "exports that are passed on": `import * as all from "./stars.mjs";
    export default [Object.keys(all).filter((name) => name !== "module.exports"), all.two, all.all, all.rate]`,
  "a circle of imports": 'export { late as default } from "./ping.mjs"',
  CommonJS: `import all, { rate } from "./old.cjs"; import { createRequire } from "node:module";
    export default [all, rate, createRequire(import.meta.url)("./old.cjs") === all]`,
  "await and import()": `import { sum } from "./waits.mjs"; export default [sum, (await import("./other.mjs")).own]`,
  "a first line for the shell, and Windows' line ends": `#!/usr/bin/env node\r\nimport {\r\n first } from "./count.mjs";\r
    export default first // the end`,
  "values of Node's modules": `const thrown = (run) => { try { run() } catch (error) { return error } };
    export default [Buffer.from("a") instanceof Uint8Array, thrown(() => new URL("")) instanceof TypeError,
      thrown(() => null.a) instanceof Error, new Error("") instanceof TypeError,
      Object.getPrototypeOf(structuredClone({})) === Object.prototype]`,
  "classes that are derived by assignment": `export default [Object, Error].map((Base) => {
      function Own() {}
      Own.prototype = Object.create(Base.prototype);
      Own.prototype.constructor = Own;
      Own.prototype.toString = () => "own";
      return [new Own().constructor.name, String(new Own())];
    })`,
};

const folder = realpathSync(mkdtempSync(join(tmpdir(), "destiny-modules-")));
const realm = new Realm();
let graph: ModuleGraph;
let inNode: unknown[];

beforeAll(() => {
  const cases = Object.values(CASES).map((text, at) => [`case${at}.mjs`, text] as const);
  const imports = cases.map(([name], at) => `import c${at} from "./${name}";`).join("");
  const main = `${imports} console.log(JSON.stringify([${cases.map((_, at) => `c${at}`)}]))`;
  for (const [name, text] of [...Object.entries(LIBRARY), ...cases, ["main.mjs", main] as const])
    writeFileSync(join(folder, name), text);
  inNode = JSON.parse(execFileSync(process.execPath, [join(folder, "main.mjs")], { encoding: "utf8" }));
  graph = new ModuleGraph(traceProgram(join(folder, "main.mjs")));
});
afterAll(() => rmSync(folder, { recursive: true }));

test.each([...Object.keys(CASES).entries()])("case %i has Node's result in the realm: %s", (at) => {
  const instances = new ModuleInstances(graph, realm);
  realm.enter(instances);
  const { default: result } = instances.import(join(folder, `case${at}.mjs`));
  expect(JSON.parse(JSON.stringify(result))).toEqual(inNode[at]);
});
