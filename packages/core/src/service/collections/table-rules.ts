// Checks what a collection declares about its keys, unique indexes and sums.
import { checkOptionNames } from "../../kernel/options.ts";
import type { KeyType } from "../interface/collection-types.ts";
import type { TableRules } from "../storage/collection-rules.ts";
import { COLLECTION_LIMITS } from "./limits.ts";

/** What `collection()` and its methods were given. */
export interface Declared {
  readonly schema?: unknown;
  readonly indexes?: object;
  readonly keyType?: unknown;
  /** In a collection that `revertTo` only keeps: the type of the stored keys. */
  readonly keptKeyType?: KeyType;
  readonly sums?: readonly unknown[];
  /** A method that got an argument which it does not take. */
  readonly misusedMethod?: string;
}

const PART_TYPES: readonly unknown[] = ["string", "number", "boolean"];

/** Throws a TypeError for a mistake. */
export function tableRulesOf(name: string, declared: Declared): TableRules {
  if (declared.keptKeyType)
    return { keyType: declared.keptKeyType, unique: new Set(), severalKeys: new Set(), sums: [] };
  const mistake = (message: string): Error => new TypeError(`the collection ${name}: ${message}`);
  const { keyType = "string", sums = [] } = declared;
  const withOptions = Object.entries(declared.indexes ?? {}).filter(([, index]) => hasOptions(index));
  if (!isKeyType(keyType))
    throw mistake('withKey takes "string", "number", or a list of "string", "number" and "boolean"');
  for (const [index, options] of withOptions)
    checkIndexOptions(options, (message) => mistake(`the index ${index}: ${message}`));
  return {
    keyType: keyType === "string" ? undefined : keyType,
    unique: new Set(withOptions.filter(([, { unique }]) => unique).map(([index]) => index)),
    severalKeys: new Set(withOptions.filter(([, { keys }]) => keys !== undefined).map(([index]) => index)),
    sums: summedFields(sums, mistake),
    mistake: mistakeOf(name, declared),
  };
}

function mistakeOf(name: string, { misusedMethod }: Declared): string | undefined {
  const { nameLengthMax } = COLLECTION_LIMITS;
  if (name.length > nameLengthMax) return `a name may have ${nameLengthMax} characters`;
  if (misusedMethod === undefined) return undefined;
  return (
    `${misusedMethod}() got an argument that it does not take: write collection(schema)` +
    '.withKey(["string", "number"]).withIndexes({ byName: { key: (value) => value.name, unique: true } })'
  );
}

interface IndexOptions {
  readonly key?: unknown;
  readonly keys?: unknown;
  readonly unique?: unknown;
}

/** Whether an index is declared as `{ key, unique }` or `{ keys }`, and not by its key function alone. */
export function hasOptions(index: unknown): index is IndexOptions {
  if (typeof index !== "object" || index === null) return false;
  return "key" in index || "unique" in index || Object.hasOwn(index, "keys");
}

function checkIndexOptions(options: IndexOptions, mistake: (message: string) => Error): void {
  checkOptionNames(options, { key: true, keys: true, unique: true }, mistake);
  if (options.key !== undefined && options.keys !== undefined) throw mistake("give key or keys, not both");
  if (typeof (options.unique ?? false) !== "boolean") throw mistake("unique must be a boolean");
}

function summedFields(sums: readonly unknown[], mistake: (message: string) => Error): string[] {
  const { sumsMax } = COLLECTION_LIMITS;
  if (sums.length > sumsMax || !sums.every((field) => typeof field === "string"))
    throw mistake(`withSums takes the names of up to ${sumsMax} fields, as in withSums("amount", "fee")`);
  if (sums.some((field) => field.includes(".")))
    throw mistake("withSums takes fields of the value itself, and no paths with dots");
  return [...new Set(sums)].sort();
}

function isKeyType(type: unknown): type is KeyType {
  if (!Array.isArray(type)) return type === "string" || type === "number";
  return type.length > 0 && [...type].every((part) => PART_TYPES.includes(part));
}
