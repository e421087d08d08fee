import { type LogKey, RecordKind, type StoredRecord } from "@destiny/core/log/log-format";
import { Reader } from "@destiny/core/wire/reader";
import { Counter, compareCounterValues } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import type { Binding } from "./binding.ts";
import type { CertifyRequest, CounterEntry } from "./request.ts";
import { HISTORY_SIZE, type Step, type ThreshSign } from "./threshsign.ts";

/** What an embedded signer needs of its replica's log. */
export interface CounterLog {
  append(key: LogKey, value: Uint8Array, isUrgent: boolean): void;
}

const VALUE_BYTES = 76;

/** Whether records of this kind are entries of counters. */
export function isCounterKind(kind: number): boolean {
  return kind >= RecordKind.Counter;
}

/**
 * The counters of an embedded signer, whose entries are records of the replica's log. An entry follows the
 * records that the replica has written before its request, so no counter moves without them. The caller may
 * release a certificate only when the log is durable up to its newest urgent record.
 */
export class LoggedCounters {
  readonly #machine: ThreshSign;
  readonly #bootEpoch: number;
  readonly #log: CounterLog;
  /** The newest entry of each counter, encoded, with its number among the entries of that counter. */
  readonly #newest = new Map<number, { readonly number: number; readonly value: Uint8Array }>();

  constructor(machine: ThreshSign, bootEpoch: number, log: CounterLog) {
    this.#machine = machine;
    this.#bootEpoch = bootEpoch;
    this.#log = log;
  }

  /** The newest entry of each counter, for {@link adopt}. */
  get newest(): Uint8Array[] {
    const values: Uint8Array[] = [];
    for (const { value } of this.#newest.values()) values.push(value);
    return values;
  }

  /**
   * Replays the live records of the counters' kinds. The entries of another signer, or of another epoch, are
   * left out.
   */
  recover(records: Iterable<StoredRecord>): void {
    const own = [...records].flatMap(({ value }) => this.#decode(value) ?? []);
    for (const { number, entry, value } of own.sort((a, b) => a.number - b.number)) {
      this.#machine.replay(entry);
      this.#newest.set(counterOf(entry), { number, value });
    }
  }

  /** Continues in a new log, from the entries that were the {@link newest} in a lost one. */
  adopt(values: readonly Uint8Array[]): void {
    this.takeOver(values.flatMap((value) => this.#decode(value)?.entry ?? []));
  }

  /**
   * Continues from entries that were made elsewhere, oldest first. Those that are ahead of their counter are
   * logged.
   */
  takeOver(entries: readonly CounterEntry[]): void {
    const isAhead = ({ instance, counter, value }: CounterEntry): boolean =>
      compareCounterValues(value, this.#machine.current(instance, counter)) > 0;
    const ahead = new Set(entries.filter(isAhead));
    for (const entry of ahead) this.#machine.replay(entry);
    for (const entry of this.#machine.exportState().entries) if (ahead.has(entry)) this.#append(entry);
  }

  /** Decides a request, and logs the entry if a counter has moved. */
  step(request: CertifyRequest): Step {
    const step = this.#machine.step(request);
    if (step.ok && step.moved !== undefined) this.#append(step.moved);
    return step;
  }

  /** As {@link ThreshSign.advance}. The caller makes the binding durable. */
  advance(binding: Binding): ReturnType<ThreshSign["advance"]> {
    const outcome = this.#machine.advance(binding);
    if (outcome === "advanced") this.#newest.clear();
    return outcome;
  }

  #append(entry: CounterEntry): void {
    const { kind, instance, counter, value: moved, old, message } = entry;
    const number = (this.#newest.get(counterOf(entry))?.number ?? -1) + 1;
    const out = Writer.pooled(VALUE_BYTES).u48(this.#bootEpoch).u32(this.#machine.binding.epoch).u48(number);
    out
      .u16(instance)
      .u8(counter)
      .u8(Number(kind === "continuing"));
    const value = out.u48(moved.view).u48(moved.seq).u48(old.view).u48(old.seq).digest(message).finish();
    this.#newest.set(counterOf(entry), { number, value });
    // The keys of a counter form a ring, so the log keeps as many entries as the machine does.
    this.#log.append(
      { instance, kind: RecordKind.Counter + counter, seq: number % HISTORY_SIZE },
      value,
      true,
    );
  }

  #decode(value: Uint8Array): { number: number; entry: CounterEntry; value: Uint8Array } | null {
    const input = new Reader(value);
    if (input.u48() !== this.#bootEpoch || input.u32() !== this.#machine.binding.epoch) return null;
    const number = input.u48();
    const entry: CounterEntry = {
      instance: input.u16(),
      counter: input.flag() ? Counter.NewView : Counter.Order,
      kind: input.flag() ? "continuing" : "independent",
      value: { view: input.u48(), seq: input.u48() },
      old: { view: input.u48(), seq: input.u48() },
      message: input.digest(),
    };
    return { number, entry, value };
  }
}

function counterOf({ instance, counter }: CounterEntry): number {
  return instance * 2 + counter;
}
