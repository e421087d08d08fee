import { present } from "../../../kernel/invariant.ts";
import { type ByteRange, copyRange, rangeOf, sizeOf } from "../../../wire/byte-ranges.ts";
import { writeText } from "../../../wire/range-views.ts";
import type { CollectionRules } from "../../storage/collection-rules.ts";
import { VALUE_BYTES_MAX } from "../../storage/entries.ts";
import { type CheckedData, isSameData, type Json } from "../../values/checked-data.ts";
import { countAccess, countSize } from "../../values/function-guard.ts";
import { ACCESS_STEPS, SIZE_STEPS } from "../../values/work.ts";
import { readValue, valueJson } from "../entry-functions.ts";
import type { KeyBytes } from "../key-bytes.ts";
import {
  areSameFields,
  FIELD_BYTES_MAX,
  FIELDS_MAX,
  haveSameTexts,
  joinTexts,
  readFields,
  TagWriter,
} from "../rows/fields.ts";
import { compileCodec, Walk } from "../rows/row-codec.ts";
import type { RowHeader } from "../rows/row-header.ts";
import { parseLayout } from "../rows/row-layout.ts";
import type { CallMemory } from "./call-memory.ts";
import { BinarySnapshot, JsonSnapshot, type NumberedLayout, type Snapshot } from "./snapshots.ts";

/** A binary row also has its flags, the number of its layout, and an end mark. */
const BINARY_OVERHEAD = 3;
/** The most bytes of JSON for a field without its characters, and for a character of a text or a name. */
const JSON_BYTES_MAX = { field: 27, character: 6 } as const;

/** What the forms need of their table. */
interface Collection {
  readonly name: string;
  readonly rules: CollectionRules;
  /** The catalog's layouts for the collection. The last is for new rows. */
  readonly rowLayouts: readonly string[];
}

/**
 * Turns the values of one collection into the bodies of rows, and back. A body is binary if its value fits the newest
 * layout and is certain to be no longer than its JSON. So no row grows when it is rewritten, and no count of work.
 */
export class RowForms {
  readonly #collection: Collection;
  readonly #memory: CallMemory;
  /** The catalog only ever adds layouts, but a state transfer or a failed command may take the last ones away. */
  #texts: readonly string[] = [];
  #compiled: (NumberedLayout | undefined)[] = [];

  constructor(collection: Collection, memory: CallMemory) {
    this.#collection = collection;
    this.#memory = memory;
  }

  compiled(number: number): NumberedLayout {
    const texts = this.#collection.rowLayouts;
    if (texts !== this.#texts) {
      this.#compiled = texts.map((text, at) => (text === this.#texts[at] ? this.#compiled[at] : undefined));
      this.#texts = texts;
    }
    this.#compiled[number] ??= compileLayout(number, present(texts[number], "a layout for each binary row"));
    return this.#compiled[number];
  }

  /** For a binary row. */
  decode({ layout, body }: RowHeader): BinarySnapshot {
    const fields: unknown[] = [];
    const textStart = readFields(body, fields);
    return new BinarySnapshot(this.compiled(layout), fields, body, textStart);
  }

  /** Reads and encodes a user's value. Throws if it is not plain data, or too large. */
  take(key: KeyBytes, value: unknown): Snapshot {
    const snapshot = this.binaryOf(value);
    if (snapshot === null) return this.#jsonOf(readValue(this.#collection, key, value));
    countWritten(snapshot);
    return snapshot;
  }

  /** As {@link take}. Returns `before` if the value has not changed. */
  retake(key: KeyBytes, value: Json, before: Snapshot): Snapshot {
    return before instanceof JsonSnapshot
      ? this.#retakeJson(key, value, before)
      : this.#retakeBinary(key, value, before);
  }

  #retakeJson(key: KeyBytes, value: Json, before: JsonSnapshot): Snapshot {
    const data = readValue(this.#collection, key, value);
    if (!isSameData(data, before.data)) {
      const binary = this.binaryOf(value);
      if (binary !== null) countSize(SIZE_STEPS.writtenByte * sizeOf(binary.body));
      return binary ?? this.#jsonOf(data);
    }
    before.data = data;
    return before;
  }

  #retakeBinary(key: KeyBytes, value: Json, before: BinarySnapshot): Snapshot {
    const walk = new Walk();
    const fits = before.codec.walk(value, walk);
    if (fits && areSameFields(walk.fields, before.fields)) {
      before.walk = walk;
      countWalk(walk);
      return before;
    }
    if (before.layout !== this.#collection.rowLayouts.length - 1) return this.take(key, value);
    const snapshot = fits ? this.#encode(before.layout, walk, before) : null;
    if (snapshot === null) return this.#jsonOf(readValue(this.#collection, key, value));
    countWritten(snapshot);
    return snapshot;
  }

  /** Null if the value is to be stored as JSON, or is no plain data. Counts no work. */
  binaryOf(value: unknown): BinarySnapshot | null {
    const newest = this.#collection.rowLayouts.length - 1;
    if (newest < 0) return null;
    const walk = new Walk();
    return this.compiled(newest).codec.walk(value, walk) ? this.#encode(newest, walk) : null;
  }

  #jsonOf(data: CheckedData): JsonSnapshot {
    return new JsonSnapshot(data, rangeOf(valueJson(this.#collection.name, data)));
  }

  #encode(layout: number, walk: Walk, before?: BinarySnapshot): BinarySnapshot | null {
    const { fields, nameBytes, parts } = walk;
    if (fields.length > FIELDS_MAX) return null;
    const keptTexts = before !== undefined && haveSameTexts(fields, before.fields) ? textsOf(before) : null;
    const memory = this.#memory;
    const start = memory.reserve(
      FIELD_BYTES_MAX * fields.length + 1 + (keptTexts ? sizeOf(keptTexts) : roomOfTexts(fields)),
    );
    const tags = new TagWriter(memory.bytes, start);
    // JSON has a separator for each part, and only half of them pay for the lengths of lists.
    if (!tags.write(fields) || tags.excess + BINARY_OVERHEAD > nameBytes + parts / 2) return null;
    const jsonBytesMax =
      JSON_BYTES_MAX.field * fields.length + JSON_BYTES_MAX.character * (tags.characters + nameBytes);
    if (jsonBytesMax > VALUE_BYTES_MAX) return null;
    const end = keptTexts
      ? copyRange(keptTexts, memory.bytes, tags.end)
      : writeTexts(fields, memory.bytes, tags.end);
    if (end < 0) return null;
    const snapshot = new BinarySnapshot(this.compiled(layout), fields, memory.take(end), tags.end);
    snapshot.walk = walk;
    return snapshot;
  }
}

function compileLayout(number: number, text: string): NumberedLayout {
  const layout = parseLayout(text);
  return { number, layout, codec: compileCodec(layout) };
}

function textsOf({ body: { bytes, end }, textStart }: BinarySnapshot): ByteRange {
  return { bytes, start: textStart, end };
}

/** Longer texts are never written, because their value may be too large. */
function roomOfTexts(fields: readonly unknown[]): number {
  let characters = 0;
  for (const field of fields) if (typeof field === "string") characters += field.length;
  return JSON_BYTES_MAX.character * characters > VALUE_BYTES_MAX ? 0 : 3 * characters;
}

/** Returns the offset after the texts; -1 if one is not well-formed. */
function writeTexts(fields: readonly unknown[], bytes: Uint8Array, start: number): number {
  const all = joinTexts(fields);
  if (all === null) return -1;
  return all === "" ? start : writeText(all, bytes, start);
}

function countWalk(walk: Walk): void {
  countAccess(ACCESS_STEPS.container * walk.containers + ACCESS_STEPS.item * walk.parts);
}

function countWritten({ walk, body }: BinarySnapshot): void {
  countWalk(walk as Walk);
  countSize(SIZE_STEPS.writtenByte * sizeOf(body));
}
