import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { Tallies } from "@destiny/core/ordering/tallies";

export interface ReliableBroadcastsOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  /** The number of broadcasts. Their indexes begin at 0. */
  readonly count: number;
  /** Sends this replica's vote in one broadcast to all peers. */
  readonly vote: (index: number, type: "echo" | "ready", digest: Digest) => void;
}

/** A batch that one replica broadcasts. */
export interface Broadcastable {
  readonly digest: Digest;
  readonly proposer: ReplicaId;
}

/**
 * Independent runs of Bracha's reliable broadcast, each of one replica's batch (dispel.md 3). If one correct
 * replica delivers a batch, all correct replicas deliver the same batch. A replica echoes the first batch
 * from the proposer, votes ready after a quorum of echoes or f + 1 ready votes, and delivers after a quorum
 * of ready votes. Each array holds one element per broadcast, because one message has votes for many
 * broadcasts.
 */
export class ReliableBroadcasts<Batch extends Broadcastable> {
  readonly #options: ReliableBroadcastsOptions;
  readonly #faults: FaultModel;
  readonly #echoes: Tallies;
  readonly #readies: Tallies;
  /**
   * The first batch received from the proposer, and (`#second`) the certified batch if that is another one.
   */
  readonly #first: (Batch | undefined)[];
  readonly #second: (Batch | undefined)[] = [];
  /** 1 once this replica is ready. */
  readonly #isReady: Uint8Array;
  readonly #certified: (Digest | null)[];

  constructor(options: ReliableBroadcastsOptions) {
    const { faults, count } = options;
    this.#options = options;
    this.#faults = faults;
    this.#echoes = new Tallies(faults.n, count);
    this.#readies = new Tallies(faults.n, count);
    this.#first = new Array<Batch | undefined>(count).fill(undefined);
    this.#isReady = new Uint8Array(count);
    this.#certified = new Array<Digest | null>(count).fill(null);
  }

  /** The digest of the batch that all correct replicas deliver, once it is known. */
  certified(index: number): Digest | null {
    return this.#certified[index] ?? null;
  }

  /** Whether this replica holds the certified batch. */
  isDelivered(index: number): boolean {
    const certified = this.certified(index);
    return certified !== null && this.find(index, certified) !== undefined;
  }

  /** The first batch received. A correct proposer sends no other. */
  first(index: number): Batch | null {
    return this.#first[index] ?? null;
  }

  find(index: number, digest: Digest): Batch | undefined {
    if (this.#first[index]?.digest === digest) return this.#first[index];
    return this.#second[index]?.digest === digest ? this.#second[index] : undefined;
  }

  /** Whether a replica is known to have the batch. */
  isEchoedBy(index: number, replica: ReplicaId): boolean {
    return this.#echoes.has(index, replica);
  }

  keep(index: number, batch: Batch): void {
    const first = this.first(index);
    if (first === null || first.digest === batch.digest) this.#first[index] = batch;
    else this.#second[index] = batch;
  }

  /** Echoes a batch that is valid and logged. The proposal itself counts as the proposer's echo. */
  echo(index: number, { digest, proposer }: Broadcastable): void {
    const { self, vote } = this.#options;
    this.onEcho(index, proposer, digest);
    if (this.#echoes.has(index, self)) return;
    vote(index, "echo", digest);
    this.onEcho(index, self, digest);
  }

  onEcho(index: number, from: ReplicaId, digest: Digest): void {
    if (this.#echoes.count(index, from, digest) >= this.#faults.quorum) this.#ready(index, digest);
  }

  onReady(index: number, from: ReplicaId, digest: Digest): void {
    if (this.#isReady[index] === 1 && this.#certified[index] !== null) return;
    const count = this.#readies.count(index, from, digest);
    const { quorum, oneCorrect } = this.#faults;
    if (count >= oneCorrect) this.#ready(index, digest);
    if (count >= quorum) this.#certified[index] = digest;
  }

  /** Marks a digest as certified, given other evidence that correct replicas have delivered its batch. */
  certify(index: number, digest: Digest): void {
    this.#certified[index] = digest;
  }

  #ready(index: number, digest: Digest): void {
    if (this.#isReady[index] === 1) return;
    this.#isReady[index] = 1;
    const { self, vote } = this.#options;
    // After a restart, this replica's ready vote may already have been restored from the log.
    if (this.#readies.has(index, self)) return;
    vote(index, "ready", digest);
    this.onReady(index, self, digest);
  }
}
