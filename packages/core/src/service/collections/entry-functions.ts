// Runs a user's conversions and key functions on one entry, and names the entry in their errors.
import { encodeAmounts } from "../../state-tree/totals.ts";
import { decodeUtf8 } from "../../wire/utf8.ts";
import type { CollectionRules, EntryFunction } from "../storage/collection-rules.ts";
import { VALUE_BYTES_MAX } from "../storage/entries.ts";
import { type Json, parseStored } from "../values/canonical-json.ts";
import { type CheckedData, checkData, copyOf, dataOfParsed } from "../values/checked-data.ts";
import { functionGuard } from "../values/function-guard.ts";
import { jsonWithin } from "../values/json-writer.ts";
import { withOriginal } from "../values/original-error.ts";
import { withPath } from "../values/plain-data.ts";
import type { StandardSchema } from "../values/standard-schema.ts";
import { synchronous } from "../values/synchronous.ts";
import { checkEntry, checkEntryCopy } from "./entry-schema.ts";
import { causeOf, conversionFailed, indexKeyFailed } from "./errors.ts";
import { encodeIndexKey } from "./index-key.ts";
import { encodeKeyList } from "./key-lists.ts";
import type { Layout } from "./layout.ts";
import type { StoredEntry } from "./stored-entry.ts";
import { givenKey, type StoredKey, shownKey } from "./typed-keys.ts";

/** A collection, as its version declares it. */
interface Declared {
  readonly name: string;
  readonly rules: CollectionRules;
}

/** As `readData`, for the value of an entry. */
export function readValue({ name, rules }: Declared, key: StoredKey, value: unknown): CheckedData {
  try {
    return checkData(value, { dropsUndefined: true, isCounted: true });
  } catch (error) {
    throw withPath(
      error,
      rules.keyType ? [`${name}.get(${shownKey(rules, key)})`] : [name, givenKey(rules, key) as string],
    );
  }
}

/** The JSON of a value of a collection. Throws if the value is too large. */
export function valueJson(collection: string, data: CheckedData): Uint8Array {
  const json = jsonWithin(VALUE_BYTES_MAX, data);
  if (typeof json !== "number") return json;
  throw new Error(`a value in ${collection} has ${json} bytes of JSON, and may have ${VALUE_BYTES_MAX}`);
}

/** The value that stored JSON contains. */
export function storedData(json: Uint8Array): CheckedData {
  return dataOfParsed(parseStored(decodeUtf8(json)));
}

/** Throws if the collection has a schema, and the value does not fit. */
export function checkValue(name: string, rules: CollectionRules, key: string, data: CheckedData): void {
  if (rules.schema) checkEntry(rules.schema, data, () => unfitEntry(name, rules, key));
}

/** As {@link checkValue}, for a new copy of a value. */
export function checkCopy(name: string, rules: CollectionRules, key: StoredKey, copy: Json): void {
  if (rules.schema) checkEntryCopy(rules.schema, copy, () => unfitEntry(name, rules, key));
}

function unfitEntry(name: string, rules: CollectionRules, key: StoredKey): string {
  return `the entry ${shownKey(rules, key)} of ${name} does not fit its schema`;
}

/** Freezes a value deeply, so that a change that would not be saved throws instead of being lost. */
export function freeze<Value extends Json | undefined>(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) value.forEach(freeze);
  else for (const key of Object.keys(value)) freeze((value as Record<string, Json>)[key]);
  return Object.freeze(value);
}

/**
 * The JSON of an entry in the running version. Each conversion gets a decoded copy, so the result does not
 * depend on whether the entry was stored between two versions. Throws {@link conversionFailed}.
 */
export function convertEntry(
  layout: Pick<Layout, "name" | "conversions">,
  rules: CollectionRules,
  key: string,
  entry: Pick<StoredEntry, "json" | "generation">,
): Uint8Array {
  let { json } = entry;
  let failure: string | null = null;
  let thrown: unknown;
  const run = (convert: EntryFunction, subject: string, schema?: StandardSchema): string | null => {
    try {
      const value = functionGuard().pure(() =>
        synchronous(convert(parseStored(decodeUtf8(json)), givenKey(rules, key)), "the function"),
      );
      if (value === undefined) throw new Error("the function must return the new value");
      const data = readValue({ name: layout.name, rules }, key, value);
      const converted = valueJson(layout.name, data);
      if (schema) checkEntry(schema, data, () => "the result does not fit the schema");
      json = converted;
      return null;
    } catch (error) {
      thrown = error;
      return `${subject} failed for the entry ${shownKey(rules, key)} of ${layout.name}: ${causeOf(error)}`;
    }
  };
  const inputs = new Map<string, Uint8Array>();
  const apply = (version: string): void => {
    const { convert, repair, schema } = rules.conversions.get(version) ?? { convert: missingConversion };
    if (failure === null && convert !== undefined) {
      inputs.set(version, json);
      failure = run(convert, `convertEach of version ${version}`, schema);
    }
    if (failure !== null && repair !== undefined)
      failure = run(repair, `repairEach of version ${version}`, schema);
  };
  for (const { generation, version, undoes } of layout.conversions) {
    if (generation <= entry.generation) continue;
    if (undoes === undefined) apply(version);
    else if (failure !== null && inputs.has(undoes)) {
      json = inputs.get(undoes) as Uint8Array;
      failure = null;
    }
  }
  if (failure === null) return json;
  throw withOriginal(conversionFailed({ collection: layout.name }, failure), thrown);
}

/** The keys of a value in the indexes of its collection. Throws {@link indexKeyFailed}. */
export function indexKeysOf(
  layout: Pick<Layout, "name" | "indexes">,
  rules: CollectionRules,
  key: string,
  data: CheckedData,
): StoredEntry["indexKeys"] {
  const keys = new Map<number, string>();
  if (layout.indexes.length === 0) return keys;
  const value = freeze(copyOf(data));
  for (const { name, id } of layout.indexes) {
    const encode = rules.severalKeys.has(name) ? encodeKeyList : encodeIndexKey;
    const indexKey = indexKeyOf({ name: layout.name, rules }, name, { key, value }, encode);
    if (indexKey !== undefined) keys.set(id, indexKey);
  }
  return keys;
}

/** The key of a frozen value in one index; undefined if the index does not list it. Throws {@link indexKeyFailed}. */
export function indexKeyOf<Encoded>(
  { name, rules }: Declared,
  index: string,
  { key, value }: { readonly key: StoredKey; readonly value: Json },
  encode: (indexKey: unknown) => Encoded,
): Encoded | undefined {
  try {
    const indexKey = functionGuard().pure(() =>
      synchronous(rules.indexes.get(index)?.(value, givenKey(rules, key)), "the function"),
    );
    return indexKey === undefined || indexKey === null ? undefined : encode(indexKey);
  } catch (error) {
    const subject = `the key function of the index ${index} failed for the entry ${shownKey(rules, key)} of ${name}`;
    throw withOriginal(indexKeyFailed({ collection: name, index }, `${subject}: ${causeOf(error)}`), error);
  }
}

/** The summed fields of a value. A field that is absent or null counts as 0. Throws {@link indexKeyFailed}. */
export function amountsOf(layout: Summed, rules: CollectionRules, key: string, data: CheckedData): string {
  return encodeFields(layout, rules, key, (field) =>
    typeof data === "object" && data?.keys ? data.members[data.keys.indexOf(field)] : Number.NaN,
  );
}

/** As {@link amountsOf}, for a copy of a value. */
export function amountsOfValue(layout: Summed, rules: CollectionRules, key: StoredKey, value: Json): string {
  return encodeFields(layout, rules, key, (field) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return Number.NaN;
    return Object.hasOwn(value, field) ? (value as Record<string, Json>)[field] : undefined;
  });
}

type Summed = Pick<Layout, "name" | "sums">;

/** `memberOf` gives NaN for a value that is no object, and so has no fields. */
function encodeFields(
  { name, sums }: Summed,
  rules: CollectionRules,
  key: StoredKey,
  memberOf: (field: string) => unknown,
): string {
  if (sums === undefined) return "";
  const amountOf = (field: string): number => {
    const amount = memberOf(field) ?? 0;
    if (typeof amount === "number" && Math.abs(amount) <= Number.MAX_SAFE_INTEGER) return amount;
    const subject = `the summed field ${field} of the entry ${shownKey(rules, key)} of ${name}`;
    throw indexKeyFailed(
      { collection: name, index: field },
      `${subject} must be a number between -2^53 and 2^53`,
    );
  };
  const { fields, columns } = sums;
  if (columns === undefined) return encodeAmounts(fields.map(amountOf));
  const amounts: number[] = [];
  for (const [at, column] of columns.entries()) {
    while (amounts.length < column) amounts.push(0);
    amounts[column] = amountOf(fields[at] as string);
  }
  return encodeAmounts(amounts);
}

/** A replica does not start with such a program, but a replay of its log may. */
function missingConversion(): never {
  throw new Error("the program lacks this conversion");
}
