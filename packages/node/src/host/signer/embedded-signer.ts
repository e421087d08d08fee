import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { attest } from "@destiny/signer/attestation";
import type { TrustedSubsystem } from "@destiny/signer/connection/subsystem";
import { type Binding, refusalOf, withBinding } from "@destiny/signer/counters/binding";
import { isCounterKind, LoggedCounters } from "@destiny/signer/counters/logged-counters";
import type { CertifyOutcome, CertifyRequest } from "@destiny/signer/counters/request";
import type { SignerCryptography } from "@destiny/signer/cryptography";
import { openKeys } from "@destiny/signer/signer";
import { StoreFailure } from "../../store/file/disk-health.ts";
import type { Store } from "../../store/store.ts";
import type { EmbeddedFolder, Guard } from "./embedded-folder.ts";

export interface EmbeddedSignerOptions {
  readonly folder: EmbeddedFolder;
  readonly store: Store;
  readonly cryptography: SignerCryptography;
  /** Whether the cluster's protocol relies on counters. */
  readonly hasCounters: boolean;
  /** What the operator can do if the counters are lost. */
  readonly remedy: string;
  readonly failed: (error: Error) => void;
}

/**
 * Opens a signer in the replica's process (tier T0). Its counters become durable in the same write as the records
 * that they depend on. Closing the store and the folder closes the signer. Throws `ConfigurationError`
 * or `DamagedRecordError`.
 */
export async function openEmbeddedSigner(options: EmbeddedSignerOptions): Promise<TrustedSubsystem> {
  const { folder, store, cryptography } = options;
  const { machine, identity, born } = openKeys(folder.key, "T0", cryptography);
  const counters = new LoggedCounters(machine, born.bootEpoch, store);
  const guard = () => ({ run: store.run, position: store.durablePosition, entries: counters.newest });
  const recover = (): void => counters.recover(store.records(isCounterKind));
  let { binding } = folder;
  if (binding !== undefined) machine.advance(binding);
  recover();
  if (counters.newest.length === 0) moveCountersIntoLog(counters, options);
  await store.whenDurable(store.barrier());
  folder.save(guard(), binding);
  const answers = new Answers(options, guard);
  const certifyThen = (request: CertifyRequest, answer: (outcome: CertifyOutcome) => void): void => {
    const outcome = machine.sign(counters.step(request));
    answers.whenDurable(() => answer(outcome));
  };
  let previous: Promise<unknown> | undefined;
  return {
    tier: "T0",
    get description() {
      return withBinding(born, machine.binding);
    },
    async certify(requests) {
      const signing = machine.signAll(requests.map((request) => counters.step(request)));
      // Waiting for the previous call keeps the answers in order when shares are made on other threads.
      const answer = Promise.all([signing, store.whenDurable(store.urgentPosition), previous]);
      previous = answer.then(
        () => undefined,
        () => undefined,
      );
      const [outcomes] = await answer;
      if (answers.isBroken) throw new StoreFailure(`${folder.directory} cannot be written`);
      return outcomes;
    },
    // BLS shares take too long to be made on the event loop.
    certifyThen: folder.key.scheme === "list" ? certifyThen : undefined,
    async advance(next: Binding) {
      const outcome = counters.advance(next);
      if (outcome === "refused") throw refusalOf(next, withBinding(born, machine.binding));
      if (outcome === "repeated") return;
      binding = next;
      // The log has entries of this epoch already if the folder is an old copy.
      recover();
      folder.save(guard(), binding);
    },
    attest: async (nonce) => attest(withBinding(born, machine.binding), nonce, identity),
    close: async () => undefined,
  };
}

/** Holds the signer's answers, in order, until their counters are in the durable log and in the folder's guard. */
class Answers {
  /** Whether the guard could not be written. No answer may leave any more. */
  isBroken = false;
  readonly #store: Store;
  readonly #held: { readonly position: number; readonly answer: () => void }[] = [];

  constructor({ store, folder, failed }: EmbeddedSignerOptions, guard: () => Guard) {
    this.#store = store;
    store.onDurable((position) => {
      try {
        folder.note(guard());
      } catch (cause) {
        this.isBroken = true;
        failed(
          new StoreFailure(`${folder.directory} cannot be written: ${(cause as Error).message}`, { cause }),
        );
      }
      this.#release(position);
    });
  }

  /** Calls `answer` once all urgent records that the log has now are durable. */
  whenDurable(answer: () => void): void {
    this.#held.push({ position: this.#store.urgentPosition, answer });
    if (this.#held.length === 1) this.#release(this.#store.durablePosition);
  }

  #release(durable: number): void {
    while (!this.isBroken && (this.#held[0]?.position ?? Number.POSITIVE_INFINITY) <= durable)
      this.#held.shift()?.answer();
  }
}

/** For a log without entries of this signer: the counters are in a journal, or the log is new, or no counter has moved. */
function moveCountersIntoLog(counters: LoggedCounters, options: EmbeddedSignerOptions): void {
  const { folder, store, hasCounters, remedy } = options;
  if (folder.journal !== null) return counters.takeOver(folder.journal.entries);
  if (folder.run === store.run || !hasCounters) return;
  if (folder.guardedEntries !== null) return counters.adopt(folder.guardedEntries);
  throw new ConfigurationError(
    `The signer in ${folder.directory} has lost its newest counters: the machine went down while the replica ran, ` +
      `and the log that had the counters is gone. Put the replica's data back, or ${remedy}.`,
  );
}
