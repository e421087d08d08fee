import { narrowClass } from "../../choose-behaviour.ts";
import type { Range } from "../../interface/collection-types.ts";
import type { ServiceRules } from "../../interface/service-rules.ts";
import type { StateRules } from "../../storage/held-state.ts";
import type { Json } from "../../values/canonical-json.ts";
import { freezeClass } from "../../values/freeze-class.ts";
import type { CollectionChanges } from "../collection-changes.ts";
import { freeze } from "../entry-functions.ts";
import { CURSORS, type Cursors, OUTSIDE_RANGE } from "../page-cursor.ts";
import { firstOf, keysIn } from "../ranges.ts";
import { readOnly } from "../read-only.ts";
import { checkedKeys, StoredCollection } from "../stored-collection.ts";
import { StoredIndex } from "../stored-index.ts";
import type { Table } from "../table.ts";

/** Both change when the state learns its feature level. */
type LevelRules = { readonly rules: StateRules; readonly levelRules: ServiceRules };

const UNCHECKED_CURSORS: Cursors = {
  cursorOf: (_index, _range, row) => row,
  rowInCursor: (row) => row,
  checkIndexCursor: () => undefined,
  checkKeyCursor: () => undefined,
  checkWithin: () => undefined,
};

const CURSORS_WITHIN_BOUNDS: Cursors = {
  ...CURSORS,
  checkWithin({ prefix = "", from = "", to }, at, errorOf) {
    if (!at.startsWith(prefix) || at < from || (to !== undefined && at >= to)) throw errorOf(OUTSIDE_RANGE);
  },
};

class EarlierIndex extends StoredIndex {}

/** A collection under rules before "0.7". */
export class EarlierCollection extends StoredCollection {
  readonly #table: Table;
  readonly #state: LevelRules;

  constructor(table: Table, values: CollectionChanges, state: LevelRules) {
    super(table, values, {
      Index: EarlierIndex,
      readOnly: (value) => (state.levelRules.ordinaryObjects ? readOnly(value) : freeze(value)),
      get cursors() {
        if (!state.levelRules.boundCursors) return UNCHECKED_CURSORS;
        return state.levelRules.movingBounds ? CURSORS : CURSORS_WITHIN_BOUNDS;
      },
      get dropsUndefined() {
        return state.rules.undefinedMembers;
      },
    });
    this.#table = table;
    this.#state = state;
    Object.freeze(this);
  }

  override set(key: string, value: Json, options?: unknown): void {
    const isRefused = options !== undefined && this.#state.rules.checkedOptions;
    StoredCollection.prototype.set.call(this, key, value, isRefused ? options : undefined);
  }

  override *entries(range?: Range): Generator<[string, Json]> {
    for (const key of this.keys(range)) yield [key, this.get(key) as Json];
  }

  override keys(range: Range = {}): Generator<string> {
    if (this.#state.rules.checkedOptions) return checkedKeys(this.#table, range);
    const { prefix, from, to, reverse } = range;
    return keysIn(this.#table.keys, { prefix, from, to, reverse } as Range);
  }

  override page(range: Range = {}): ReturnType<StoredCollection["page"]> {
    if (this.#state.levelRules.largeCollections) return StoredCollection.prototype.page.call(this, range);
    throw new Error(`${this.#table.name}.page needs a cluster of feature level 4: run destiny upgrade`);
  }
}

for (const type of [EarlierCollection, EarlierIndex]) narrowClass(type, ["insert", "count", "sum"]);
// The iterators of a collection inherit from this generator.
freezeClass(firstOf);
