import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterDescription, ReplicaAddress } from "@destiny/client/cluster-description";
import type { EpochPage } from "@destiny/client/epochs/epoch-page";
import { OldEngineError } from "@destiny/client/epochs/errors";
import { lastSlotOf } from "@destiny/client/epochs/vouching";
import { fetchEpochPage } from "@destiny/client/links/fetch-epochs";
import { verifyRead } from "@destiny/client/reads/certified-reader";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { saveHandover } from "@destiny/node/configuration/chain-files";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { slotsBeforeHistory } from "@destiny/node/genesis/recorded-history";
import { encodeSpan, lastSlotIn } from "@destiny/node/host/history/questions";
import { readBeginning } from "./beginning.ts";
import { FindingError } from "./finding.ts";
import { HistoryEpochs } from "./history-epochs.ts";
import type { Page } from "./page-files.ts";

/** How long one machine may take to answer a request for handovers. */
const ANSWER_MILLIS = 5_000;
/** The pause after all members have been asked in vain. */
const RETRY_MILLIS = 500;

/**
 * The handovers in a follower's folder. They lead from the genesis to the newest epoch that has signed a page
 * of the folder.
 */
export class FollowedEpochs {
  readonly #dir: string;
  readonly #givenDescription: ClusterDescription;
  readonly #fetch: typeof fetchEpochPage;
  /** Null until the folder or a machine has given the genesis. */
  #epochs: HistoryEpochs | null = null;
  #obstacle: string | null = null;

  constructor(dir: string, given: ClusterDescription, fetch: typeof fetchEpochPage = fetchEpochPage) {
    this.#dir = dir;
    this.#givenDescription = given;
    this.#fetch = fetch;
  }

  /** The later of the given description and the folder's newest epoch. */
  get description(): ClusterDescription {
    return this.#epochs?.description ?? this.#givenDescription;
  }

  /** The configuration of each known epoch whose feature level this version has. */
  get all(): readonly Genesis[] {
    return this.#epochs?.all ?? [];
  }

  /** Why {@link reach} waits, as a clause; null if it does not. */
  get obstacle(): string | null {
    return this.#obstacle;
  }

  /**
   * Reads the genesis and the handovers of an existing folder, whose last page is `last`. Returns whether the
   * folder belongs to the given cluster.
   */
  async resume(last: Page): Promise<boolean> {
    try {
      this.#epochs = this.#readFromFolder();
    } catch (error) {
      if (!(error instanceof FindingError)) throw error;
      return verifyRead(this.#givenDescription, {
        ...last,
        topic: ReadTopic.History,
        question: encodeSpan(last),
      });
    }
    await this.#epochs.read(this.#dir); // What does not hold is fetched again.
    await this.#checkLastPage(this.#epochs, last);
    return true;
  }

  /** The known epochs, to which later ones are added. The folder must have the genesis. */
  known(): HistoryEpochs {
    this.#epochs ??= this.#readFromFolder();
    return this.#epochs;
  }

  /**
   * Throws if the folder ends with slots that only retired keys have certified. True pages must not follow
   * those slots.
   */
  async #checkLastPage(epochs: HistoryEpochs, last: Page): Promise<void> {
    if (epochs.vouchersOf(last).length > 0) return;
    // The page may be true although its handover is gone from the folder.
    const read = { ...last, topic: ReadTopic.History, question: encodeSpan(last), slot: lastSlotIn(last) };
    const isSigned = (slot: number) => verifyRead(this.description, { ...read, slot });
    if ((await isSigned(read.slot)) || !(await isSigned(0))) return;
    const end = lastSlotOf(this.description, this.#newestEpoch);
    throw new ConfigurationError(
      `${this.#dir} has slots up to ${read.slot} that retired keys have signed, whose epoch had ended by slot ${end}: choose another folder`,
    );
  }

  /** The first slot that the cluster's replicas have recorded. The folder must have the genesis. */
  firstSlot(): SequenceNumber {
    return slotsBeforeHistory(this.known().all) + 1;
  }

  /** Asks each member once for later epochs, until one has some. Returns whether any member has answered. */
  async look(signal: AbortSignal): Promise<boolean> {
    const { replicas, epoch = 0 } = this.description;
    let hasAnswer = false;
    for (const replica of replicas)
      if (this.#newestEpoch <= epoch && (await this.#askForHandovers(replica, signal))) hasAnswer = true;
    return hasAnswer;
  }

  /**
   * Stores the handovers up to the epoch of a verified description, however long its members take to give
   * them.
   */
  async reach({ replicas, epoch = 0 }: ClusterDescription, signal: AbortSignal): Promise<void> {
    for (let asked = 0; this.#newestEpoch < epoch; asked += 1) {
      if (asked > 0 && asked % replicas.length === 0) {
        this.#obstacle = `no replica gives ${this.#epochs === null ? "a genesis whose digest is the cluster's identity, and " : ""}the handover that ends epoch ${this.#newestEpoch}`;
        await sleep(RETRY_MILLIS, undefined, { signal });
      }
      await this.#askForHandovers(replicas[asked % replicas.length] as ReplicaAddress, signal);
    }
    this.#obstacle = null;
  }

  /** Why changes of the cluster may have made a slot unavailable, in sentences; null if they cannot have. */
  lossOf(slot: SequenceNumber): string | null {
    if (this.#epochs === null) return null;
    const first = this.firstSlot();
    if (slot < first) return `This cluster has recorded its history only from slot ${first} on.`;
    const epoch = this.#epochs.epochOf(slot);
    const then = this.#epochs.keysOf(epoch);
    const now = this.#epochs.keysOf(this.#newestEpoch);
    const machines = new Set(then.replicas.map(({ fingerprint }) => fingerprint));
    const newcomers = now.replicas.filter(({ fingerprint }) => !machines.has(fingerprint)).length;
    if (newcomers === 0) return null;
    const { n, oneCorrect } = now.faults;
    return (
      `Slot ${slot} is of epoch ${epoch}, and the cluster is in epoch ${this.#newestEpoch}. Since then ${newcomers} of its ${n} members ` +
      `${newcomers === 1 ? "has" : "have"} joined or got new keys. A new machine fetches only the last slots before it joins, and ${oneCorrect} members must have each page.`
    );
  }

  get #newestEpoch(): number {
    return this.#epochs?.handovers.length ?? 0;
  }

  #readFromFolder(): HistoryEpochs {
    return new HistoryEpochs(
      readBeginning(this.#dir, this.#givenDescription.cluster).identity,
      this.#givenDescription,
    );
  }

  /** Stores the valid handovers that one machine gives. Returns whether the machine has answered. */
  async #askForHandovers(
    { clientHost: host, clientPort: port }: ReplicaAddress,
    signal: AbortSignal,
  ): Promise<boolean> {
    const within = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MILLIS)]);
    // Any machine may answer, because handovers are verified by their signatures.
    const page = await this.#fetch({ host, port }, { after: this.#newestEpoch, signal: within }).catch(
      (error: Error) => error,
    );
    signal.throwIfAborted();
    if (page instanceof Error) return page instanceof OldEngineError;
    await this.#store(page);
    return true;
  }

  async #store({ identity, handovers }: EpochPage): Promise<void> {
    if (handovers.length === 0) return;
    if (this.#epochs === null && digestOf(identity) !== this.#givenDescription.cluster) return;
    this.#epochs ??= new HistoryEpochs(identity, this.#givenDescription);
    for (const handover of handovers) {
      if ((await this.#epochs.add(handover)) !== null) return;
      saveHandover(this.#dir, this.#newestEpoch, handover);
    }
  }
}
