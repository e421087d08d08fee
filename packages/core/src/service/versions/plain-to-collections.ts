// Moves a state without collections into collections, at the switch (docs/design.md#conversions).

import { CollectionsState } from "../collections/collections-state.ts";
import type { LayoutRules } from "../storage/collection-rules.ts";
import type { EntryMap } from "../storage/entry-map.ts";
import type { Snapshots } from "../storage/held-state.ts";
import { synchronous } from "../values/synchronous.ts";
import type { Convert } from "./conversion.ts";

/** The change from a version without collections to one that has them. */
export interface StateMove {
  readonly version: string;
  /** Of the epoch that ends with the move. */
  readonly featureLevel: number;
  /** The serialized state, and how it is read. */
  readonly bytes: Uint8Array;
  readonly from: Snapshots<object>;
  readonly to: LayoutRules;
  readonly convert: Convert | undefined;
}

/**
 * Lets `convert` fill the empty collections in `entries`, with their indexes and sums. Throws if `convert` throws, or has
 * neither read nor deleted a member of a plain state.
 */
export function moveIntoCollections(
  entries: EntryMap,
  { version, featureLevel, bytes, from, to, convert }: StateMove,
): void {
  const state = from.restore(bytes);
  // The methods of a list or of a class read what they like.
  const isRecord = Object.getPrototypeOf(Object.getPrototypeOf(state) ?? Object.prototype) === null;
  const unread = new Set<string | symbol>(isRecord ? Object.keys(state) : []);
  const before = isRecord ? withNotedUse(state, unread) : state;
  new CollectionsState(to, { entries, featureLevel, upgrade: { version, from: new Map() } }).upgrade(
    (collections) => {
      synchronous(convert?.(collections as never, before as never), "convert");
    },
  );
  const [lost] = unread;
  if (lost === undefined) return;
  throw new Error(
    `convert has not read ${JSON.stringify(lost)} of the old state, which would be lost: ` +
      "copy that member into a collection, or delete it from the second parameter of convert",
  );
}

function withNotedUse(state: object, unread: Set<string | symbol>): object {
  return new Proxy(state, {
    get(target, key) {
      unread.delete(key);
      return Reflect.get(target, key);
    },
    deleteProperty(target, key) {
      unread.delete(key);
      return Reflect.deleteProperty(target, key);
    },
  });
}
