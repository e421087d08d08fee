import { BoundedMap } from "../kernel/containers/bounded-map.ts";
import type { SequenceNumber } from "../kernel/ids.ts";
import {
  DamagedRecordError,
  type Entry,
  groupsFrom,
  type LogKey,
  readValue,
  type SaltedDevice,
  type StoredRecord,
} from "./log-format.ts";
import { isMessage, type LogIndex } from "./log-index.ts";

/** The number of segments whose tables stay in memory after the retained log was read from them. */
const CACHED_SEGMENTS = 16;

/** The entries of a segment, as far as they have been read. */
interface Table {
  readonly entries: Entry[];
  end: number;
}

export interface LogReaderOptions extends SaltedDevice {
  /** The space that retired records may take before the oldest are deleted. */
  readonly historyBytesMax: number;
  /**
   * Called each time that {@link LogReader.range} leaves out records of a segment, because they cannot be
   * read.
   */
  readonly unreadable?: ((segment: number, cause: unknown) => void) | undefined;
}

/**
 * Reads the durable records of a log. A value whose checksum does not match throws `DamagedRecordError`,
 * except in {@link range}.
 */
export class LogReader {
  /** The present limit, which `WriteAheadLog.limitRetained` changes. */
  historyBytesMax: number;
  readonly #log: LogReaderOptions;
  readonly #index: LogIndex;
  readonly #tables = new BoundedMap<number, Table>(CACHED_SEGMENTS);

  constructor(log: LogReaderOptions, index: LogIndex) {
    this.#log = log;
    this.historyBytesMax = log.historyBytesMax;
    this.#index = index;
  }

  /**
   * The offset in the log from which retired records are the *retained log*, which is kept for peers that are behind.
   */
  get retainedStart(): number {
    const { segments, end, epochStart, liveBytes } = this.#index;
    return Math.max(segments[0]?.name ?? 0, epochStart, end - liveBytes - this.historyBytesMax);
  }

  get retainedBytes(): number {
    return Math.max(0, this.#index.end - this.#index.liveBytes - this.retainedStart);
  }

  /**
   * The live records of the wanted kinds, by default the messages, in the order of instance, kind and
   * sequence number.
   */
  *records(isWanted: (kind: number) => boolean = isMessage): Generator<StoredRecord> {
    const entries = this.#index.live().filter(({ kind }) => isWanted(kind));
    for (const entry of entries.sort(compareKeys)) {
      const { instance, kind, seq } = entry;
      yield { key: { instance, kind, seq }, value: this.valueAt(entry) };
    }
  }

  /**
   * The records of one instance and kind, live or retained, from `first` to `last` inclusive. Returns as many
   * as fit in `bytesMax`, but at least one if there is one. Records of slots that cannot be read are left
   * out: a peer gets them from another replica, or fetches the state.
   */
  range(
    lane: Omit<LogKey, "seq">,
    first: SequenceNumber,
    last: SequenceNumber,
    bytesMax: number,
  ): { readonly seq: SequenceNumber; readonly value: Uint8Array }[] {
    const records: { seq: SequenceNumber; value: Uint8Array }[] = [];
    let bytes = 0;
    for (const entry of this.#entries(lane, first, last)) {
      bytes += entry.length;
      if (records.length > 0 && bytes > bytesMax) break;
      try {
        records.push({ seq: entry.seq, value: this.valueAt(entry) });
      } catch (error) {
        if (!this.#index.isOfSlot(entry.kind)) throw error;
        this.#log.unreadable?.(entry.segment, error);
      }
    }
    return records;
  }

  valueAt(entry: Entry): Uint8Array {
    return readValue(this.#log.device, entry);
  }

  #entries(lane: Omit<LogKey, "seq">, first: SequenceNumber, last: SequenceNumber): Entry[] {
    const newest = new Map<SequenceNumber, Entry>();
    const isAskedFor = ({ instance, kind, seq }: Entry): boolean =>
      instance === lane.instance && kind === lane.kind && seq >= first && seq <= last;
    const { retainedStart } = this;
    for (const segment of this.#segmentsWithHistory({ ...lane, seq: first }, last)) {
      for (const entry of this.tableOf(segment, this.#log.unreadable))
        if (isAskedFor(entry) && segment + entry.offset >= retainedStart) newest.set(entry.seq, entry);
    }
    for (const entry of this.#index.lane(lane)) if (isAskedFor(entry)) newest.set(entry.seq, entry);
    return [...newest.values()].sort(compareKeys);
  }

  /**
   * The entries of a segment, in the order of writing. If some cannot be read, calls `unreadable` and returns
   * those before them.
   */
  tableOf(segment: number, unreadable: LogReaderOptions["unreadable"]): readonly Entry[] {
    const table = this.#tables.get(segment) ?? { entries: [], end: 0 };
    this.#tables.set(segment, table);
    try {
      this.#extend(segment, table);
    } catch (error) {
      unreadable?.(segment, error);
    }
    return table.entries;
  }

  #extend(segment: number, table: Table): void {
    const next = this.#index.segments.find(({ name }) => name > segment)?.name ?? this.#index.end;
    for (const { entries, end } of groupsFrom(this.#log, { segment, offset: table.end })) {
      if (segment + end > next) break; // The group is not durable yet.
      for (const entry of entries) table.entries.push(entry);
      table.end = end;
    }
    if (segment + table.end === next) return;
    const message = `The log's segment ${segment} cannot be read from byte ${table.end} on, or the next segment is missing.`;
    throw new DamagedRecordError(message, null);
  }

  #segmentsWithHistory(first: LogKey, last: SequenceNumber): number[] {
    if (!this.#index.isRetired(first)) return [];
    const { segments, end } = this.#index;
    const { retainedStart } = this;
    const overlapping = segments.filter(({ spans }, at) => {
      const span = spans.get(first.instance);
      const hasHistory = (segments[at + 1]?.name ?? end) > retainedStart;
      return hasHistory && span !== undefined && span.first <= last && span.last >= first.seq;
    });
    return overlapping.map(({ name }) => name);
  }
}

/** Orders keys by instance, then kind, then sequence number. */
export function compareKeys(a: LogKey, b: LogKey): number {
  return a.instance - b.instance || a.kind - b.kind || a.seq - b.seq;
}
