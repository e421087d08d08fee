import { fileURLToPath } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { serviceRulesOf } from "@destiny/core/service/interface/service-rules";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { expect, onTestFinished, test } from "vitest";
import { runGuarded } from "../../../determinism/guard/guarded-invocation.ts";
import type { LoadingRules } from "../../../realm/realm-program.ts";
import { guardBy } from "../guard-rules.ts";
import { LENIENT, UnlistedProgram } from "./earlier-places.ts";
import { EarlierService } from "./earlier-service.ts";

const STRICT: LoadingRules = { isStrict: true, allowsEnvironment: false };
const LIBRARY = "/app/node_modules/library/index.js";
const BUILT_INS = [Date, Math.random, Array.prototype.sort, setTimeout, process.env];

/** A service whose command `write` and query `read` both evaluate `result`. */
function serviceOf(top: string, result = "0", rules = LENIENT, library = "", founding?: number) {
  const content = `import { defineService, serve } from "destiny"; import library from "library"; ${top}
    const run = (state) => ${result};
    const service = defineService({ name: "s", initial: () => ({}), commands: { write: run }, ...globalThis.members, queries: { read: run } });
    ${top.includes("serves") ? "await serve(service)" : "export default service"}`;
  const program = new UnlistedProgram([
    { path: "/app/service.mjs", content, exports: null, imports: { "import library": LIBRARY } },
    { path: LIBRARY, content: library, exports: [], imports: { "require other": "/app/other.cjs" } },
    { path: "/app/other.cjs", content: "module.exports = module.parent?.filename", exports: [], imports: {} },
  ]);
  const service = new EarlierService({ program, place: 0, rules });
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, founding);
  return {
    write: () => decodeJson(service.apply(encodeJson(["write"]))),
    read: (isOrdered: boolean) =>
      decodeJson(service.query(encodeJson(["read"]), { isOrdered, check() {} } as Invocation)),
    checkpoint: () => service.state.onCheckpoint?.(),
  };
}

test.each([
  ["a variable", "let count = 0;", "++count"],
  ["a variable of a program that calls serve", "let serves = 0;", "++serves"],
  ["a package's member", "", "(library.count = (library.count ?? 0) + 1)"],
  ["a global", "", "(globalThis.count = (globalThis.count ?? 0) + 1)"],
  ["a promise's callback", "let count = 1;", "(Promise.resolve().then(() => count++), count)"],
  ["the next tick", "let count = 1;", "(process.nextTick(() => count++), count)"],
  [
    "a stream's callback",
    'import { PassThrough } from "node:stream"; let count = 0; const add = () => new PassThrough().on("finish", () => count++).end("a"); add();',
    "(add(), count)",
  ],
])("%s counts only the ordered calls since the checkpoint", (_, top, result) => {
  const { write, read, checkpoint } = serviceOf(top, result);
  expect([write(), read(false), read(false), read(true), write()]).toEqual([1, 1, 2, 2, 3]);
  checkpoint();
  expect([read(false), write()]).toEqual([1, 1]);
});

test.each([
  ["released rules", LENIENT, 10, 19],
  ["released rules and a large first state", LENIENT, 70_000, null],
  ["strict rules", STRICT, 10, null],
])("a table that initial fills, with %s", (_, rules, bytes, expected) => {
  const top = `const rates = {}; globalThis.members = { initial: () => (rates.tax = 19, ["x".repeat(${bytes})]) };`;
  const { write, read, checkpoint } = serviceOf(top, "rates.tax", rules);
  expect(write()).toBe(expected);
  checkpoint();
  expect([write(), read(false)]).toEqual([expected, expected]);
});

test.each([
  [19, 19],
  [70_000, null],
])(
  "a variable that initial sets from the founding data %d is %s in every evaluation",
  (founding, expected) => {
    const top = 'let rate; globalThis.members = { initial: (given) => (rate = given, ["x".repeat(given)]) };';
    const { write, checkpoint } = serviceOf(top, "rate", LENIENT, "", founding);
    expect([write(), checkpoint(), write()]).toEqual([expected, undefined, expected]);
  },
);

test.each([LENIENT, STRICT])(
  "a package's cache does not outlast a command in reads outside the order: %j",
  (rules) => {
    const library = "let kept; module.exports = (value) => kept ??= value";
    const top =
      "globalThis.members = { commands: { write(state) { state.count = (state.count ?? 0) + 1; } } };";
    const { write, read } = serviceOf(top, "library(state.count ?? 0)", rules, library);
    expect([read(false), write(), read(false), write(), read(false)]).toEqual([0, null, 1, null, 2]);
  },
);

test("work in another thread changes no variable between calls", async () => {
  const { write } = serviceOf(
    'import zlib from "node:zlib"; let count = 0;',
    `(zlib.gzip("", () => count++), crypto.subtle.digest("SHA-1", Uint8Array.of()).then(() => count++),
      zlib.createGzip().on("end", () => count++).resume().end("a"), new Blob(["a"]).text().then(() => count++),
      new WritableStream({ write: () => count++ }).getWriter().write("a"), count)`,
  );
  write();
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect([write(), write()]).toEqual([0, 0]);
});

test.each([
  ['util.isDeepStrictEqual(new URL("a:?b=1").searchParams.getAll("b"), ["1"])', true],
  ['util.isDeepStrictEqual(new TextEncoder().encode("a"), Uint8Array.of(97))', true],
  ["util.inspect(((cycle) => (cycle.own = cycle))({}))", "<ref *1> { own: [Circular *1] }"],
  ["(all.add(), [all.count, all.hidden])", [0, 1]],
  ['import.meta.resolve("./a")', "file:///app/a"],
])("%s gives what it gives outside the realm", (result, expected) => {
  const library =
    'exports.count = 0; exports.add = () => exports.count++; Object.defineProperty(exports, "hidden", { value: 1 })';
  const top = 'import util from "node:util"; import * as all from "library";';
  expect(serviceOf(top, result, LENIENT, library).write()).toEqual(expected);
});

test("each evaluation finds a variable that a module deletes", () => {
  process.env["FEE_KEY"] = "configured";
  onTestFinished(() => void Reflect.deleteProperty(process.env, "FEE_KEY"));
  const { write } = serviceOf("const key = process.env.FEE_KEY; delete process.env.FEE_KEY;", "key");
  expect([write(), process.env["FEE_KEY"]]).toEqual(["configured", "configured"]);
});

test("an AsyncLocalStorage works within a call, and is disabled afterwards", () => {
  const top = 'import { AsyncLocalStorage } from "node:async_hooks"; const local = new AsyncLocalStorage();';
  const inner = "local.run(1, () => [local.run(2, () => local.getStore()), local.getStore()])";
  expect(serviceOf(top, `[${inner}, local.enabled === true]`).write()).toEqual([[2, 1], false]);
});

test("a command does not find what a read has matched", () => {
  const { write, read } = serviceOf("", '[RegExp.$1, /(a)/.test("a"), RegExp.$1]');
  const first = write();
  read(false);
  expect(write()).toEqual(first);
});

test("deserialized data has the realm's frozen prototypes", () => {
  const top = `import v8 from "node:v8";
    const map = v8.deserialize(v8.serialize(new Map([[1, { at: new Date(0), bytes: Buffer.of(1) }]])));
    const entry = map.get(1);`;
  const checks =
    "[map instanceof Map, entry.at instanceof Date, Buffer.isBuffer(entry.bytes), Object.isFrozen(entry.__proto__)]";
  expect(serviceOf(top, checks).write()).toEqual([true, true, true, true]);
});

test("a required module has a parent, and the symbols of `using` exist", () => {
  const library = 'exports.other = require("other")';
  expect(serviceOf("", "[library.other, typeof Symbol.dispose]", LENIENT, library).write()).toEqual([
    LIBRARY,
    "symbol",
  ]);
});

test("a command without a guard of files requires a new module, which also begins anew", () => {
  const file = fileURLToPath(new URL("../../../../package.json", import.meta.url));
  const library = `module.exports = () => require(${JSON.stringify(file)}).name += "!"`;
  const { write, checkpoint } = serviceOf("", "library()", LENIENT, library);
  expect([write(), write()]).toEqual(["@destiny/runtime!", "@destiny/runtime!!"]);
  checkpoint();
  expect(write()).toBe("@destiny/runtime!");
});

test("restore gets bytes of the realm", () => {
  const top = "globalThis.members = { snapshot: () => Uint8Array.of(1), restore: (bytes) => bytes };";
  expect(serviceOf(top, "state.constructor === Uint8Array").write()).toBe(true);
});

test("a path that depends on the working directory is a use of the environment", () => {
  const run = (path: string) => () =>
    runGuarded(undefined, serviceOf('import { resolve } from "node:path";', `resolve(${path})`).write);
  onTestFinished(guardBy(serviceRulesOf(NEWEST_FEATURE_LEVEL), { allow: [] }));
  expect(run('"/a", "b"')()).toBe("/a/b");
  expect(run('"b"')).toThrow("process.cwd() cannot be used");
});

test("a package finds the same clock, random values and variables each time that it loads", () => {
  const library = `module.exports = [Math.random(), crypto.randomUUID(), require("crypto").randomBytes(4).join(),
    +new Date(), performance.now(), process.env.PATH ?? null]`;
  const [one, other] = [1, 2].map(() => serviceOf("", "library", STRICT, library).write());
  expect(one).toEqual(other);
  expect((one as unknown[]).slice(3)).toEqual([1, 0, null]);
});

test.each([
  ["Date.now()", "the clock"],
  ["+new Date()", "the clock"],
  ["process.env.PATH.length", "process.env.PATH"],
  ["fs.statSync(process.execPath).size", "fs.statSync()"],
])(
  "a constant from %s keeps its value under the released rules, and strict rules refuse it",
  (value, name) => {
    const top = `import fs from "node:fs"; const kept = ${value};`;
    expect(serviceOf(top, "kept").write()).toBeGreaterThan(1);
    expect(() => serviceOf(top, "kept", STRICT)).toThrow(`a module uses ${name} while it loads`);
  },
);

test.each([
  ['import http from "node:http"; http.createServer();', "http.createServer()"],
  ["try { setInterval(() => {}, 1) } catch {}", "setInterval()"],
  ["(async () => { await 0; setTimeout(() => {}, 1) })();", "setTimeout()"],
  ["const secret = crypto.randomUUID();", "crypto.randomUUID()"],
  ['import zlib from "node:zlib"; zlib.gzip("", () => {});', "zlib.gzip()"],
  ['import { scrypt } from "node:crypto"; scrypt("", "", 1, () => {});', "crypto.scrypt()"],
  ["Function('[].toString = String')();", "in place of Array.prototype.toString"],
  ["await new Promise(() => {});", "awaits input or a timer"],
  ['crypto.subtle.digest("SHA-256", new Uint8Array()).then(() => {});', "goes on working"],
  ["Function('BigInt.prototype.toJSON = String')();", "cannot change a built-in"],
  ["Function('parseInt = Number')();", "replaces the global parseInt"],
  ['Object.defineProperty(globalThis, "kept", { value: [] });', "defines the global kept"],
  ['import { DestinyError } from "destiny";', "imports DestinyError"],
])("a program with %s cannot run in the realm", (top, cause) => {
  expect(() => serviceOf(top)).toThrow(cause);
});

test("a program may use what Node itself loads only on demand", () => {
  expect(
    serviceOf('import "node:http"; const kept = new Headers({ a: "1" });', 'kept.get("a")').write(),
  ).toBe("1");
});

test("the realm's built-ins are frozen, and those of the process stay as they are", () => {
  expect(serviceOf("", '({})["__proto__"].admin = true').write).toThrow(TypeError);
  expect([Date, Math.random, Array.prototype.sort, setTimeout, process.env]).toEqual(BUILT_INS);
  expect([Object.prototype, Function.prototype, Error.prototype, Buffer].every(Object.isExtensible)).toBe(
    true,
  );
});
