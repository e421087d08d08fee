// Reads rows without a program and without generated code, so also in a page, and from a stranger.
import { sizeOf } from "../../../wire/byte-ranges.ts";
import { decodeRange } from "../../../wire/range-views.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { decodeJson, encodeJson } from "../../values/canonical-json.ts";
import type { Failure, StoredEntry } from "../stored-entry.ts";
import { type Fields, OBJECT, readFields } from "./fields.ts";
import { indexKeysIn, JSON_BODY, type RowHeader, readRow } from "./row-header.ts";
import { holdsContainers, parseLayout, type RowLayout } from "./row-layout.ts";

/** Reads the rows of all collections of one state. Its methods throw {@link DecodeError}. */
export class RowReader {
  readonly #texts = new Map<unknown, unknown>();
  readonly #layouts = new Map<unknown, RowLayout>();

  /** `catalog` is the value of the state's entry `##`. */
  constructor(catalog: Uint8Array | undefined) {
    const { layouts } = Object(catalog && decodeJson(catalog));
    for (const each of Array.isArray(layouts) ? layouts : []) this.#texts.set(each?.name, each?.rowLayouts);
  }

  decode(collection: string, row: Uint8Array): StoredEntry {
    return entryOfRow(readRow(row, 0, row.length), (number) => this.#layoutOf(collection, number));
  }

  #layoutOf(collection: string, number: number): RowLayout {
    const text: unknown = Object(this.#texts.get(collection))[number];
    const layout = this.#layouts.get(text) ?? parseLayout(text);
    this.#layouts.set(text, layout);
    return layout;
  }
}

/** The entry that a row contains. It shares no memory with the row. */
export function entryOfRow(row: RowHeader, layoutOf: (number: number) => RowLayout): StoredEntry {
  const { amounts, generation, keys, failure, layout, body } = row;
  const { bytes, start, end } = body;
  return {
    generation,
    indexKeys: indexKeysIn(keys),
    failure:
      sizeOf(failure) === 0
        ? undefined
        : (decodeJson(failure.bytes.subarray(failure.start, failure.end)) as unknown as Failure),
    json:
      layout === JSON_BODY ? new Uint8Array(bytes.subarray(start, end)) : jsonOfBody(row, layoutOf(layout)),
    amounts: decodeRange(amounts.bytes, amounts.start, amounts.end),
  };
}

function jsonOfBody({ body }: RowHeader, layout: RowLayout): Uint8Array {
  const fields: unknown[] = [];
  readFields(body, fields);
  const value = valueOfFields(fields, layout);
  try {
    return encodeJson(value);
  } catch {
    throw new DecodeError("a row that is not plain data");
  }
}

/** What a codec's `build` gives. */
function valueOfFields(fields: Fields, root: RowLayout): unknown {
  let at = 0;
  const next = (layout: RowLayout): unknown => {
    if (at === fields.length) throw new DecodeError("a row with too few fields");
    const first = fields[at++];
    if (typeof first !== "number" || !holdsContainers(layout)) return first;
    const { members, item } = layout;
    if (first === OBJECT && members !== undefined) return objectOf(members, next);
    if (item === undefined || !(first > 0 && first <= fields.length))
      throw new DecodeError("a row of another layout");
    return Array.from({ length: first - 1 }, () => next(item));
  };
  const value = next(root);
  if (at < fields.length) throw new DecodeError("a row with too many fields");
  return value;
}

function objectOf(members: NonNullable<RowLayout["members"]>, next: (layout: RowLayout) => unknown): object {
  const object: Record<string, unknown> = {};
  for (const [name, layout] of members) {
    const member = next(layout);
    if (member !== undefined) object[name] = member;
  }
  return object;
}
