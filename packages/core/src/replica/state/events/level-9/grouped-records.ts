import { joinBytes } from "../../../../kernel/bytes.ts";
import type { ServiceEvent } from "../../../../service/interface/invocation.ts";
import { Reader } from "../../../../wire/reader.ts";
import { Writer } from "../../../../wire/writer.ts";
import { writeEvent } from "../event-questions.ts";
import { type EventRecords, type Header, LOG_TAG, type RecordsOptions } from "../event-records.ts";
import type { SegmentEntries } from "../segments.ts";
import { RecordGroups } from "./record-groups.ts";

/** The bytes with which a record begins. */
interface HeaderFormat {
  readonly blank: Uint8Array;
  write(header: Header, out: Writer): void;
  read(input: Reader): Header;
}

/** No event is this large. */
const LABEL_FACTOR = 16_777_216;

const LOG_HEADER: HeaderFormat = {
  blank: new Uint8Array(12),
  write: ({ start, end, label }, out) => out.u48(start).u48(end + label * LABEL_FACTOR),
  read(input) {
    const start = input.u48();
    const rest = input.u48() - start;
    return { start, end: start + (rest % LABEL_FACTOR), label: Math.floor(rest / LABEL_FACTOR) };
  },
};

/** A quota needs only the sizes of its events. */
const SHARE_HEADER: HeaderFormat = {
  blank: new Uint8Array(10),
  write: ({ start, end, label }, out) => out.u48(label).u32(end - start),
  read: (input) => ({ label: input.u48(), start: 0, end: input.u32() }),
};

/** Events as level 9 stores them. The keys of the log's records have 7 bytes, and a quota's follow its tag. */
export class GroupedRecords implements EventRecords {
  readonly #groups: RecordGroups;
  readonly #format: HeaderFormat;
  #next: RecordsOptions["next"];

  constructor(entries: SegmentEntries, { tag, next }: RecordsOptions) {
    this.#groups = new RecordGroups(tag === LOG_TAG ? entries : withPrefix(Uint8Array.of(tag), entries));
    this.#format = tag === LOG_TAG ? LOG_HEADER : SHARE_HEADER;
    this.#next = next;
  }

  add(event: ServiceEvent | Uint8Array, label: number): number {
    const { number, start } = this.#next;
    const { blank, write } = this.#format;
    const record = writeEvent(event, Writer.pooled(capacityFor(event)).raw(blank)).finish();
    const end = start + record.length - blank.length;
    write({ start, end, label }, new Writer(record));
    this.#groups.add(number, record);
    this.#next = { number: number + 1, start: end };
    return end - start;
  }

  header(number: number): Header {
    return this.#format.read(new Reader(this.#groups.start(number)));
  }

  read(number: number): Uint8Array {
    const first = this.#groups.start(number);
    const length = this.#lengthOf(this.#format.read(new Reader(first)));
    return this.#groups.whole(number, first, length).subarray(this.#format.blank.length);
  }

  deleteOldest(number: number, header: Header): void {
    this.#groups.deleteOldest(number, this.#lengthOf(header));
  }

  eraseBefore(first: number): void {
    this.#groups.eraseBefore(first);
  }

  flush(): void {
    this.#groups.flush();
  }

  #lengthOf({ start, end }: Header): number {
    return this.#format.blank.length + end - start;
  }
}

/** Room for the header and the usual event. */
function capacityFor(event: ServiceEvent | Uint8Array): number {
  return (
    24 +
    (event instanceof Uint8Array ? event.length : event.key.length + event.type.length + event.data.length)
  );
}

function withPrefix(prefix: Uint8Array, entries: SegmentEntries): SegmentEntries {
  return {
    get: (key) => entries.get(joinBytes(prefix, key)),
    put: (key, value) => entries.put(joinBytes(prefix, key), value),
    delete: (key) => entries.delete(joinBytes(prefix, key)),
  };
}
