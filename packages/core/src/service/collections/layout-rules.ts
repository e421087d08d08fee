import { isWellFormed } from "../../wire/utf8.ts";
import { IN_PLACE_ADVICE } from "../interface/in-place-advice.ts";
import type { CollectionRules, EntryFunction, LayoutRules } from "../storage/collection-rules.ts";
import { isSchema } from "../values/standard-schema.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import { hasOptions, tableRulesOf } from "./table-rules.ts";

/** The members of a service's definition that concern collections. */
interface Declarations {
  readonly name: string;
  readonly version?: string | number;
  readonly collections: Readonly<Record<string, unknown>>;
  readonly convertEach?: unknown;
  readonly repairEach?: unknown;
}

/**
 * Reads the rules from a definition. `before` has the previous version's rules. Throws a TypeError for a
 * mistake in the definition.
 */
export function layoutRulesOf(definition: Declarations, before: LayoutRules | undefined): LayoutRules {
  const converts = entryFunctionsOf(definition, "convertEach", before);
  const repairs = entryFunctionsOf(definition, "repairEach", before);
  const rulesFor = (name: string, kind: unknown): CollectionRules => {
    const declared: unknown = Object(kind).schema;
    const schema = isSchema(declared) ? declared : undefined;
    const conversions = new Map(before?.get(name)?.conversions);
    if (converts.has(name) || repairs.has(name))
      conversions.set(String(definition.version ?? 1), {
        convert: converts.get(name),
        repair: repairs.get(name),
        schema,
      });
    return { ...tableRulesOf(name, Object(kind)), indexes: indexesOf(name, kind), conversions, schema };
  };
  return new Map(Object.entries(definition.collections).map(([name, kind]) => [name, rulesFor(name, kind)]));
}

/** The rules of a collection that the next version leaves out. */
export function withoutIndexes(rules: CollectionRules): CollectionRules {
  return { ...rules, indexes: new Map(), severalKeys: new Set() };
}

function entryFunctionsOf(
  definition: Declarations,
  member: "convertEach" | "repairEach",
  before: LayoutRules | undefined,
): Map<string, EntryFunction> {
  const subject = `${member} in version ${definition.version ?? 1} of ${definition.name}`;
  const functions = functionsIn(definition[member], subject, "collection");
  for (const name of functions.keys()) {
    if (before === undefined)
      throw new TypeError(
        `${subject} needs previous: the version whose collections are converted. ${IN_PLACE_ADVICE}`,
      );
    if (!Object.hasOwn(definition.collections, name) || !before.has(name))
      throw new TypeError(
        `${subject} names ${name}, which must be a collection of this and the previous version`,
      );
  }
  return functions;
}

function indexesOf(collection: string, kind: unknown): Map<string, EntryFunction> {
  const subject = `withIndexes of ${collection}`;
  const indexes = functionsIn((kind as { readonly indexes?: unknown } | null)?.indexes, subject, "index");
  if (indexes.size > COLLECTION_LIMITS.indexesMax)
    throw new TypeError(
      `${subject} has ${indexes.size} indexes, and may have ${COLLECTION_LIMITS.indexesMax}`,
    );
  return indexes;
}

function keyFunctionOf(index: unknown): unknown {
  if (!hasOptions(index)) return index;
  return index.keys === undefined ? index.key : index.keys;
}

/** The functions of an object, sorted by name. */
function functionsIn(given: unknown, subject: string, named: string): Map<string, EntryFunction> {
  if (given === undefined) return new Map();
  if (typeof given !== "object" || given === null || Array.isArray(given))
    throw new TypeError(`${subject} takes an object with a function for each ${named}`);
  const members = Object.entries(given)
    .map(([name, member]) => [name, named === "index" ? keyFunctionOf(member) : member] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [name, member] of members) {
    if (!isWellFormed(name)) throw new TypeError(`${subject}: a name has half of a surrogate pair`);
    if (typeof member !== "function" || Object.prototype.toString.call(member) !== "[object Function]")
      throw new TypeError(`${subject}: ${name} must be a function that is not async`);
  }
  return new Map(members);
}
