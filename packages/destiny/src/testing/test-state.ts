import { freeze } from "@destiny/core/service/collections/entry-functions";
import type { CollectionPage, Range } from "@destiny/core/service/interface/collection-types";
import type { CollectionView, StateView } from "@destiny/core/service/interface/state-view";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { decodeUtf8 } from "@destiny/core/wire/utf8";

/** A service's state without the means to change it. */
export type ReadonlyState<State> = State extends {
  readonly size: number;
  page(): CollectionPage<unknown, unknown>;
}
  ? Omit<State, "set" | "insert" | "delete">
  : State extends (...args: never[]) => unknown
    ? State
    : State extends object
      ? { readonly [Key in keyof State]: ReadonlyState<State[Key]> }
      : State;

/** Runs a function on a part of the present state, under the guard of commands. */
type Reader<Part> = <Result>(run: (part: Part) => Result) => Result;

/** A copy of a state that is one value, or collections that read the present entries and cannot write. */
export function readonlyState(read: Reader<StateView>): unknown {
  const view = read((each) => each);
  if (view.form !== "collections")
    return view.form === "custom" ? view.value : freeze(JSON.parse(decodeUtf8(encodeJson(view.value))));
  const collections = [...view.collections.keys()].map((name) => [
    name,
    readonlyCollection((run) => read((now) => run(collectionIn(now, name)))),
  ]);
  return Object.freeze(Object.fromEntries(collections));
}

function collectionIn(view: StateView, name: string): CollectionView["collection"] {
  const found = view.form === "collections" ? view.collections.get(name) : undefined;
  if (found === undefined) throw new Error(`an upgrade has removed the collection ${name}`);
  return found.collection;
}

function readonlyCollection(read: Reader<CollectionView["collection"]>): object {
  return Object.freeze({
    get size() {
      return read(({ size }) => size);
    },
    get: (key: string) => read((collection) => collection.get(key)),
    has: (key: string) => read((collection) => collection.has(key)),
    index: (name: string) => listings((run) => read((collection) => run(collection.index(name)))),
    ...listings(read),
  });
}

/** Iterations are completed under the guard, because reading an entry may convert it. */
function listings(
  read: Reader<CollectionView["collection"] | ReturnType<CollectionView["collection"]["index"]>>,
): object {
  return {
    entries: (range?: Range) => read((list) => [...list.entries(range)]).values(),
    keys: (range?: Range) => read((list) => [...list.keys(range)]).values(),
    page: (range?: Range) => read((list) => list.page(range)),
    count: (range?: Range) => read((list) => list.count(range)),
    sum: (field: string, range?: Range) => read((list) => list.sum(field, range)),
  };
}
