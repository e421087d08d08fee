import { freezeClass } from "@destiny/core/service/values/freeze-class";
import { isInService } from "../../program/command-scope.ts";
import { restoreFastAccess, shadowableAccessor } from "../built-ins/freeze-built-ins.ts";
import { ITERATOR_PROTOTYPE } from "../built-ins/list-built-ins.ts";
import { hasNode26 } from "./language-level.ts";
import {
  ITERATOR_FUNCTIONS,
  ITERATOR_METHODS,
  MAP_FUNCTIONS,
  MAP_METHODS,
  OBJECT_FUNCTIONS,
  SET_METHODS,
} from "./newer-members.ts";
import { type MemberTable, node26Members } from "./node-26-members.ts";
import { sortPortably } from "./portable-sort.ts";
import { convertAsUnicode14 } from "./portable-text.ts";
import type { TemporalMeter } from "./temporal-values.ts";

type AnyFunction = (this: unknown, ...args: unknown[]) => unknown;
type Substitute = (original: AnyFunction, self: unknown, args: unknown[]) => unknown;
type IsActive = () => boolean;
type Includes = (owner: object) => boolean;
type Undo = () => void;

const absent = (...names: string[]): object => Object.fromEntries(names.map((name) => [name, undefined]));

/** The members that a service gets from Destiny at every level. */
const OWN_MEMBERS: MemberTable = [
  [Object, OBJECT_FUNCTIONS],
  [Map, MAP_FUNCTIONS],
  [Map.prototype, MAP_METHODS],
  [WeakMap.prototype, MAP_METHODS],
  [Set.prototype, SET_METHODS],
  [ITERATOR_PROTOTYPE, ITERATOR_METHODS],
];

/** What a service without the rule `node26Language` finds in place of the members that Node 20 lacks. */
const NODE_20_MEMBERS: MemberTable = [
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
for (const [, members] of [...OWN_MEMBERS, ...NODE_20_MEMBERS]) freezeClass(members);

/** Outside a realm, no work is counted. */
const UNCOUNTED: TemporalMeter = { count() {}, nest: (run) => run(), onMade() {} };
let membersOfProcess: MemberTable | undefined;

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

/** The message, which a service may return, differs between versions. In Node 20, the reviver gets two arguments. */
const parseJson: Substitute = (original, self, [text, reviver]) => {
  let value: unknown;
  try {
    value = original.call(self, text);
  } catch (error) {
    throw error instanceof SyntaxError ? new SyntaxError("the text is not valid JSON") : error;
  }
  if (typeof reviver !== "function") return value;
  if (hasNode26()) return original.call(self, text, reviver);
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
 * (docs/design.md#versions-of-node). Other code sees no change. Returns the function that undoes the installation.
 */
export function installPortableBuiltIns(): Undo {
  // A frozen owner has got its members from `installPortableMethods`.
  const restorers = replaceInProcess(Object.isExtensible);
  return () => {
    for (const restore of restorers.reverse()) restore();
    restoreFastAccess(Math);
  };
}

/** The part of {@link installPortableBuiltIns} that a service reaches through objects, without naming a global. */
export function installPortableMethods(): void {
  const isInherited = (owner: object): boolean =>
    [ITERATOR_PROTOTYPE, Object, Error].includes(owner) ||
    (owner !== String.prototype && Object.hasOwn(owner, "constructor"));
  // With the rule `node26Language`, a service reaches Node's own functions behind these accessors.
  for (const [owner, members] of NODE_20_MEMBERS.filter(([each]) => isInherited(each)))
    for (const name of Object.keys(members))
      Object.freeze(Object.getOwnPropertyDescriptor(owner, name)?.value);
  replaceInProcess(isInherited);
}

/** As {@link installPortableBuiltIns}, for good and for all code of a realm, whose language is chosen. */
export function installInRealm(meter: TemporalMeter): void {
  const always = (): boolean => true;
  const members = [...OWN_MEMBERS, ...(hasNode26() ? node26Members(meter) : NODE_20_MEMBERS)];
  replaceMembers(members, always, always);
  replaceFunctions(always, always);
}

/** A process passes from one level to the next while its built-ins are frozen, so it has the members of both. */
function replaceInProcess(includes: Includes): Undo[] {
  membersOfProcess ??= node26Members(UNCOUNTED);
  return [
    ...replaceMembers(OWN_MEMBERS, includes, isInService),
    ...replaceMembers(NODE_20_MEMBERS, includes, () => isInService() && !hasNode26()),
    ...replaceMembers(membersOfProcess, includes, () => isInService() && hasNode26()),
    ...replaceFunctions(includes, isInService),
  ];
}

function replaceMembers(table: MemberTable, includes: Includes, isActive: IsActive): Undo[] {
  const restorers: Undo[] = [];
  for (const [owner, members] of table.filter(([each]) => includes(each)))
    for (const [name, portable] of Object.entries(members))
      restorers.push(replaceMember(owner, name, portable, isActive));
  return restorers;
}

function replaceFunctions(includes: Includes, isActive: IsActive): Undo[] {
  const restorers: Undo[] = [];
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
