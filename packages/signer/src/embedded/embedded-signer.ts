import type { Procedure } from "@destiny/core/kernel/procedure";
import { errorText } from "@destiny/core/kernel/thrown";
import type { StoredRecord } from "@destiny/core/log/log-format";
import { SignerUnavailable } from "../connection/subsystem.ts";
import type { Binding } from "../counters/binding.ts";
import { isCounterKind, LoggedCounters } from "../counters/logged-counters.ts";
import { type CertifyOutcome, type CertifyRequest, isCounted } from "../counters/request.ts";
import type { Step, ThreshSign } from "../counters/threshsign.ts";
import type { LogGuard, SignerFolder, SignerLog } from "./devices.ts";

export interface EmbeddedSignerOptions {
  /** The keys, with their first binding and with counters that have not moved. */
  readonly machine: ThreshSign;
  readonly bootEpoch: number;
  readonly folder: SignerFolder;
  readonly log: SignerLog;
  /** Reads the log's live records of some kinds. */
  readonly readRecords: (isWanted: (kind: number) => boolean) => Iterable<StoredRecord>;
  /** Reads the boot epoch of the signer with which the log last served; null if none is recorded. */
  readonly readLastSigner: () => number | null;
  /** Whether the cluster's protocol relies on counters. */
  readonly hasCounters: boolean;
  /** Makes the error for a start at which neither the log nor the guard has the counters. */
  readonly lostCounters: () => Error;
  /** The class of errors for a folder that cannot be written. */
  readonly Failure: new (
    message: string,
    options: ErrorOptions,
  ) => Error;
  readonly failed: (error: Error) => void;
}

/**
 * A signer in the replica's process (docs/design.md#the-log). Its counters become durable in the same write
 * as the records that they depend on. The node runs this class on files, and the simulator in memory.
 */
export class EmbeddedSigner {
  /** Why the signer releases no more certificates; null while it works. */
  failure: Error | null = null;
  readonly #options: EmbeddedSignerOptions;
  readonly #counters: LoggedCounters;
  /** The answers of {@link certifyThen} that wait, in order, until the log and the guard reach a position. */
  readonly #held: { readonly position: number; readonly answer: () => void }[] = [];
  /** The epoch of the binding that the folder has. */
  #epoch: number;

  /** Gives the machine the folder's binding. Writes nothing. */
  constructor(options: EmbeddedSignerOptions) {
    const { machine, bootEpoch, folder, log } = options;
    if (folder.binding !== undefined) machine.advance(folder.binding);
    this.#options = options;
    this.#counters = new LoggedCounters(machine, bootEpoch, log);
    this.#epoch = machine.binding.epoch;
  }

  /**
   * Restores the counters for a replica that will sign in `epoch`. Every step can be repeated after a crash.
   */
  *start(epoch: number): Procedure {
    const { folder, log } = this.#options;
    const minimumEpoch = Math.max(folder.minimumEpoch, log.epoch, epoch);
    // A signer of an earlier epoch must write nothing: the log may have its entries of a later epoch under
    // the same keys.
    if (this.#epoch >= minimumEpoch) yield* this.#restoreCounters();
    folder.start(this.#guard(), minimumEpoch);
  }

  /** Signs at once, and answers when the counter and all earlier urgent records are durable. */
  certifyThen(request: CertifyRequest, answer: (outcome: CertifyOutcome) => void): void {
    const { machine, log } = this.#options;
    const outcome = machine.sign(this.step(request));
    this.#held.push({ position: log.urgentPosition, answer: () => answer(outcome) });
    if (this.#held.length === 1) this.release(log.durablePosition);
  }

  /** Decides a request and logs its counter. The caller signs, and must wait as {@link certifyThen} does. */
  step(request: CertifyRequest): Step {
    const { log, folder } = this.#options;
    const epoch = this.#epoch;
    // The log drops all entries when an epoch begins, so a counter may move only in the log of its own epoch.
    if ((epoch !== log.epoch || epoch < folder.minimumEpoch) && isCounted(request.kind))
      throw new SignerUnavailable(`the replica's log does not have the counters of epoch ${epoch}`);
    return this.#counters.step(request);
  }

  /** Must be called after each group of the log, once the signer has started. */
  onDurable(): void {
    this.#noteGuard();
    this.release(this.#options.log.durablePosition);
  }

  /** Gives the answers that have waited for the records up to a durable position. */
  release(durable: number): void {
    while (this.failure === null && (this.#held[0]?.position ?? Number.POSITIVE_INFINITY) <= durable)
      this.#held.shift()?.answer();
  }

  /** As {@link ThreshSign.advance}, and makes the new binding durable. */
  advance(next: Binding): ReturnType<ThreshSign["advance"]> {
    const { folder, Failure } = this.#options;
    if (this.failure !== null) throw this.failure;
    const outcome = this.#counters.advance(next);
    if (outcome !== "advanced") return outcome;
    try {
      // The log has entries of this epoch already if the folder is an old copy.
      this.#recover();
      folder.advance(next);
    } catch (cause) {
      this.failure = new Failure(`the signer has not entered epoch ${next.epoch}`, { cause });
      throw cause;
    }
    this.#epoch = next.epoch;
    this.#noteGuard();
    return outcome;
  }

  /** Reads the counters from the log, and adds to the log what only the folder has. */
  *#restoreCounters(): Procedure {
    const { folder, log } = this.#options;
    const journaled = folder.journal?.entries ?? [];
    const guarded = folder.journal === null ? this.#entriesOfLostLog() : [];
    // A log that replaces a lost one begins in epoch 0, and would drop the entries when it enters this epoch.
    if (journaled.length + guarded.length > 0 && log.epoch < this.#epoch) yield log.beginEpoch(this.#epoch);
    this.#recover();
    this.#counters.takeOver(journaled);
    this.#counters.adopt(guarded);
    yield log.whenDurable(log.barrier());
  }

  /**
   * The guard's entries if the log lacks this signer's counters. Otherwise none, because the guard may have
   * entries whose records never became durable.
   */
  #entriesOfLostLog(): readonly Uint8Array[] {
    const { folder, log, bootEpoch, hasCounters, readLastSigner, lostCounters } = this.#options;
    // Another signer has overwritten the entries, if it has served with this log meanwhile.
    const isOwnLog = folder.run === log.run && (readLastSigner() ?? bootEpoch) === bootEpoch;
    if (isOwnLog || !hasCounters) return [];
    if (folder.guardedEntries === null) throw lostCounters();
    return folder.guardedEntries;
  }

  #recover(): void {
    this.#counters.recover(this.#options.readRecords(isCounterKind));
  }

  #guard(): LogGuard {
    const { run, durablePosition: position } = this.#options.log;
    return { run, position, entries: this.#counters.newest };
  }

  #noteGuard(): void {
    const { folder, Failure, failed } = this.#options;
    if (this.failure !== null) return;
    try {
      folder.note(this.#guard());
    } catch (cause) {
      this.failure = new Failure(`${folder.directory} cannot be written: ${errorText(cause)}`, { cause });
      failed(this.failure);
    }
  }
}
