import { present } from "../../../kernel/invariant.ts";
import { sizeOf } from "../../../wire/byte-ranges.ts";
import { decodeRange } from "../../../wire/range-views.ts";
import { isWellFormed, utf8Length } from "../../../wire/utf8.ts";
import type { IndexKey, Range } from "../../interface/collection-types.ts";
import { KEY_BYTES_MAX } from "../../storage/entries.ts";
import type { LookedUp } from "../../storage/lookups.ts";
import { type Json, parseStored } from "../../values/canonical-json.ts";
import { checkData, dataOfParsed } from "../../values/checked-data.ts";
import { freezeClass } from "../../values/freeze-class.ts";
import { countAccess, countSize } from "../../values/function-guard.ts";
import { ACCESS_STEPS, SIZE_STEPS } from "../../values/work.ts";
import { endOfPrefix } from "../changes.ts";
import type { EntryAccess, SizedEntry } from "../entry-access.ts";
import { keyInRow } from "../index-key.ts";
import { PART_END } from "../key-bytes.ts";
import { boundsOf } from "../ranges.ts";
import { readOnly } from "../read-only.ts";
import { Building } from "../rows/row-codec.ts";
import { JSON_BODY, type RowHeader } from "../rows/row-header.ts";
import { checkNewKey, givenKey, keyPartsOf, textKeyOf } from "../typed-keys.ts";
import type { KeySpace } from "./key-space.ts";
import type { OpenChanges } from "./open-changes.ts";
import type { HeldValue, OpenEntry } from "./open-entry.ts";
import type { RowTable } from "./row-table.ts";
import { JsonSnapshot, type Snapshot } from "./snapshots.ts";
import { isInserted } from "./written-entries.ts";

/** The entries of so many rows of an index are read ahead at once. The first portion is small, as many loops end early. */
const AHEAD = { first: 4, most: 64 } as const;
const { stringify } = JSON;

class Held implements HeldValue {
  readonly owner: RowAccess;
  readonly name: OpenEntry;
  readonly value: Json;
  snapshot: Snapshot;

  constructor(owner: RowAccess, entry: OpenEntry, value: Json, snapshot: Snapshot) {
    this.owner = owner;
    this.name = entry;
    this.value = value;
    this.snapshot = snapshot;
  }

  freeze(): void {
    this.snapshot.freezeSources();
  }
}

/** Reads and writes the values of one collection through the running call's open entries. */
export class RowAccess implements EntryAccess<OpenEntry> {
  readonly name: string;
  readonly #table: RowTable;
  readonly #keys: KeySpace;
  readonly #changes: OpenChanges;

  constructor(table: RowTable, changes: OpenChanges) {
    this.name = table.name;
    this.#table = table;
    this.#keys = table.keys;
    this.#changes = changes;
  }

  /** The entry with a key as a service gives it. It need not exist. */
  open(key: unknown): OpenEntry {
    const keys = this.#keys;
    const { keyType } = this.#table.rules;
    return keys.read(
      keyType === undefined
        ? keys.entryOfText(textKeyOf(this.name, key))
        : keys.entryOfParts(keyPartsOf(this.name, keyType, key)),
    );
  }

  get(key: unknown): Json | undefined {
    return this.#valueOf(this.open(key));
  }

  has(key: unknown): boolean {
    return this.open(key).row !== null;
  }

  set(key: unknown, value: Json): void {
    this.#write(this.open(key), value);
  }

  insert(key: unknown, value: Json): boolean {
    const entry = this.open(key);
    if (entry.row !== null) return false;
    this.#write(entry, value);
    return true;
  }

  delete(key: unknown): boolean {
    const values = this.#changes.checkWritable();
    const entry = this.open(key);
    if (entry.row === null) return false;
    values.use(entry);
    this.#table.delete(entry);
    values.hold(entry, null);
    return true;
  }

  #write(entry: OpenEntry, value: Json): void {
    const snapshot = this.#table.forms.take(entry, value);
    const { values } = this.#changes;
    values?.use(entry);
    if (entry.row === null) this.#checkKey(entry);
    this.#table.write(entry, snapshot, false);
    values?.hold(entry, isObject(value) ? new Held(this, entry, value, snapshot) : null);
  }

  /** A typed key is well-formed, and no key has more bytes in UTF-8 than it has here. */
  #checkKey(entry: OpenEntry): void {
    const isText = this.#table.rules.keyType === undefined;
    if (sizeOf(entry) > KEY_BYTES_MAX || (isText && !isWellFormed(entry.text)))
      checkNewKey(this.name, entry.text);
  }

  #valueOf(entry: OpenEntry): Json | undefined {
    const { values } = this.#changes;
    if (entry.held !== null) {
      values?.use(entry);
      return entry.held.value;
    }
    const { row: bytes } = entry;
    if (bytes === null) return undefined;
    const row = this.#upToDate(entry, this.#table.readRow(bytes));
    if (row.layout === JSON_BODY) {
      const value = parseBody(row);
      if (typeof value !== "object" || values?.countRead(sizeOf(row.body)) !== true) return readOnly(value);
      if (value !== null)
        values.hold(entry, new Held(this, entry, value, new JsonSnapshot(dataOfParsed(value), row.body)));
      return value;
    }
    const snapshot = this.#table.forms.decode(row);
    const building = new Building(snapshot.fields);
    const value = snapshot.codec.build(building);
    if (values?.countRead(sizeOf(row.body)) !== true) return readOnly(value);
    countSize(SIZE_STEPS.container * building.containers);
    values.hold(entry, new Held(this, entry, value, snapshot));
    return value;
  }

  /** An outdated entry is converted, and stays stored as it is. */
  #upToDate(entry: OpenEntry, row: RowHeader): RowHeader {
    if (row.generation === this.#table.entryLayout.generation) return row;
    return { ...row, layout: JSON_BODY, body: this.#table.converted(entry, row) };
  }

  /** Writes a value if it has changed in place. */
  save(given: HeldValue): void {
    const held = given as Held;
    countAccess(ACCESS_STEPS.collection);
    const snapshot = this.#table.forms.retake(held.name, held.value, held.snapshot);
    if (snapshot === held.snapshot) return;
    this.#table.write(held.name, snapshot, true);
    held.snapshot = snapshot;
  }

  checkSkipped(given: HeldValue, lookedUp: readonly LookedUp[]): void {
    const { name: entry, value, snapshot } = given as Held;
    const before = checkData(snapshot.copy(), { dropsUndefined: false, isCounted: false });
    this.#table.checkSkipped(entry.text, value, before, lookedUp);
  }

  entriesIn(range: Range): Iterable<OpenEntry> {
    const [from, to] = boundsOf(range);
    return this.#keys.entriesBetween(from, to, Boolean(range.reverse));
  }

  *rowsIn(id: number, range: Range, ahead: number): Generator<OpenEntry> {
    const [from, to] = boundsOf(range);
    const rows = this.#table.rows(id);
    const reverse = Boolean(range.reverse);
    let count = 0;
    let portionEnd = 0;
    for (const row of rows.entriesBetween(from, to, reverse)) {
      if (count === portionEnd && count < ahead) {
        portionEnd = Math.min(ahead, count + Math.min(AHEAD.most, AHEAD.first + 2 * count));
        this.#readAhead(rows, row, { from, to, reverse, limit: portionEnd - count });
      }
      count += 1;
      yield row;
    }
  }

  /** Neighbouring rows have their entries on different pages. */
  #readAhead(
    { prefix }: KeySpace,
    first: OpenEntry,
    range: { from: string; to: string | undefined; reverse: boolean; limit: number },
  ): void {
    const { map } = this.#changes;
    map.readAhead?.(() => {
      const end = range.to === undefined ? endOfPrefix(prefix) : prefix + range.to;
      const bounds = range.reverse
        ? { from: prefix + range.from, to: `${prefix}${first.text}\0` }
        : { from: prefix + first.text, to: end };
      return map
        .names({ ...range, ...bounds })
        .map((name) => this.#keys.prefix + keyInRow(name.slice(prefix.length)));
    });
  }

  /** Only a row that the command has inserted can name an entry again. */
  *entriesByIndex(id: number, range: Range, ahead: number): Generator<OpenEntry> {
    const isCommand = this.#changes.values !== null;
    const unlisted: OpenEntry[] = [];
    let yielded: Set<string> | undefined;
    for (const row of this.rowsIn(id, range, ahead)) {
      const entry = this.entryOfRow(row);
      if (isInserted(row)) {
        yielded ??= new Set();
        for (const { text } of unlisted.splice(0)) yielded.add(text);
        if (yielded.has(entry.text)) continue;
      }
      if (isCommand) unlisted.push(entry);
      yield entry;
    }
  }

  /** The entry's own key follows the first two spaces in a row. */
  entryOfRow({ bytes, start, end }: OpenEntry): OpenEntry {
    let at = start + 2;
    while (at < end && (bytes[at - 1] !== PART_END || bytes[at - 2] !== PART_END)) at += 1;
    return this.#keys.entryOfBytes({ bytes, start: at, end });
  }

  textAt(place: OpenEntry): string {
    return place.text;
  }

  keyAt(entry: OpenEntry): IndexKey {
    return givenKey(this.#table.rules, entry);
  }

  valueAt(entry: OpenEntry): Json {
    const value = this.#valueOf(this.#keys.read(entry));
    return value === null ? null : present(value, "an entry for each key");
  }

  sizedAt(given: OpenEntry): SizedEntry {
    const keyBytes = sizeOf(given);
    if (this.#changes.values !== null) return { keyBytes, value: this.valueAt(given), valueBytes: undefined };
    const entry = this.#keys.read(given);
    const row = this.#upToDate(entry, this.#table.readRow(present(entry.row, "an entry for each key")));
    if (row.layout === JSON_BODY)
      return { keyBytes, value: readOnly(parseBody(row)), valueBytes: sizeOf(row.body) };
    const value = this.#table.forms.decode(row).copy();
    const valueBytes = utf8Length(stringify(value));
    return { keyBytes, value: readOnly(value), valueBytes };
  }
}
freezeClass(RowAccess);

function parseBody({ body: { bytes, start, end } }: RowHeader): Json {
  return parseStored(decodeRange(bytes, start, end));
}

function isObject(value: unknown): boolean {
  return typeof value === "object" && value !== null;
}
