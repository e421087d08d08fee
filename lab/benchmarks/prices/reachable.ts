// Finds the functions and getters of Destiny that a service can reach, by a walk inside the realm of a checkout.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { chooserOf, type Family } from "./case.ts";
import { withValues } from "./operands.ts";
import type { WatchedChild } from "./watched-child.ts";

/** A value with which the walk begins, and the lists of arguments that it tries on each function. */
export interface Root {
  readonly family: Family;
  readonly source: string;
  readonly forms: readonly string[];
}

/** A function or getter. */
export interface Member {
  readonly root: Root;
  /** Its path without arguments, such as `destiny.sealed().require`. */
  readonly name: string;
  /** Expressions for objects that have it, each of which `access` continues. */
  readonly owners: readonly string[];
  readonly access: string;
  /** The lists of arguments with which a function has returned. Null for a getter. */
  readonly fitting: readonly string[] | null;
}

/** How often the walk draws the values of a list of arguments. */
const DRAWS = 3;
const SIZE = 8;
/** A function that ignores its arguments returns for every list. */
const WALKED_RESULTS_MAX = 5;

/**
 * The setup of the walk. A place is a value's name, its source, and a function that gets the value anew in each call.
 * Functions with the same name and source text are one member for each export. Each call of `visit` tries one function.
 */
const WALK = String.raw`
  const members = new Map(), queue = [];
  const sourceOf = (value) => Function.prototype.toString.call(value);
  const isBuiltIn = (type) => type === Object.getPrototypeOf(Object.getPrototypeOf([].values())) ||
    globalThis[type.constructor?.name]?.prototype === type;
  const accessOf = (key) => typeof key === "symbol"
    ? "[" + (Symbol.keyFor(key) ? "Symbol.for(" + JSON.stringify(key.description) + ")" : key.description) + "]"
    : /^[a-z_]\w*$/i.test(key) ? "." + key : "[" + JSON.stringify(key) + "]";
  const ownSources = new Map();
  function isOwn(value) {
    const text = sourceOf(value);
    if (!ownSources.has(text)) ownSources.set(text, !/^class\b|\[native code\]/.test(text) && !operands.includes(text));
    return ownSources.get(text);
  }
  function keysOf(owner) {
    try { return Reflect.ownKeys(owner); }
    catch { return [...words, Symbol.iterator].filter((key) => Object.hasOwn(owner, key)); }
  }
  function note(owner, access, bind, text, isGetter) {
    const id = [(owner.name + access).split(/[.(]/, 2), access, text].join();
    if (!members.has(id)) {
      members.set(id, { name: owner.name + access, owners: [], access, fitting: isGetter ? null : [] });
      if (!isGetter) queue.push({ member: members.get(id), bind });
    }
    const { owners } = members.get(id);
    if (owners.length < 8 && !owners.includes(owner.source)) owners.push(owner.source);
  }
  function walk(place, value, seen) {
    if (Object(value) !== value || seen.has(value) || ArrayBuffer.isView(value)) return;
    seen.add(value);
    if (place.name === "destiny.default") return;
    if (typeof value === "function" && !isOwn(value) && !/^destiny\.\w+$/.test(place.name)) return;
    const into = (access, member, get) => walk(
      { name: place.name + access, source: place.source + access, get: (...all) => get(place.get(...all)) }, member, seen);
    if (value instanceof Map)
      for (const [key, each] of value) into(".get(" + JSON.stringify(key) + ")", each, (map) => map.get(key));
    for (let owner = value; owner !== null && !isBuiltIn(owner); owner = Object.getPrototypeOf(owner))
      for (const key of keysOf(owner)) {
        if (key === "constructor" || (typeof owner === "function" && key === "prototype")) continue;
        const { get } = Object.getOwnPropertyDescriptor(owner, key);
        let member;
        try { member = value[key]; } catch {}
        if (typeof member === "function" && (isOwn(member) || place.name === "destiny"))
          note(place, accessOf(key), (...all) => ((self) => (...args) => self[key](...args))(place.get(...all)), sourceOf(member));
        else if (get !== undefined && place.name !== "destiny") note(place, accessOf(key), null, "", true);
        into(accessOf(key), member, (each) => each[key]);
      }
  }
  function visit({ member, bind }, given) {
    const seen = new Set(), call = bind(...given);
    for (const [form, source, make] of tries) {
      if (member.fitting.includes(form)) continue;
      const args = make(...given);
      let result;
      try { result = call(...args); } catch { continue; }
      for (const each of args) seen.add(each);
      if (member.fitting.push(form) > ${WALKED_RESULTS_MAX}) continue;
      const get = (...all) => bind(...all)(...make(...all));
      const place = { name: member.name + "()", source: member.owners[0] + member.access + "(" + source + ")", get };
      if (typeof result === "function" && isOwn(result))
        note(place, "", get, sourceOf(result));
      walk(place, result, seen);
    }
  }
  let sent = 0;`;

const STEP = `
  if (members.size === 0) walk(root, root.get(state, context), new Set());
  else if (queue.length > 0) visit(queue.shift(), [state, context]);
  else return sent < members.size ? [[...members.values()][sent++]] : null;
  return [];`;

function setupOf({ source, forms, family }: Root, words: readonly string[]): string {
  const tries = forms.flatMap((form) =>
    Array.from({ length: form.includes("$") ? DRAWS : 1 }, (_, at) => {
      const args = withValues(form, chooserOf(form, at));
      return `[${JSON.stringify(form)}, ${JSON.stringify(args)}, (state, context, i = 0) => [${args}]]`;
    }),
  );
  // A collection refuses to list its members, so the walk asks it for each word of Destiny's code.
  return `const words = ${JSON.stringify(family === "collection" ? words : [])};
    const root = { name: ${JSON.stringify(source)}, source: ${JSON.stringify(source)}, get: (state, context) => ${source} };
    const tries = [${tries.join(",\n")}], operands = tries.map(([, args]) => args).join();
    ${WALK}`;
}

/** The members that the roots lead to: through properties, and through the results of functions. */
export async function reachableIn(
  checkout: string,
  child: WatchedChild,
  roots: readonly Root[],
): Promise<Member[]> {
  const script = readFileSync(join(checkout, "packages/runtime/dist/realm/inside.cjs"), "utf8");
  const words = [...new Set(script.match(/\b[a-z]\w*(?=[:(,])/g))];
  child.use(
    "collection",
    roots.map((root) => ({ setup: setupOf(root, words), body: STEP, isRepeated: false, isUnlimited: true })),
  );
  const members: Member[] = [];
  for (const [at, root] of roots.entries()) {
    const results = await child.ask("results", at, SIZE);
    if (!Array.isArray(results)) throw new Error(`the walk through ${root.source} ${results.end}`);
    members.push(...(results.flat() as Member[]).map((each) => ({ ...each, root })));
  }
  return members;
}
