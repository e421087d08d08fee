import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { attest } from "@destiny/signer/attestation";
import {
  type Attestation,
  SignerUnavailable,
  type SubsystemDescription,
  type TrustedSubsystem,
} from "@destiny/signer/connection/subsystem";
import { type Binding, refusalOf, withBinding } from "@destiny/signer/counters/binding";
import { isCounterKind, LoggedCounters } from "@destiny/signer/counters/logged-counters";
import { type CertifyOutcome, type CertifyRequest, isCounted } from "@destiny/signer/counters/request";
import type { Step, ThreshSign } from "@destiny/signer/counters/threshsign";
import type { IdentitySigner, SignerCryptography } from "@destiny/signer/cryptography";
import { openKeys } from "@destiny/signer/signer";
import { StoreFailure } from "../../store/file/disk-health.ts";
import { withAdvice } from "../../store/file/opening-errors.ts";
import type { Store } from "../../store/store.ts";
import type { EmbeddedFolder } from "./embedded-folder.ts";
import { readLastSigner } from "./last-signer.ts";
import type { LogGuard } from "./log-guard.ts";

export interface EmbeddedSignerOptions {
  readonly folder: EmbeddedFolder;
  readonly store: Store;
  readonly dataDirectory: string;
  readonly cryptography: SignerCryptography;
  /** The epoch in which the replica is to sign. */
  readonly epoch: number;
  /** Whether the cluster's protocol relies on counters. */
  readonly hasCounters: boolean;
  /** What the operator can do if the counters are lost. */
  readonly remedy: string;
  /** Throws if this is not the replica's signer. Called before anything is written. */
  readonly check: (description: SubsystemDescription) => void;
  readonly failed: (error: Error) => void;
}

/**
 * A signer in the replica's process (docs/adr/write-ahead.md). Its counters become durable in the same write as the
 * records that they depend on. Closing the store and then the folder closes the signer.
 */
export class EmbeddedSigner implements TrustedSubsystem {
  readonly tier = "T0";
  readonly #options: EmbeddedSignerOptions;
  readonly #machine: ThreshSign;
  readonly #identity: IdentitySigner;
  readonly #counters: LoggedCounters;
  description: SubsystemDescription;
  readonly certifyThen: TrustedSubsystem["certifyThen"];
  /** The answers of {@link certifyThen} that wait, in order, until the log and the guard have reached a position. */
  readonly #held: { readonly position: number; readonly answer: () => void }[] = [];
  /** Settles with the newest call of {@link certify}. */
  #previous: Promise<unknown> | undefined;
  #failure: StoreFailure | null = null;

  private constructor(options: EmbeddedSignerOptions) {
    const { folder, store, cryptography } = options;
    const { machine, identity, born } = openKeys(folder.key, this.tier, cryptography);
    if (folder.binding !== undefined) machine.advance(folder.binding);
    this.#options = options;
    this.#machine = machine;
    this.#identity = identity;
    this.#counters = new LoggedCounters(machine, born.bootEpoch, store);
    this.description = withBinding(born, machine.binding);
    // BLS shares take too long to be made on the event loop.
    this.certifyThen = folder.key.scheme === "list" ? this.#certifyThen.bind(this) : undefined;
  }

  /** Every step can be repeated after a crash. Throws `ConfigurationError`, or `StoreFailure`. */
  static async open(options: EmbeddedSignerOptions): Promise<EmbeddedSigner> {
    const { folder, store, epoch } = options;
    const signer = new EmbeddedSigner(options);
    options.check(signer.description);
    const minimumEpoch = Math.max(folder.minimumEpoch, store.epoch, epoch);
    // A signer of an earlier epoch must write nothing: the log may have its entries of a later epoch under the same keys.
    if (signer.#epoch >= minimumEpoch) await signer.#restoreCounters();
    folder.start(signer.#guard(), minimumEpoch);
    store.onDurable(() => {
      signer.#noteGuard();
      signer.#release();
    });
    return signer;
  }

  async certify(requests: readonly CertifyRequest[]): Promise<readonly CertifyOutcome[]> {
    const { store } = this.#options;
    const signing = this.#machine.signAll(requests.map((request) => this.#step(request)));
    // Waiting for the previous call keeps the answers in order when shares are made on other threads.
    const answer = Promise.all([signing, store.whenDurable(store.urgentPosition), this.#previous]);
    this.#previous = answer.then(ignore, ignore);
    const [outcomes] = await answer;
    if (this.#failure !== null) throw this.#failure;
    return outcomes;
  }

  async advance(next: Binding): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    const outcome = this.#counters.advance(next);
    if (outcome === "refused") throw refusalOf(next, this.description);
    if (outcome === "repeated") return;
    try {
      // The log has entries of this epoch already if the folder is an old copy.
      this.#recover();
      this.#options.folder.advance(next);
    } catch (cause) {
      this.#failure = new StoreFailure(`the signer has not entered epoch ${next.epoch}`, { cause });
      throw cause;
    }
    this.description = withBinding(this.description, next);
    this.#noteGuard();
  }

  async attest(nonce: Uint8Array): Promise<Attestation> {
    return attest(this.description, nonce, this.#identity);
  }

  async close(): Promise<void> {}

  get #epoch(): number {
    return this.description.preamble.configuration;
  }

  #certifyThen(request: CertifyRequest, answer: (outcome: CertifyOutcome) => void): void {
    const outcome = this.#machine.sign(this.#step(request));
    this.#held.push({ position: this.#options.store.urgentPosition, answer: () => answer(outcome) });
    if (this.#held.length === 1) this.#release();
  }

  #release(): void {
    const { durablePosition } = this.#options.store;
    while (this.#failure === null && (this.#held[0]?.position ?? Number.POSITIVE_INFINITY) <= durablePosition)
      this.#held.shift()?.answer();
  }

  #step(request: CertifyRequest): Step {
    const { store, folder } = this.#options;
    const { configuration: epoch } = this.description.preamble;
    // The log drops all entries when an epoch begins, so a counter may move only in the log of its own epoch.
    if ((epoch !== store.epoch || epoch < folder.minimumEpoch) && isCounted(request.kind))
      throw new SignerUnavailable(`the replica's log does not have the counters of epoch ${epoch}`);
    return this.#counters.step(request);
  }

  /** Reads the counters from the log, and adds to the log what only the folder has. */
  async #restoreCounters(): Promise<void> {
    const { folder, store } = this.#options;
    const journaled = folder.journal?.entries ?? [];
    const guarded = folder.journal === null ? this.#entriesOfLostLog() : [];
    // A store that replaces a lost one begins in epoch 0, and would drop the entries when it enters this epoch.
    if (journaled.length + guarded.length > 0 && store.epoch < this.#epoch)
      await store.beginEpoch(this.#epoch);
    this.#recover();
    this.#counters.takeOver(journaled);
    this.#counters.adopt(guarded);
    await store.whenDurable(store.barrier());
  }

  /** The guard's entries, unless the log has all counters. The guard may be ahead of that log, with entries whose records are lost. */
  #entriesOfLostLog(): readonly Uint8Array[] {
    const { folder, store, dataDirectory, hasCounters, remedy } = this.#options;
    const { bootEpoch } = this.description;
    // Another signer has overwritten the entries, if it has served with this log meanwhile.
    const isOwnLog = folder.run === store.run && (readLastSigner(dataDirectory) ?? bootEpoch) === bootEpoch;
    if (isOwnLog || !hasCounters) return [];
    if (folder.guardedEntries !== null) return folder.guardedEntries;
    throw new ConfigurationError(
      `The signer in ${folder.directory} has lost its newest counters: the machine went down while the replica ran, ` +
        `and ${dataDirectory} is not the data that had the counters. Put that data back, or ${remedy}.`,
    );
  }

  #recover(): void {
    const { store, dataDirectory } = this.#options;
    this.#counters.recover(withAdvice(dataDirectory, () => [...store.records(isCounterKind)]));
  }

  #guard(): LogGuard {
    const { run, durablePosition: position } = this.#options.store;
    return { run, position, entries: this.#counters.newest };
  }

  #noteGuard(): void {
    const { folder, failed } = this.#options;
    if (this.#failure !== null) return;
    try {
      folder.note(this.#guard());
    } catch (cause) {
      const message = `${folder.directory} cannot be written: ${(cause as Error).message}`;
      this.#failure = new StoreFailure(message, { cause });
      failed(this.#failure);
    }
  }
}

function ignore(): void {}
