import vm from "node:vm";
import { expect, onTestFinished, test, vi } from "vitest";
import type { EpochTerms } from "../program/epoch-terms.ts";
import { NEW_VERSION, type Placed } from "./current/hosting.ts";
import { hostingOf, loadInRealm } from "./placement.ts";

const LIBRARY = "/app/node_modules/library/index.js";
const CURRENT = { name: "s", version: "1", rules: "0.7" } as never;

/** `library` is a package in CommonJS. */
function programWith({ members = 'rules: "0.7"', top = "", library = "" }) {
  const content = `import { defineService } from "destiny"; ${library && 'import "library";'} ${top}
    export default defineService({ name: "s", ${members}, initial: () => ({}), commands: {} });`;
  const own = { path: "/app/service.mjs", content, exports: null, imports: { "import library": LIBRARY } };
  const modules = library ? [own, { path: LIBRARY, content: library, exports: [], imports: {} }] : [own];
  return () => modules;
}

async function load(parts: Parameters<typeof programWith>[0], parameters = NEW_VERSION) {
  const source = programWith(parts);
  const version = await loadInRealm(source, { parameters } as EpochTerms);
  return (version && hostingOf(version).place(source, version, NEW_VERSION)) as Placed;
}

test.each([
  [{}, 1],
  [{ members: 'rules: "0.7", allow: ["environment"]', top: "process.env.FEE;" }, 1],
  [{ library: "exports.a = 1;" }, 2],
])('a program of "0.7" with %j builds %i realms, all with listed built-ins', async (parts, count) => {
  const made = vi.spyOn(vm, "createContext");
  onTestFinished(() => made.mockRestore());
  const placed = await load(parts);
  expect(new placed.Service(placed).hasDeclaredQueries).toBe(true);
  expect(made.mock.results.map(({ value }) => "WebAssembly" in value)).toEqual(Array(count).fill(false));
});

test.each([
  [{ library: "Array.prototype.last = () => 1;" }, /cannot change a built-in/],
  [{ library: "URL.prototype.short = () => 1;" }, /cannot change a built-in/],
  [{ library: "[].map = () => 1;" }, /in place of Array.prototype.map/],
  [{ library: "Map = class extends Map {};" }, /replaces the global Map/],
  [{ top: "Array.prototype.last = () => 1;" }, /last.*service.mjs:1/],
  [{ top: 'Object.defineProperty(globalThis, "kept", { value: 1 });' }, /the global kept for good/],
])('a program of "0.7" with %j is refused', (parts, why) => {
  expect(hostingOf(CURRENT).place(programWith(parts), CURRENT, NEW_VERSION)).toMatch(why);
});

test("a version runs in the realm of its rules, whichever realm is tried first", async () => {
  vi.stubEnv("FEE", "20");
  onTestFinished(() => void vi.unstubAllEnvs());
  const computed = await load({ members: "rules: String(7 / 10)" });
  const earlier = await load({ members: "version: 1", library: 'process.env.FEE ??= "0.7";' });
  expect([computed, earlier].map(({ program }) => "WebAssembly" in program.realm.global)).toEqual([
    false,
    true,
  ]);
  expect(process.env["FEE"]).toBe("20");
});

test('a program of "0.7" loads at level 7 although the realm of earlier rules would refuse it', async () => {
  const library = 'if (typeof WebAssembly === "object") Array.prototype.last = () => 1;';
  expect(await load({ library }, { featureLevel: 7 })).toMatchObject({ place: 0 });
});

test.each([
  ["0.7", { featureLevel: 6 }],
  ["0.7", { ...NEW_VERSION, serviceLevel: 5 }],
  ["0.7", { ...NEW_VERSION, realmLevel: 6 }],
  ["1", { featureLevel: 7 }],
  ["1", NEW_VERSION],
])(
  "version %s of a released program, with %j, never loads with listed built-ins",
  async (version, parameters) => {
    const made = vi.spyOn(vm, "createContext");
    onTestFinished(() => made.mockRestore());
    await load({ members: `version: "${version}"` }, parameters);
    expect(new Set(made.mock.results.map(({ value }) => "WebAssembly" in value))).toEqual(new Set([true]));
  },
);
