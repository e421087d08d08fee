import { freezeClass } from "@destiny/core/service/values/freeze-class";
import { isInService } from "../../program/command-scope.ts";
import { restoreFastAccess, shadowableAccessor } from "../built-ins/freeze-built-ins.ts";
import { ITERATOR_PROTOTYPE } from "../built-ins/list-built-ins.ts";
import {
  ITERATOR_FUNCTIONS,
  ITERATOR_METHODS,
  MAP_FUNCTIONS,
  MAP_METHODS,
  OBJECT_FUNCTIONS,
  SET_METHODS,
} from "./newer-members.ts";
import { sortPortably } from "./portable-sort.ts";
import { convertAsUnicode14 } from "./portable-text.ts";

type AnyFunction = (this: unknown, ...args: unknown[]) => unknown;
type Substitute = (original: AnyFunction, self: unknown, args: unknown[]) => unknown;
type IsActive = () => boolean;
type Undo = () => void;

const absent = (...names: string[]): object => Object.fromEntries(names.map((name) => [name, undefined]));

/** The members that only some supported versions of Node have, and what a service finds in their place. */
const NEWER_MEMBERS: readonly (readonly [owner: object, members: object])[] = [
  [Object, OBJECT_FUNCTIONS],
  [Map, MAP_FUNCTIONS],
  [Map.prototype, MAP_METHODS],
  [WeakMap.prototype, MAP_METHODS],
  [Set.prototype, SET_METHODS],
  [ITERATOR_PROTOTYPE, ITERATOR_METHODS],
  [globalThis, { Iterator: ITERATOR_FUNCTIONS }],
  [globalThis, absent("Float16Array", "Temporal", "URLPattern")],
  [globalThis, absent("DisposableStack", "AsyncDisposableStack", "SuppressedError")],
  [Array, absent("fromAsync")],
  [ArrayBuffer.prototype, absent("transfer", "transferToFixedLength", "detached")],
  [DataView.prototype, absent("getFloat16", "setFloat16")],
  [Error, absent("isError")],
  [JSON, absent("rawJSON", "isRawJSON")],
  [Math, absent("f16round", "sumPrecise")],
  [Promise, absent("try", "withResolvers")],
  [RegExp, absent("escape")],
  // In a realm's script, the plain name means the process's class.
  [globalThis.Uint8Array, absent("fromBase64", "fromHex")],
  [globalThis.Uint8Array.prototype, absent("toBase64", "toHex", "setFromBase64", "setFromHex")],
];
for (const [, members] of NEWER_MEMBERS) freezeClass(members);

const convertText: Substitute = (original, self, args) =>
  convertAsUnicode14(String.prototype.concat.call(self), (text) => original.apply(text, args) as string);

const sort: Substitute = (original, self, [compare]) => {
  if (typeof compare !== "function") return original.call(self, compare);
  const list = self as unknown[];
  const { length } = list;
  // `filter` leaves out the holes, which go to the end.
  const items = Array.prototype.filter.call(list, () => true);
  for (const [at, item] of sortPortably(items, compare as never).entries()) list[at] = item;
  for (let at = items.length; at < length; at += 1) delete list[at];
  return list;
};

const toSorted: Substitute = (original, self, [compare]) =>
  typeof compare === "function"
    ? sortPortably(Array.from(self as unknown[]), compare as never)
    : original.call(self, compare);

/**
 * Node 22 has added a third argument for the reviver, and the line to the message, which a service may
 * return.
 */
const parseJson: Substitute = (original, self, [text, reviver]) => {
  let value: unknown;
  try {
    value = original.call(self, text);
  } catch (error) {
    throw error instanceof SyntaxError ? new SyntaxError("the text is not valid JSON") : error;
  }
  if (typeof reviver !== "function") return value;
  return original.call(self, text, function (this: unknown, key: string, member: unknown) {
    return reviver.call(this, key, member);
  });
};

/** The functions that all supported versions of Node have, but with different results. */
const DIFFERING_FUNCTIONS: readonly (readonly [owner: object, name: string, substitute: Substitute])[] = [
  [String.prototype, "toLowerCase", convertText],
  [String.prototype, "toUpperCase", convertText],
  [String.prototype, "normalize", convertText],
  [Array.prototype, "sort", sort],
  [Array.prototype, "toSorted", toSorted],
  [JSON, "parse", parseJson],
];

/**
 * Makes the built-ins behave alike on all supported versions of Node while a service runs
 * (docs/adr/node-versions.md). Other code sees no change. Returns the function that undoes the installation.
 * `isActive` may include more code.
 */
export function installPortableBuiltIns(isActive: IsActive = isInService): Undo {
  // A frozen owner has got its members from `installPortableMethods`.
  const restorers = replaceIn(Object.isExtensible, isActive);
  return () => {
    for (const restore of restorers) restore();
    restoreFastAccess(Math);
  };
}

/** The part of {@link installPortableBuiltIns} that a service reaches through objects, without naming a global. */
export function installPortableMethods(): void {
  const isInherited = (owner: object): boolean =>
    [ITERATOR_PROTOTYPE, Object, Error].includes(owner) ||
    (owner !== String.prototype && Object.hasOwn(owner, "constructor"));
  replaceIn(isInherited, isInService);
}

function replaceIn(includes: (owner: object) => boolean, isActive: IsActive): Undo[] {
  const restorers: Undo[] = [];
  for (const [owner, members] of NEWER_MEMBERS.filter(([each]) => includes(each)))
    for (const [name, portable] of Object.entries(members))
      restorers.push(replaceMember(owner, name, portable, isActive));
  for (const [owner, name, substitute] of DIFFERING_FUNCTIONS)
    if (includes(owner)) restorers.push(replaceFunction(owner, name, substitute, isActive));
  return restorers;
}

function replaceMember(owner: object, name: string, portable: unknown, isActive: IsActive): Undo {
  const native = Object.getOwnPropertyDescriptor(owner, name);
  const { get } = {
    get(this: unknown): unknown {
      if (isActive()) return portable;
      return native?.get === undefined ? native?.value : native.get.call(this);
    },
  };
  Object.defineProperty(owner, name, { ...shadowableAccessor(owner, name, get), configurable: true });
  return () => (native ? Object.defineProperty(owner, name, native) : Reflect.deleteProperty(owner, name));
}

function replaceFunction(owner: object, name: string, substitute: Substitute, isActive: IsActive): Undo {
  const original = Reflect.get(owner, name) as AnyFunction;
  const { replacement } = {
    replacement(this: unknown, ...args: unknown[]): unknown {
      return isActive() ? substitute(original, this, args) : original.apply(this, args);
    },
  };
  Reflect.set(owner, name, Object.defineProperties(replacement, Object.getOwnPropertyDescriptors(original)));
  return () => Reflect.set(owner, name, original);
}
