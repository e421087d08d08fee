// A service that collects every object that its code can reach: from the globals, the modules, the arguments of a
// command and the forms of syntax, through members, prototypes and getters, and through the results and errors of calls.
import { createRequire } from "node:module";
import * as destiny from "destiny";

const MODULES = "assert buffer crypto events fs module os path perf_hooks timers url util util/types zlib";
const require = createRequire(import.meta.url);
const loaded = [destiny, import.meta, require("./common.cjs"), ...MODULES.split(" ").map(require)];
/** These would print, or change what the search is to examine. */
const UNCALLED = /^(write|freeze|seal|preventExtensions|setPrototypeOf|__define.*)$/;

/** The result of a function, or what it throws. */
function outcomeOf(run) {
  try {
    const result = run();
    if (result instanceof Promise) result.catch(() => undefined);
    return result;
  } catch (error) {
    return error;
  }
}

function valuesOfSyntax() {
  const functions = [function* () {}, async function* () {}, async () => {}, class {}];
  const sources = [
    "arguments",
    "null.a",
    "absent",
    "1n / 0n",
    "decodeURI('%')",
    "/(?<a>a)/d.exec('a')",
    "((a) => a)``",
  ];
  return [
    ...["", 1, 1n, true, Symbol.iterator, [], /a/].map(Object),
    ...functions,
    ...[...functions, ...sources.map((source) => new Function(`return ${source}`))].map(outcomeOf),
    outcomeOf(() => new Function("(")),
    outcomeOf(() => import("node:path")),
  ];
}

const samples = () => [
  ...[[], [1], ["sha256", "hex"], ["https://a.test/?b=c"], [[1]], [() => 1], [/a/g], [new Uint8Array(32)]],
  ...[[{}, {}], [{ next: () => ({ done: true }) }]],
];

function keysOf(object) {
  const keys = outcomeOf(() => Reflect.ownKeys(object));
  return Array.isArray(keys) ? keys : [];
}

function prototypeOf(object) {
  try {
    return Object.getPrototypeOf(object);
  } catch {
    return null;
  }
}

class Search {
  /** The path to each object, and whether a call has made the object. */
  found = new Map();
  #called = new Set();
  #kinds = new Set();

  run(roots) {
    for (const [at, root] of roots.entries()) this.#add(root, `root ${at}`, false);
    for (const [object, { path, isMade }] of this.found) {
      this.#addParts(object, path, isMade);
      // Calls make new objects without end, so only the first of each kind is used in turn.
      if (isMade && this.#kinds.has(prototypeOf(object))) continue;
      if (isMade) this.#kinds.add(prototypeOf(object));
      for (let owner = object; owner !== null; owner = prototypeOf(owner))
        for (const key of keysOf(owner)) this.#use(object, key, `${path}.${String(key)}`, isMade);
    }
    return this.found;
  }

  #add(value, path, isMade) {
    if (Object(value) === value && !this.found.has(value)) this.found.set(value, { path, isMade });
  }

  #addParts(object, path, isMade) {
    this.#add(prototypeOf(object), `${path}.__proto__`, false);
    for (const key of keysOf(object)) {
      const described = outcomeOf(() => Reflect.getOwnPropertyDescriptor(object, key));
      for (const part of ["value", "get", "set"])
        this.#add(described?.[part], `${path}.${String(key)} (${part})`, isMade);
    }
  }

  #use(object, key, path, isMade) {
    const member = outcomeOf(() => object[key]);
    this.#add(member, path, true);
    // The realm is no sandbox: the process's `Function` would lead to all of the process.
    const isOfRealm =
      typeof member === "function" && Function.prototype.isPrototypeOf.call(Function.prototype, member);
    if (!isOfRealm || object === console || UNCALLED.test(String(key))) return;
    if (this.#called.has(member) && (!isMade || key in Object.prototype)) return;
    this.#called.add(member);
    for (const args of samples())
      for (const run of [() => object[key](...args), () => new member(...args)])
        this.#add(outcomeOf(run), `${path}()`, true);
  }
}

let ended;

export const explorer = destiny.defineService({
  name: "explorer",
  limits: { work: 60_000_000 },
  collections: { notes: destiny.collection().withIndexes({ byText: (note) => note.text }) },
  commands: {
    prepare(state, _, context) {
      state.notes.set("a", { text: "a" });
      ended = context;
    },
    explore(state, argument, context) {
      globalThis.found = new Search().run([
        globalThis,
        ...loaded,
        ...valuesOfSyntax(),
        state,
        argument,
        context,
        ended,
      ]);
    },
  },
});
