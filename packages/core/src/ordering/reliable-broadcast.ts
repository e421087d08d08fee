import type { FaultModel } from "../kernel/fault-model.ts";
import type { Digest, ReplicaId } from "../kernel/ids.ts";
import { ReplicaSet } from "../kernel/replica-set.ts";

export interface ReliableBroadcastOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  /** Broadcasts this replica's vote. */
  readonly vote: (type: "echo" | "ready", digest: Digest) => void;
}

/** A batch that one replica broadcasts. */
export interface Broadcastable {
  readonly digest: Digest;
  readonly proposer: ReplicaId;
}

/**
 * Bracha's reliable broadcast of one replica's batch (dispel.md 3). If one correct replica delivers a batch,
 * all correct replicas deliver the same batch. A replica echoes the first batch from the proposer, votes
 * ready after a quorum of echoes or f + 1 ready votes, and delivers after a quorum of ready votes.
 */
export class ReliableBroadcast<Batch extends Broadcastable> {
  readonly #options: ReliableBroadcastOptions;
  readonly #faults: FaultModel;
  readonly #echoes = new Tally();
  readonly #readies = new Tally();
  /**
   * The first batch received from the proposer, and (`#second`) the certified batch if that is another one.
   */
  #first: Batch | null = null;
  #second: Batch | null = null;
  #isReady = false;
  #certified: Digest | null = null;

  constructor(options: ReliableBroadcastOptions) {
    this.#options = options;
    this.#faults = options.faults;
  }

  /** The digest of the batch that all correct replicas deliver, once it is known. */
  get certified(): Digest | null {
    return this.#certified;
  }

  get delivered(): Batch | null {
    return this.#certified === null ? null : (this.has(this.#certified) ?? null);
  }

  /** The first batch received. A correct proposer sends no other. */
  get first(): Batch | null {
    return this.#first;
  }

  has(digest: Digest): Batch | undefined {
    if (this.#first?.digest === digest) return this.#first;
    return this.#second?.digest === digest ? this.#second : undefined;
  }

  /** Whether a replica is known to have the batch. */
  isEchoedBy(replica: ReplicaId): boolean {
    return this.#echoes.has(replica);
  }

  keep(batch: Batch): void {
    if (this.#first === null || this.#first.digest === batch.digest) this.#first = batch;
    else this.#second = batch;
  }

  /** Echoes a batch that is valid and logged. The proposal itself counts as the proposer's echo. */
  echo({ digest, proposer }: Broadcastable): void {
    const { self, vote } = this.#options;
    this.onEcho(proposer, digest);
    if (this.#echoes.has(self)) return;
    vote("echo", digest);
    this.onEcho(self, digest);
  }

  onEcho(from: ReplicaId, digest: Digest): void {
    if (this.#echoes.count(from, digest) >= this.#faults.quorum) this.#ready(digest);
  }

  onReady(from: ReplicaId, digest: Digest): void {
    if (this.#isReady && this.#certified !== null) return;
    const count = this.#readies.count(from, digest);
    const { quorum, oneCorrect } = this.#faults;
    if (count >= oneCorrect) this.#ready(digest);
    if (count >= quorum) this.#certified = digest;
  }

  /** Marks a digest as certified, given other evidence that correct replicas have delivered its batch. */
  certify(digest: Digest): void {
    this.#certified = digest;
  }

  #ready(digest: Digest): void {
    if (this.#isReady) return;
    this.#isReady = true;
    const { self, vote } = this.#options;
    // After a restart, this replica's ready vote may already have been restored from the log.
    if (this.#readies.has(self)) return;
    vote("ready", digest);
    this.onReady(self, digest);
  }
}

/** Counts votes by digest. Only the first vote of each replica counts. */
export class Tally extends ReplicaSet {
  /**
   * The digest of the first vote, and (`#count`) the votes for it. Without faults there is no other digest.
   */
  #digest: Digest | null = null;
  #count = 0;
  #others: Map<Digest, number> | null = null;

  /** Adds a vote. Returns the new count for its digest, or 0 if the replica had already voted. */
  count(from: ReplicaId, digest: Digest): number {
    if (!this.add(from)) return 0;
    this.#digest ??= digest;
    if (digest === this.#digest) {
      this.#count += 1;
      return this.#count;
    }
    this.#others ??= new Map();
    const count = (this.#others.get(digest) ?? 0) + 1;
    this.#others.set(digest, count);
    return count;
  }
}
