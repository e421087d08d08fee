import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { expect, test } from "vitest";
import { withoutInsertions } from "../instrumentation/insertions.ts";
import { instrument } from "../instrumentation/instrument.ts";
import { placeInRealm } from "../placement/placement.ts";
import { RealmService } from "./realm-service.ts";

/** Expressions over the stored objects `table` and `cars`, which are true for every `key`. */
const COMPUTED = [
  ...["table[key] === undefined", "table?.[key.toString()] === undefined", "!(key.toString() in table)"],
  ...[
    "Reflect.get(table, key) === undefined",
    "(table[key.toString()] ??= true)",
    "library.get(table, key) === undefined",
  ],
  ...["table.valueOf()[key] === undefined", "(table.constructor, table[key] === undefined)"],
  ...["('valueOf' in table, !(key in table))", "(cars.isPrototypeOf, cars[key] === undefined)"],
  ...["(table.isPrototypeOf = table[key] === undefined)", "(delete table?.valueOf, !table[key])"],
  ...[
    "([{ a: table.isPrototypeOf = 1 }] = [{}], !table[key])",
    "([...table.isPrototypeOf] = [], !table[key])",
  ],
  ...["{ for (table.isPrototypeOf of [1]) return !table[key]; }", "(table.valueOf ??= true)"],
  "{ const { [key.toString()]: found = true } = table; return found; }",
];
const SPELLED = [
  ...["table.constructor === Object", "table?.constructor.name === 'Object'", "'valueOf' in table"],
  ...[
    "!table.hasOwnProperty(key)",
    "table['toString']() === table[`toString`]()",
    "(table[table.toString()] ??= true)",
  ],
  ...[
    "new table.constructor() instanceof Object",
    "new (0, table).constructor(1) == 1",
    "library.type(table) === Object",
  ],
  ...[
    "state?.table.valueOf().valueOf() === table",
    "(state /* ?. */) // ?.\n ?.['table'].constructor === Object",
  ],
  ...[
    "state.valueOf()?.table.valueOf()?.valueOf().constructor === Object",
    "'valueOf' in state?.table.valueOf()",
  ],
  ...[
    "isDeepStrictEqual({}, table) && isDeepStrictEqual(table, {})",
    "table /* any */ . /* text */ constructor === Object",
  ],
];
const UNCHANGED = [
  ...[
    "state.none?.a.toString().b === undefined",
    "(0)?.toFixed().toString() === '0'",
    "key.trim?.().toString() === key",
  ],
  ...["{ try { state?.none.toString(); } catch { return true; } }", "{ return'a'.toString() === 'a'; }"],
  ...[
    "{ const one = true\n one.toString()\n return one }",
    "({ text() { return super.toString(); } }).text() > ''",
  ],
  "!Object.getOwnPropertyNames(globalThis).some((name) => /Members|marks/.test(name))",
];

function serviceOf(uses: readonly string[]): (use: number, key: string) => unknown {
  const content = `import { defineService } from "destiny"; import library from "library";
    import { isDeepStrictEqual } from "node:util";
    const uses = [${uses.map((use) => `(state, table, cars, key) => ${use}`).join(",\n")}];
    const initial = () => ({ table: {}, cars: { isPrototypeOf: 1 } });
    export default defineService({ name: "s", initial, commands: {
      reset: (state) => Object.assign(state, initial()),
      run: (state, [at, key]) => uses[at](state, state.table, state.cars, key) } });`;
  const library = "exports.get = (all, key) => all[key]; exports.type = (value) => value.constructor;";
  const path = "/app/node_modules/library/index.js";
  const modules = [
    { path: "/app/service.mjs", content, exports: null, imports: { "import library": path } },
    { path, content: library, exports: [], imports: {} },
  ];
  const version = { name: "s", version: "1" } as never;
  const placed = placeInRealm(() => modules, version);
  if (typeof placed !== "object") throw new Error(placed);
  const service = new RealmService(placed);
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  return (...given) => {
    service.apply(encodeJson(["reset"]));
    return decodeJson(service.apply(encodeJson(["run", given])));
  };
}

test("only code that spells a member's name inherits it", () => {
  const uses = [...COMPUTED, ...SPELLED, ...UNCHANGED];
  const run = serviceOf(uses);
  for (const key of ["constructor", "toString", "hasOwnProperty", "valueOf"])
    for (const [at, use] of uses.entries()) expect(run(at, key), `${use} with ${key}`).toBe(true);
});

test("marks do not show in the texts of errors", () => {
  expect(() => serviceOf(["cars.isPrototypeOf()"])(0, "")).toThrow(/^cars.isPrototypeOf is not a function/);
});

test("marks keep the lines of a script", () => {
  expect(
    instrument("a\n?.b\n.toString();", { markedMembers: true }).split("\n").map(withoutInsertions),
  ).toEqual(["a", "?.b", ".toString();"]);
});
