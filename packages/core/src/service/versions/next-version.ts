import { splitAmounts } from "../../state-tree/totals.ts";
import { amountsOf, convertEntry, indexKeysOf, storedData } from "../collections/entry-functions.ts";
import { causeOf, conversionFailed, indexKeyFailed } from "../collections/errors.ts";
import type { DueConversion, NextCollection, NextVersion } from "../interface/preparation.ts";
import type { CollectionRules, LayoutRules } from "../storage/collection-rules.ts";

/** What a preparation needs of a version's collections. `versions` are those whose conversions the switch begins. */
export function nextCollections(all: LayoutRules, versions: readonly string[]): NextVersion["collections"] {
  const collections = new Map<string, NextCollection>();
  for (const [name, rules] of all) {
    const { keyType, unique, sums, indexes, conversions } = rules;
    const added = versions.filter((version) => conversions.has(version)).map((version) => ({ version }));
    if (indexes.size + sums.length + added.length > 0)
      collections.set(name, {
        keyType,
        unique,
        sums,
        indexes: [...indexes.keys()],
        derive: deriverOf(name, rules, added),
      });
  }
  return collections;
}

function deriverOf(
  name: string,
  rules: CollectionRules,
  added: readonly DueConversion[],
): NextCollection["derive"] {
  const indexes = [...rules.indexes.keys()].map((index, id) => ({ name: index, id, isComplete: false }));
  const layout = { name, indexes, sums: { fields: rules.sums, isComplete: false } };
  return (key, json, due) => {
    const conversions = [...due, ...added].map((each) => ({ ...each, generation: 1 }));
    try {
      const data = storedData(convertEntry({ name, conversions }, rules, key, { json, generation: 0 }));
      const keys = indexKeysOf(layout, rules, key, data);
      return {
        indexKeys: indexes.map(({ id }) => keys.get(id)),
        amounts: splitAmounts(amountsOf(layout, rules, key, data)),
      };
    } catch (error) {
      if (conversionFailed.is(error) || indexKeyFailed.is(error)) return causeOf(error);
      throw error;
    }
  };
}
