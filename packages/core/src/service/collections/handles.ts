// Collections, indexes and iterators as a service's functions get them. Their entries are no members, so a
// spread, `Object.keys`, JSON, a clone or a comparison would take them for empty. Only a proxy can refuse
// these. The texts of errors become part of replies, so changing one needs a new feature level.

import type { IndexRange, Range } from "../interface/collection-types.ts";
import type { Json } from "../values/canonical-json.ts";
import { PlainDataError, StateOutsideCommandError } from "../values/data-errors.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countAccess, countSize, functionGuard } from "../values/function-guard.ts";
import { INSPECT, WHY_NOT_CLONED } from "../values/object-symbols.ts";
import { ACCESS_STEPS, SIZE_STEPS } from "../values/work.ts";
import type { StoredCollection } from "./stored-collection.ts";
import type { StoredIndex } from "./stored-index.ts";

/** Tells the calls on one state apart. */
export interface Calls {
  /** The number of the running call; 0 between calls. */
  readonly running: number;
}

/** Libraries that merge or copy plain objects keep an instance of a class as it is. */
class Handle {}
freezeClass(Handle);

const ITERATOR_PROTOTYPE: object = Object.getPrototypeOf(Object.getPrototypeOf([].values()));
const ITERATOR_ADVICE = notListable("an iterator", "make a list of it with [...iterator]");
const REFUSING_LISTS: ProxyHandler<object> = {
  ownKeys(target) {
    throw new PlainDataError(Reflect.get(target, WHY_NOT_CLONED));
  },
};

/** A frozen collection whose methods need no `this`. A raise of the feature level replaces `current.stored`. */
export function collectionHandle(
  name: string,
  current: { readonly stored: StoredCollection },
  calls: Calls,
): object {
  const inCall = (): StoredCollection => {
    if (calls.running === 0) throw new StateOutsideCommandError();
    countAccess(ACCESS_STEPS.collection);
    return current.stored;
  };
  const indexes = new Map<string, object>();
  const size = (): number => inCall().size;
  const members = Object.assign(Object.defineProperty(new Handle(), "size", { get: size }), {
    get: (key: string) => inCall().get(key),
    has: (key: string) => inCall().has(key),
    set: (key: string, value: Json, options?: unknown) => inCall().set(key, value, options),
    insert: (key: unknown, value: Json, options?: unknown) => inCall().insert(key, value, options),
    delete: (key: string) => inCall().delete(key),
    index: (index: string): object => {
      const known = indexes.get(index);
      if (known !== undefined) return known;
      current.stored.index(index);
      const path = `${name}.index(${JSON.stringify(index)})`;
      const made = sealed(
        new Handle(),
        listings(() => inCall().index(index), calls),
        "index",
        path,
      );
      indexes.set(index, made);
      return made;
    },
  });
  return sealed(members, listings(inCall, calls), "collection", name);
}

function listings(source: () => StoredCollection | StoredIndex, calls: Calls): object {
  const iterate = (inner: Iterator<unknown>): object =>
    new Proxy(new CallIterator(inner, calls), REFUSING_LISTS);
  const entries = (range?: Range & IndexRange): object => iterate(source().entries(range));
  return {
    entries,
    keys: (range?: Range & IndexRange) => iterate(source().keys(range)),
    page: (range?: Range & IndexRange) => source().page(range),
    [Symbol.iterator]: entries,
    count: (range?: Range & IndexRange) => source().count(range),
    sum: (field: string, range?: Range & IndexRange) => source().sum(field, range),
  };
}

/** The handle outlasts the service's modules, so a service must not be able to keep anything on it. */
function sealed(handle: Handle, methods: object, kind: string, path: string): object {
  Object.defineProperties(Object.assign(handle, methods), {
    [WHY_NOT_CLONED]: {
      value: notListable(`the ${kind} ${path}`, `use [...${path}.entries()] or ${path}.page()`),
    },
    [INSPECT]: { value: () => `[${kind} ${path}]` },
  });
  freezeClass(handle);
  functionGuard().priceMembers?.(kind === "index" ? "an index" : "a collection", handle);
  return new Proxy(handle, REFUSING_LISTS);
}

function notListable(subject: string, advice: string): string {
  return `${subject} cannot be listed, copied or compared like a plain object: ${advice}`;
}

/** An iterator that ends with its call. A kept one would seem empty to the next call. */
class CallIterator {
  readonly next: () => IteratorResult<unknown>;
  readonly return: (value?: unknown) => IteratorResult<unknown> | undefined;

  constructor(inner: Iterator<unknown>, calls: Calls) {
    countSize(SIZE_STEPS.iterator);
    const call = calls.running;
    this.next = () => {
      if (calls.running !== call) throw new StateOutsideCommandError();
      countAccess(ACCESS_STEPS.collection);
      return inner.next();
    };
    this.return = (value) => inner.return?.(value);
    functionGuard().priceMembers?.("an iterator", this);
  }
}

Object.defineProperties(CallIterator.prototype, {
  [WHY_NOT_CLONED]: { value: ITERATOR_ADVICE },
  [INSPECT]: { value: () => "[iterator]" },
  // The inherited tag differs between versions of Node.
  [Symbol.toStringTag]: { value: "Object" },
});
Object.setPrototypeOf(CallIterator.prototype, ITERATOR_PROTOTYPE);
freezeClass(CallIterator);
