// A snapshot is a value as it was when it was last read or written. No user's code can reach it, so the checks, the
// index keys and the row are all of the same value, and a comparison with it finds a change in place.
import type { ByteRange } from "../../../wire/byte-ranges.ts";
import { type CheckedData, copyOf, type Json } from "../../values/checked-data.ts";
import { freezeData, freezeSources } from "../../values/freeze-data.ts";
import type { Fields } from "../rows/fields.ts";
import { Building, type RowCodec, type Walk } from "../rows/row-codec.ts";
import { JSON_BODY } from "../rows/row-header.ts";
import type { RowLayout } from "../rows/row-layout.ts";

const { freeze, values: valuesOf } = Object;

/** One of the layouts that the catalog has for a collection. */
export interface NumberedLayout {
  readonly number: number;
  readonly layout: RowLayout;
  readonly codec: RowCodec;
}

export class JsonSnapshot {
  readonly layout: number = JSON_BODY;
  data: CheckedData;
  readonly body: ByteRange;

  constructor(data: CheckedData, body: ByteRange) {
    this.data = data;
    this.body = body;
  }

  copy(): Json {
    return copyOf(this.data);
  }

  /** Freezes the objects from which the snapshot was last taken. */
  freezeSources(): void {
    freezeSources(this.data);
  }
}

export class BinarySnapshot {
  readonly layout: number;
  readonly codec: RowCodec;
  readonly fields: Fields;
  readonly body: ByteRange;
  /** The offset in the body at which its texts begin. */
  readonly textStart: number;
  /** The last walk that has found these fields; null if the value was only decoded. */
  walk: Walk | null = null;

  constructor({ number, codec }: NumberedLayout, fields: Fields, body: ByteRange, textStart: number) {
    this.layout = number;
    this.codec = codec;
    this.fields = fields;
    this.body = body;
    this.textStart = textStart;
  }

  copy(): Json {
    return this.codec.build(new Building(this.fields));
  }

  freezeSources(): void {
    const { objects, lists } = this.walk as Walk;
    try {
      for (const object of objects) freeze(object);
      for (let at = 0; lists !== undefined && at < lists.length; at += 2) {
        const list = lists[at] as unknown[];
        // A list may have named members, such as the groups of a match, which the walk has not read.
        if (valuesOf(list).length === lists[at + 1]) freeze(list);
        else freezeData([list]);
      }
    } catch {
      // A service's proxy must not change the outcome of a command that has ended.
    }
  }
}

export type Snapshot = JsonSnapshot | BinarySnapshot;
