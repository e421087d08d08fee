import vm from "node:vm";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { expect, onTestFinished, test, vi } from "vitest";
import type { EpochTerms } from "../program/epoch-terms.ts";
import type { RealmVersion } from "../realm/realm-program.ts";
import { RealmService } from "../realm/realm-service.ts";
import { lineInRealm, loadInRealm, placeInRealm } from "./placement.ts";

const LIBRARY = "/app/node_modules/library/index.js";
const VERSION = { name: "s", version: "1" } as never;
const EPOCH = { parameters: { featureLevel: NEWEST_FEATURE_LEVEL } } as EpochTerms;

/** `library` is a package in CommonJS. */
function programWith({ members = "version: 1", top = "", library = "" }) {
  const content = `import { defineService } from "destiny"; ${library && 'import "library";'} ${top}
    export default defineService({ name: "s", ${members}, initial: () => ({}), commands: {} });`;
  const own = { path: "/app/service.mjs", content, exports: null, imports: { "import library": LIBRARY } };
  const modules = library ? [own, { path: LIBRARY, content: library, exports: [], imports: {} }] : [own];
  return () => modules;
}

function load(parts: Parameters<typeof programWith>[0]): RealmVersion {
  const source = programWith(parts);
  return placeInRealm(source, loadInRealm(source, EPOCH)!) as RealmVersion;
}

test.each([
  [{}, 1],
  [{ members: 'allow: ["environment"]', top: "process.env.FEE;" }, 1],
  [{ library: "exports.a = 1;" }, 2],
])("a program with %j builds %i realms, all with listed built-ins", (parts, count) => {
  const made = vi.spyOn(vm, "createContext");
  onTestFinished(() => made.mockRestore());
  new RealmService(load(parts));
  expect(made.mock.results.map(({ value }) => "WebAssembly" in value)).toEqual(Array(count).fill(false));
});

test.each([
  [{ library: "Array.prototype.last = () => 1;" }, /cannot change a built-in/],
  [{ library: "URL.prototype.short = () => 1;" }, /cannot change a built-in/],
  [{ library: "[].map = () => 1;" }, /in place of Array.prototype.map/],
  [{ library: "Map = class extends Map {};" }, /replaces the global Map/],
  [{ top: "Array.prototype.last = () => 1;" }, /last.*service.mjs:1/],
  [{ top: 'Object.defineProperty(globalThis, "kept", { value: 1 });' }, /the global kept for good/],
])("a program with %j is refused", (parts, why) => {
  expect(placeInRealm(programWith(parts), VERSION)).toMatch(why);
});

test("a trial of a program leaves the environment as it was", () => {
  vi.stubEnv("FEE", "20");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(lineInRealm(programWith({ library: 'process.env.FEE = "7";' }))).toHaveLength(1);
  expect(process.env["FEE"]).toBe("20");
});

test("a package that reads RegExp.$1 while it loads finds its match, with and without counting", () => {
  const library = '/(a)/.test("a"); if (RegExp.$1 !== "a") throw new Error("no match");';
  expect(() => new RealmService(load({ library }))).not.toThrow();
});

test.each(["0.4", "0.6", undefined])("a version runs whose predecessor names the rules %s", (rules) => {
  const previous = `defineService({ name: "s", rules: ${JSON.stringify(rules)}, initial: () => ({}), commands: {} })`;
  const members = `rules: "0.7", version: 2, previous: ${previous}`;
  expect(lineInRealm(programWith({ members }))?.map((each) => each.rules)).toEqual([rules, "0.7"]);
  expect(new RealmService(load({ members })).id.version).toBe("2");
});
