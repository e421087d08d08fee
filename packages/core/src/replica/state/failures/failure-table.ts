import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { isWithinQuota } from "../../../kernel/quotas.ts";
import {
  type EncodedFailure,
  FAILURE_KINDS,
  FAILURE_LIMITS,
  type FailureKind,
  type FailurePage,
  idOfFailure,
} from "../../../service/interface/failures.ts";
import { WORK, type WorkMeter } from "../../../service/values/work.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import type { Holdings } from "../../../wire/clients/accounts.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { toHex } from "../../../wire/hex.ts";
import { Reader } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import { Writer } from "../../../wire/writer.ts";
import { type ClientPolicy, ownerOf } from "../clients/client-policy.ts";
import {
  decodeKeptFailure,
  encodeFailure,
  type FailedWork,
  type KeptFailure,
  shortError,
  type Vote,
} from "./failure.ts";
import {
  type FailureCount,
  FailureIndex,
  type Held,
  type Item,
  type Selection,
  sourceOf,
} from "./failure-index.ts";

/** First byte of the key of a failure, among the entries of the agreed time. */
const FAILURE = 2;
/** The size of a failure's entry in the tree, apart from its value. */
const ENTRY_BYTES = 14;

export interface FailureTableOptions {
  readonly hash: Hash;
  readonly clientPolicy?: Pick<ClientPolicy, "names" | "owners"> | undefined;
  /** A caller as a service sees it. Only tests have other texts than the hexadecimal id. */
  readonly textOfCaller?: ((caller: Digest) => string) | undefined;
  /** Called with each command that leaves the state without running. */
  readonly onDropped?: ((command: Uint8Array) => void) | undefined;
}

/** Where repetitions wait until they run. */
interface Repetitions {
  add(number: number, work: FailedWork): void;
  /** Does nothing if the repetition is running. */
  remove(number: number): void;
}

/**
 * The work that has failed while no client waited (docs/design.md#failures). A failure has a number of the
 * schedule, and its repetition runs under that number. The table refuses and drops nothing: whoever starts work asks
 * for room first.
 */
export class FailureTable {
  /** What the failures take in the state tree. */
  storedBytes = 0;
  readonly #options: FailureTableOptions;
  readonly #repetitions: Repetitions;
  /** Null while the cluster keeps no failures. */
  #entries: Entries | null = null;
  #index = new FailureIndex();

  constructor(options: FailureTableOptions, repetitions: Repetitions) {
    this.#options = options;
    this.#repetitions = repetitions;
  }

  get isOpen(): boolean {
    return this.#entries !== null;
  }

  get size(): number {
    return this.#index.items.size;
  }

  /** The failures of each command and job, the most first. */
  get counts(): FailureCount[] {
    return this.#index.counts;
  }

  open(entries: Entries): void {
    this.#entries = entries;
    this.#index = new FailureIndex();
    this.storedBytes = 0;
    for (const { key, value } of entries.entries())
      if (key[0] === FAILURE) this.#account(new Reader(key.subarray(1)).u48(), value, 1);
  }

  /** Whose failures a caller's work causes: those of its organisation, or its own if it has none. */
  ownerOf(caller: Digest): Digest {
    return ownerOf(this.#options.clientPolicy ?? {}, caller, this.#options.hash);
  }

  has(number: number): boolean {
    return this.#index.items.has(number);
  }

  find(number: number): Item | undefined {
    return this.#index.items.get(number);
  }

  /** The failure with this number, which must exist. */
  read(number: number): KeptFailure {
    return decodeKeptFailure(new Uint8Array(this.#valueOf(number)));
  }

  heldOf(kind: FailureKind): Held {
    return this.#index.heldOf(kind);
  }

  /** Whether further work of this kind may begin for the caller. */
  hasRoom(kind: FailureKind, caller: Digest): boolean {
    const { counts, bytes } = this.heldOf(kind);
    const fits = (held: Holdings, limit: number): boolean =>
      isWithinQuota(held.counted(caller, 1), held.total + 1, 2 * limit);
    return fits(counts, FAILURE_LIMITS.countMax) && fits(bytes, FAILURE_LIMITS.bytesMax);
  }

  /** How many further repetitions the caller's account may have waiting. */
  roomToRepeat(caller: Digest): number {
    return FAILURE_LIMITS.repeatingMax - this.#index.repeating.of(accountOf(caller));
  }

  /** The number of failures with this source. */
  countOf(source: string): number {
    return this.#index.countOfSource(source);
  }

  countOfName(kind: FailureKind, name: string): number {
    return this.#index.countOfName(kind, name);
  }

  /** The selected numbers, ascending. The table must not change while they are read. */
  select(selection: Selection, work?: WorkMeter): Iterable<number> {
    return this.#index.select(selection, work);
  }

  page(selection: Selection, limit: number, work?: WorkMeter): FailurePage<EncodedFailure> {
    const failures: EncodedFailure[] = [];
    let bytes = 0;
    for (const number of this.select(selection, work)) {
      if (failures.length === limit || bytes >= FAILURE_LIMITS.pageBytes)
        return { failures, next: failures.at(-1)?.id ?? null };
      const failure = this.shown(number);
      failures.push(failure);
      bytes += failure.command.length;
      if (work !== undefined) work.units += WORK.event + failure.command.length / WORK.decodedBytesPerUnit;
    }
    return { failures, next: null };
  }

  /** The failure with this number, as services and operators see it. */
  shown(number: number): EncodedFailure {
    const { caller, user, votes: _, ...failure } = this.read(number);
    const { textOfCaller = toHex, clientPolicy } = this.#options;
    return {
      ...failure,
      id: idOfFailure(number),
      source: sourceOf(number, failure),
      caller: textOfCaller(caller),
      callerName: user?.organisation ?? clientPolicy?.names?.get(caller) ?? textOfCaller(caller),
      user: user?.user ?? null,
    };
  }

  /** The commands of the failures of these kinds, in any order. */
  *commands(kinds: readonly FailureKind[] = FAILURE_KINDS): Iterable<Uint8Array> {
    for (const [number, { kind }] of this.#index.items)
      if (kinds.includes(kind)) yield this.read(number).command;
  }

  add(number: number, work: FailedWork, error: string, failedAt: number): void {
    const first = { error: shortError(error), failedAt, attempts: 1, isRepeating: false, votes: [] };
    this.#put(number, { ...work, ...first });
  }

  setVotes(number: number, votes: readonly Vote[]): void {
    this.#put(number, { ...this.read(number), votes });
  }

  /** Has the work run again, unless that is about to happen. */
  repeat(number: number): void {
    const failure = this.read(number);
    if (failure.isRepeating) return;
    this.#put(number, { ...failure, isRepeating: true, votes: [] });
    this.#repetitions.add(number, failure);
  }

  /** To be called when a repetition has run. `error` is null if it has succeeded. */
  endRepetition(number: number, error: string | null, failedAt: number): void {
    if (error === null) return this.#delete(number);
    const failure = this.read(number);
    const attempts = failure.attempts + 1;
    this.#put(number, { ...failure, error: shortError(error), failedAt, attempts, isRepeating: false });
  }

  dismiss(number: number): void {
    const { isRepeating, command } = this.read(number);
    if (isRepeating) this.#repetitions.remove(number);
    this.#delete(number);
    this.#options.onDropped?.(command);
  }

  #valueOf(number: number): Uint8Array {
    return present(this.#entries?.get(keyOf(number)), "the entry of a failure");
  }

  #put(number: number, failure: KeptFailure): void {
    if (this.has(number)) this.#account(number, this.#valueOf(number), -1);
    const value = encodeFailure(failure);
    present(this.#entries, "a cluster that keeps failures").put(keyOf(number), value);
    this.#account(number, value, 1);
  }

  #delete(number: number): void {
    this.#account(number, this.#valueOf(number), -1);
    this.#entries?.delete(keyOf(number));
  }

  #account(number: number, value: Uint8Array, sign: 1 | -1): void {
    const failure = decodeKeptFailure(value);
    this.#index.change(number, failure, this.ownerOf(failure.caller), sign);
    this.storedBytes += sign * (ENTRY_BYTES + value.length);
  }
}

function keyOf(number: number): Uint8Array {
  return new Writer(7).u8(FAILURE).u48(number).finish();
}
