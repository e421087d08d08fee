import { runInNewContext } from "node:vm";

/** Globals that are no part of the language's data, and that Node and programs change while they run. */
const UNPROTECTED_GLOBALS = ["globalThis", "console", "WebAssembly"];
/** Node's own classes that a service is likely to use. */
const NODE_GLOBALS = ["Buffer", "TextDecoder", "TextEncoder", "URL", "URLSearchParams"];

/** The prototype that all built-in iterators and generators share. */
export const ITERATOR_PROTOTYPE: object = Object.getPrototypeOf(Object.getPrototypeOf([].keys()));

let globalNames: readonly string[] | undefined;

/** Lists every built-in constructor, prototype and function that properties of a service's values lead to. */
export function listBuiltIns(): ReadonlySet<object> {
  globalNames ??= runInNewContext("Object.getOwnPropertyNames(globalThis)") as string[];
  const names = [...globalNames.filter((name) => !UNPROTECTED_GLOBALS.includes(name)), ...NODE_GLOBALS];
  return reachableFrom([
    ...names.map((name) => Reflect.get(globalThis, name)),
    ...valuesWithUnnamedPrototypes().map(Object.getPrototypeOf),
    ...stackAccessors(),
  ]);
}

/** Each error has the accessors of `stack` as its own member, and all errors share them. */
export function stackAccessors(): unknown[] {
  const { get, set } = Reflect.getOwnPropertyDescriptor(new Error("any"), "stack") ?? {};
  return [get, set];
}

/** The objects among the roots, and those that their members, accessors and prototypes lead to. */
export function reachableFrom(roots: readonly unknown[]): ReadonlySet<object> {
  const found = new Set<object>();
  const add = (value: unknown): void => {
    if (Object(value) === value && value !== globalThis) found.add(value as object);
  };
  for (const root of roots) add(root);
  // The loop also visits the objects that it adds.
  for (const object of found) {
    add(Object.getPrototypeOf(object));
    for (const key of Reflect.ownKeys(object)) {
      const { value, get, set } = Reflect.getOwnPropertyDescriptor(object, key) ?? {};
      for (const member of [value, get, set]) add(member);
    }
  }
  return found;
}

/** Values whose prototypes no global leads to. */
function valuesWithUnnamedPrototypes(): object[] {
  const iterator = [].keys();
  const { drop } = iterator as { drop?: (count: number) => object };
  return [
    ...[iterator, new Map().keys(), new Set().keys(), ""[Symbol.iterator](), "".matchAll(/./g)],
    ...[function* () {}, async () => {}, async function* () {}],
    ...(drop === undefined ? [] : [drop.call(iterator, 0)]),
  ];
}
