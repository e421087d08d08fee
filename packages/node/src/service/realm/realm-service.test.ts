import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeJson, encodeJson } from "@destiny/core/service/canonical-json";
import type { Invocation } from "@destiny/core/service/invocation";
import { expect, test } from "vitest";
import { LENIENT, type LoadingRules, RealmProgram } from "./realm-program.ts";
import { RealmService } from "./realm-service.ts";

const STRICT: LoadingRules = { isStrict: true, allowsEnvironment: false };
const LIBRARY = "/app/node_modules/library/index.js";
const BUILT_INS = [Date, Math.random, Array.prototype.sort, setTimeout, process.env];

/** A service whose command `write` and query `read` both evaluate `result`. */
function serviceOf(top: string, result = "0", rules = LENIENT, library = "") {
  const content = `import { defineService, serve } from "destiny"; import library from "library"; ${top}
    const run = () => ${result};
    const service = defineService({ name: "s", initial: () => ({}), commands: { write: run }, queries: { read: run } });
    ${top.includes("serves") ? "await serve(service)" : "export default service"}`;
  const program = new RealmProgram([
    { path: "/app/service.mjs", content, exports: null, imports: { "import library": LIBRARY } },
    { path: LIBRARY, content: library, exports: [], imports: {} },
  ]);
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
  expect([write(), read(false), read(false), read(true), write()]).toEqual([1, 1, 2, 2, 3]);
  checkpoint();
  expect([read(false), write()]).toEqual([1, 1]);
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
