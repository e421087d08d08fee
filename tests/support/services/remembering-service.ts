import type { Random } from "@destiny/core/kernel/random";

/** Where a module keeps a value: the declaration, and the expression for that place. */
const PLACES: readonly ((name: string) => [string, string])[] = [
  (name) => [`let ${name};`, name],
  (name) => [`class ${name} { static value; }`, `${name}.value`],
  (name) => ["", `globalThis.${name}`],
  (name) => ["", `globalThis[Symbol.for("${name}")]`],
  (name) => ["", `library.${name}`],
];

/** Expressions whose value or work depends on what a place has kept. */
const USES: readonly ((place: string) => string)[] = [
  (place) => `(${place} = (${place} ?? 0) + 1)`,
  (place) => `((${place} ??= {})[key] ??= read(state, key))`,
  (place) => `(${place} ??= Date.now())`,
  (place) => `(${place} ??= Math.random(), Math.random())`,
  (place) => `(Promise.resolve().then(() => (${place} = (${place} ?? 0) + 1)), ${place} ?? 0)`,
  (place) => `(${place} = ((${place} ?? library.seed) * 16_807) % 2_147_483_647)`,
];

const FORMS = [
  {
    state:
      "collections: { notes: collection().withIndexes({ byLength: (values) => (library.turn++, values.length) }) }",
    read: "JSON.stringify(state.notes.get(key) ?? null).length",
    write: "state.notes.set(key, values)",
  },
  {
    state: "initial: () => ({})",
    read: "JSON.stringify(state[key] ?? null).length",
    write: "state[key] = values",
  },
] as const;

/** The number of commands `write0`, `write1`, … and of queries `read0`, `read1`, … */
export const FUNCTION_COUNT: number = USES.length;

/** The files of a service whose modules have caches, counters, lazy clocks and random numbers. */
export function rememberingService(random: Random, hasCollections: boolean): Record<string, string> {
  const form = FORMS[hasCollections ? 0 : 1];
  const first = random.below(PLACES.length);
  const places = USES.map((_, at) => PLACES[(first + at) % PLACES.length]?.(`kept${at}`) ?? ["", ""]);
  const uses = USES.map((use, at) => use(places[at]?.[1] ?? ""));
  const lists = uses.map((use) => `[${use}, ${uses[random.below(uses.length)]}]`);
  return {
    "library.cjs": "module.exports = { turn: 0, seed: Math.ceil(Math.random() * 1e6) };",
    "service.mjs": `import { collection, defineService } from "destiny";
      import library from "./library.cjs";
      ${places.map(([declaration]) => declaration).join("\n")}
      const read = (state, key) => ${form.read};
      const write = (state, key, values) => (${form.write}, [values, library.turn]);
      export default defineService({
        name: "remembering",
        ${form.state},
        commands: { ${lists.map((list, at) => `write${at}: (state, key) => write(state, key, ${list})`)} },
        queries: { ${lists.map((list, at) => `read${at}: (state, key) => ${list}`)} },
      });`,
  };
}

/** What a program outside the realm does: code at the top level, members of the definition, or the last line. */
const EFFECTS: readonly { top?: string; members?: string; end?: string }[] = [
  { top: 'import http from "node:http"; http.createServer().listen(0, "127.0.0.1").unref();' },
  {
    top: "setInterval(() => cache.clear(), 700).unref();",
    end: 'await import("node:os"); await serve(service);',
  },
  { top: "BigInt.prototype.toJSON = function () { return String(this); };" },
  {},
  { members: "", end: "await serve(service.create());" },
];

/** A service outside the realm whose cache saves more work than an identity has in one round. No result depends on the cache.
 * It names its rules, so that it also runs at feature level 9. */
export function cachingService(variant: number): Record<string, string> {
  const {
    top = "",
    members = 'allow: ["files"],',
    end = "export default service;",
  } = EFFECTS[(variant - 1) % EFFECTS.length] ?? {};
  return {
    "service.mjs": `import { collection, defineService, serve } from "destiny";
      const cache = new Map();
      ${top}
      function price({ tariffs }, zone) {
        if (!cache.has(zone)) cache.set(zone, [...tariffs.entries()].length + zone);
        return cache.get(zone);
      }
      const service = defineService({
        name: "caching", rules: "0.7", ${members}
        collections: { tariffs: collection(), orders: collection() },
        initial({ tariffs }) {
          for (let item = 0; item < 100; item++) tariffs.set(String(item), "t".repeat(10_000));
        },
        commands: { order: (state, zone) => void state.orders.set(String(state.orders.size), price(state, zone)) },
        queries: { price },
      });
      ${end}`,
  };
}
