import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { expect, onTestFinished, test } from "vitest";
import { RealmProgram } from "./realm-program.ts";
import { RealmService } from "./realm-service.ts";

const LIBRARY = "/app/node_modules/library/index.js";
const BUILT_INS = [Date, Math.random, Array.prototype.sort, setTimeout, process.env];

/** A service whose command `write` and query `read` both evaluate `result`. */
function serviceOf(top: string, result = "0", library = "", allowsEnvironment = false) {
  const content = `import { defineService, serve } from "destiny"; import library from "library"; ${top}
    const run = (state) => ${result};
    const service = defineService({ name: "s", initial: () => ({}), commands: { write: run }, ...globalThis.members, queries: { read: run } });
    ${top.includes("serves") ? "await serve(service)" : "export default service"}`;
  const program = new RealmProgram([
    { path: "/app/service.mjs", content, exports: null, imports: { "import library": LIBRARY } },
    { path: LIBRARY, content: library, exports: [], imports: { "require other": "/app/other.cjs" } },
    { path: "/app/other.cjs", content: "module.exports = module.parent?.filename", exports: [], imports: {} },
  ]);
  const rules = { allowsEnvironment, isCounted: true };
  const line = program.lineUnder({ allowsEnvironment });
  if (typeof line === "string") throw new Error(line);
  const service = new RealmService({ program, place: 0, rules });
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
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
])("%s counts only the ordered calls since the checkpoint", (_, top, result) => {
  const { write, read, checkpoint } = serviceOf(top, result);
  expect([write(), read(false), read(false), write()]).toEqual([1, 1, 1, 2]);
  checkpoint();
  expect([read(false), write(), read(true)]).toEqual([1, 1, 2]);
});

test("a table that initial fills is not part of the modules", () => {
  const top = "const rates = {}; globalThis.members = { initial: () => (rates.tax = 19, {}) };";
  expect(serviceOf(top, "rates.tax").write()).toBeNull();
});

test.each([
  ['util.isDeepStrictEqual(new TextEncoder().encode("a"), Uint8Array.of(97))', true],
  ["(all.add(), [all.count, all.hidden])", [0, 1]],
])("%s gives what it gives outside the realm", (result, expected) => {
  const library =
    'exports.count = 0; exports.add = () => exports.count++; Object.defineProperty(exports, "hidden", { value: 1 })';
  const top = 'import util from "node:util"; import * as all from "library";';
  expect(serviceOf(top, result, library).write()).toEqual(expected);
});

test("each evaluation finds a variable that a module deletes", () => {
  process.env["FEE_KEY"] = "configured";
  onTestFinished(() => void Reflect.deleteProperty(process.env, "FEE_KEY"));
  const { write } = serviceOf(
    "const key = process.env.FEE_KEY; delete process.env.FEE_KEY;",
    "key",
    "",
    true,
  );
  expect([write(), process.env["FEE_KEY"]]).toEqual(["configured", "configured"]);
});

test("a command does not find what a read has matched", () => {
  const { write, read } = serviceOf("", '[RegExp.$1, /(a)/.test("a"), RegExp.$1]');
  const first = write();
  read(false);
  expect(write()).toEqual(first);
});

test("a required module has a parent, and the symbols of `using` exist", () => {
  const library = 'exports.other = require("other")';
  expect(serviceOf("", "[library.other, typeof Symbol.dispose]", library).write()).toEqual([
    "/service/1/module.js",
    "symbol",
  ]);
});

test("restore gets bytes of the realm", () => {
  const top = "globalThis.members = { snapshot: () => Uint8Array.of(1), restore: (bytes) => bytes };";
  expect(serviceOf(top, "state.constructor === Uint8Array").write()).toBe(true);
});

test("a package finds the same clock, random values and variables each time that it loads", () => {
  const library = `module.exports = [Math.random(), crypto.randomUUID(), require("crypto").randomBytes(4).join(),
    +new Date(), performance.now(), process.env.PATH ?? null]`;
  const [one, other] = [1, 2].map(() => serviceOf("", "library", library).write());
  expect(one).toEqual(other);
  expect((one as unknown[]).slice(3)).toEqual([1, 0, null]);
});

test.each([
  ["Date.now()", "the clock"],
  ["+new Date()", "the clock"],
  ["process.env.PATH.length", "process.env.PATH"],
])("a constant from %s is refused", (value, name) => {
  const top = `const kept = ${value};`;
  expect(() => serviceOf(top, "kept")).toThrow(`a module uses ${name} while it loads`);
});

test.each([
  ['import http from "node:http"; http.createServer();', "http.createServer cannot"],
  ["try { setInterval(() => {}, 1) } catch {}", "setInterval()"],
  ["(async () => { await 0; setTimeout(() => {}, 1) })();", "setTimeout()"],
  ["const secret = crypto.randomUUID();", "crypto.randomUUID()"],
  ['import zlib from "node:zlib"; zlib.gzip("", () => {});', "zlib.gzip cannot"],
  ['import { scrypt } from "node:crypto"; scrypt("", "", 1, () => {});', "crypto.scrypt cannot"],
  ["Function('[].toString = String')();", "in place of Array.prototype.toString"],
  ["await new Promise(() => {});", "awaits input or a timer"],
  ["new Promise(() => {}).then(() => {});", "goes on working"],
  ["Function('BigInt.prototype.toJSON = String')();", "cannot change a built-in"],
  ["Function('parseInt = Number')();", "replaces the global parseInt"],
  ['Object.defineProperty(globalThis, "kept", { value: [] });', "defines the global kept"],
  ['import { DestinyError } from "destiny";', "imports DestinyError"],
])("a program with %s cannot run in the realm", (top, cause) => {
  expect(() => serviceOf(top)).toThrow(cause);
});

test("the realm's built-ins are frozen, and those of the process stay as they are", () => {
  expect(serviceOf("", '({})["__proto__"].admin = true').write).toThrow(TypeError);
  expect([Date, Math.random, Array.prototype.sort, setTimeout, process.env]).toEqual(BUILT_INS);
  expect([Object.prototype, Function.prototype, Error.prototype, Buffer].every(Object.isExtensible)).toBe(
    true,
  );
});

/** Calls the commands of a service in CommonJS without "use strict". Its linked package is outside `node_modules`. */
function commonJsCallerOf(top = "") {
  const linked = "/app/packages/library/index.js";
  const content = `const { defineService, collection } = require("destiny"); let kept; ${top}
    module.exports = defineService({ name: "s", collections: { items: collection() },
      commands: {
        store({ items }) { items.set("a", { count: 1, inner: {} }); },
        keep({ items }) { return kept = items.get("a"); },
        assign() { kept.count += 1; },
        add() { kept.inner.more = 1; },
        remove() { delete kept.count; },
        isStrict: () => (function () { return !this; })(),
        isPackageStrict: require("library"),
      } });`;
  const library = "module.exports = () => (function () { return !this; })()";
  const program = new RealmProgram([
    { path: "/app/service.cjs", content, exports: [], imports: { "require library": linked } },
    { path: linked, content: library, exports: [], imports: {} },
  ]);
  const service = new RealmService({
    program,
    place: 0,
    rules: { allowsEnvironment: false, isCounted: true },
  });
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  return (name: string) => decodeJson(service.apply(encodeJson([name]), { check() {} } as Invocation));
}

test("the program's own CommonJS is strict, and so cannot change a kept value", () => {
  const call = commonJsCallerOf();
  call("store");
  for (const change of ["assign", "add", "remove"]) {
    expect(call("keep")).toEqual({ count: 1, inner: {} });
    expect(() => call(change)).toThrow(/read only|not extensible|Cannot delete/);
  }
  expect([call("isStrict"), call("isPackageStrict")]).toEqual([true, false]);
});

test("a file of the program that is not valid in strict mode is refused", () => {
  expect(() => commonJsCallerOf("with ({}) {}")).toThrow("/app/service.cjs is not valid in strict mode");
});
