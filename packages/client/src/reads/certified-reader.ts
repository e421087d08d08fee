import { randomBytes, randomInt } from "node:crypto";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { ClientId } from "@destiny/core/wire/clients/client-id";
import { type CertifiedRead, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { QUESTION_BYTES_MAX } from "@destiny/core/wire/clients/read-messages";
import { toDigest, unlessMalformed } from "@destiny/core/wire/reader";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import { ClosedError, ReadRefusedError } from "../client-errors.ts";
import type { ClusterDescription } from "../cluster-description.ts";
import { EpochVerifiers, type GivenVerifiers } from "../epochs/epoch-proofs.ts";
import { findVoucher, followLineage, type Lineage } from "../epochs/lineage.ts";
import { notifyEpoch, type OnEpoch } from "../epochs/on-epoch.ts";
import { drawClientId } from "../links/client-identity.ts";
import { LinkPool, type LinkSource } from "../links/link-pool.ts";
import { type ProofVerifier, verifierFor, withProofs } from "../proof-verifier.ts";
import { Ranking } from "../ranking/ranking.ts";
import { type ClientKey, callerOf } from "../users/client-key.ts";
import { PROCESS_READS } from "./process-reads.ts";
import { ReadLinks } from "./read-links.ts";
import { RunningRead } from "./running-read.ts";

/**
 * After this time a reader asks the next replica first. A faulty replica could otherwise slow the reader down
 * with answers that are valid but short or old.
 */
const ROTATION_MILLIS = 10_000;

export interface CertifiedReaderOptions {
  readonly cluster: ClusterDescription;
  /**
   * Seed of the client's Ed25519 key, 32 bytes. Without a seed or a key, a new key is made, for clusters that
   * admit anyone.
   */
  readonly seed?: Uint8Array | undefined;
  readonly key?: ClientKey | undefined;
  /** The id under which the reader says hello, if it shares the links of a `Client`. */
  readonly client?: ClientId | undefined;
  /**
   * Opens the links to the replicas. A pool has only one link for each key and replica, so a program that has
   * a `Client` with the same key must use that client's `reader`.
   */
  readonly links?: LinkSource | undefined;
  /** A verifier for certificates, which the caller closes. If absent, the reader opens its own verifier. */
  readonly proofs?: GivenVerifiers | undefined;
  /** A simulation passes its own clock and timers. */
  readonly timing?: Timing;
  /** The line of the `Client` whose links the reader shares. */
  readonly line?: Timing;
  /** Whether `links` lead through gateways. */
  readonly isRelayed?: boolean | undefined;
  /** The replica that is asked first; a random one by default. */
  readonly first?: ReplicaId | undefined;
  /** Returns the ranking of the `Client` whose links the reader shares. */
  readonly ranking?: (() => Ranking) | undefined;
  /** Returns the replica from which streams read. While there is none, they read from `first`. */
  readonly home?: (() => ReplicaId | null) | undefined;
  /**
   * Called with the content of a new `client.json` when the reader has followed the cluster to a later epoch.
   */
  readonly onEpoch?: OnEpoch | undefined;
}

export interface ReadOptions {
  /** Cancels the read: the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Returns whether the question that a replica has answered fits the caller's request. A replica turns each
   * request, such as "the events after 7", into an exact question, such as "the events 8 to 12". The
   * certificate proves only the answer to that question, and a faulty replica may choose any question. A
   * `DecodeError` counts as false.
   */
  readonly accepts: (question: Uint8Array) => boolean;
  /** The replica that is asked first; by default the one that has answered last. */
  readonly first?: ReplicaId | undefined;
  /** A replica that stays among those that a waiting read asks. */
  readonly preferred?: ReplicaId | undefined;
  /** Whether a replica must not be asked. */
  readonly skips?: ((replica: ReplicaId) => boolean) | undefined;
  /** Called with the replica whose answer the read accepts. */
  readonly onAnswer?: ((replica: ReplicaId) => void) | undefined;
  /** Called with each `ReadRefusal` of a replica. A single refusal has no proof, so the read continues. */
  readonly onRefusal?: ((replica: ReplicaId, refusal: number) => void) | undefined;
  /**
   * Limits the read to this epoch: the read rejects with {@link EpochEndedError} as soon as the reader is in
   * another.
   */
  readonly within?: ClusterDescription | undefined;
}

/** A read has outlasted the epoch to which it was limited. */
export class EpochEndedError extends Error {
  override readonly name = "EpochEndedError";
}

/**
 * A read that has not settled. The read restarts in each epoch, so its answer is verified only with the keys
 * of the newest known epoch.
 */
interface PendingRead {
  readonly start: (first: ReplicaId) => void;
  readonly stop: () => void;
  readonly fail: (error: unknown) => void;
}

/**
 * Makes certified reads: any one replica sends an answer with a certificate of f + 1 replicas, and nothing is
 * ordered. The reader asks other replicas if one fails or is slow.
 */
export class CertifiedReader {
  readonly isRelayed: boolean;
  readonly timing: Timing;
  /** The clock for the waits for replicas. */
  readonly line: Timing;
  /** The public key that signs the requests. */
  readonly key: Digest;
  /** The reader that private events name: the key, or its user. */
  readonly caller: Digest;
  readonly user: ClientKey["user"];
  readonly #links: ReadLinks;
  readonly #closeListeners = new Set<() => void>();
  readonly #pendingReads = new Set<PendingRead>();
  readonly #proofs: EpochVerifiers;
  readonly #stopFollowing: (() => void) | undefined;
  #cluster: ClusterDescription;
  readonly #home: () => ReplicaId;
  readonly #ranking: () => Ranking;
  #firstReplica: ReplicaId;
  #rotateAt = Number.POSITIVE_INFINITY;
  #closedBy: Error | undefined;

  constructor({
    cluster,
    seed,
    key,
    client,
    links,
    proofs,
    first,
    home,
    ranking = () => new Ranking(this.#cluster.faults.n),
    onEpoch,
    isRelayed = false,
    timing = REAL_TIMING,
    line,
  }: CertifiedReaderOptions) {
    this.isRelayed = isRelayed;
    this.timing = timing;
    this.#ranking = ranking;
    const signer = key ?? openEd25519().keyFromSeed(seed ?? randomBytes(32));
    this.key = toDigest(signer.publicKey);
    this.caller = callerOf(signer);
    this.user = key?.user;
    const pool: LinkSource = links ?? new LinkPool(cluster);
    this.line = line ?? pool.line ?? timing;
    this.#cluster = pool.epochs?.newerOf(cluster) ?? cluster;
    this.#links = new ReadLinks(
      { preamble: cluster, key: signer, pool, timing },
      client ?? drawClientId(signer),
    );
    this.#proofs = new EpochVerifiers(cluster, proofs);
    this.#proofs.enter(this.#cluster);
    const initial = first ?? randomInt(this.#cluster.faults.n);
    this.#firstReplica = initial;
    this.#home = () => home?.() ?? initial;
    this.#stopFollowing = pool.epochs?.listen({
      leave: () => {
        for (const { stop } of this.#pendingReads) stop();
        this.#links.close();
      },
      enter: (next) => {
        this.#cluster = next;
        this.#proofs.enter(next);
        this.#firstReplica %= next.faults.n;
        for (const { start } of this.#pendingReads) start(this.#firstReplica);
        notifyEpoch(onEpoch, next);
      },
    });
  }

  /** Opens the links again, and repeats the pending reads. */
  reconnect(): void {
    for (const { stop } of this.#pendingReads) stop();
    this.#links.close();
    for (const { start } of this.#pendingReads) start(this.#firstReplica);
  }

  /** The description of the newest epoch that the reader knows. */
  get cluster(): ClusterDescription {
    return this.#cluster;
  }

  /** The replica from which streams read. */
  get home(): ReplicaId {
    return this.#home() % this.#cluster.faults.n;
  }

  /** For requests to single replicas, whose answers this reader does not verify. */
  get links(): Pick<ReadLinks, "start" | "client" | "closeUnused"> {
    return this.#links;
  }

  /**
   * Stops and starts a user of {@link links} whenever the links are replaced, until the returned function is
   * called. Throws `ClosedError`.
   */
  attach(user: PendingRead): () => void {
    if (this.#closedBy !== undefined) throw this.#closedBy;
    this.#pendingReads.add(user);
    return () => void this.#pendingReads.delete(user);
  }

  /** The replicas that cannot be reached at present, each with the reason. */
  get troubles(): ReadonlyMap<ReplicaId, string> {
    return this.#links.troubles;
  }

  /**
   * Resolves with a verified answer as soon as a replica has one, however long that takes. Rejects with
   * `ReadRefusedError` if f + 1 replicas refuse the request, with `ClosedError`, or with the signal's reason.
   */
  read(
    topic: number,
    request: Uint8Array,
    { signal, accepts, first, preferred, skips, onAnswer, onRefusal, within }: ReadOptions,
  ): Promise<CertifiedRead> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      this.#checkRequest(request);
      let running: RunningRead | undefined;
      const end = (): void => {
        running?.stop();
        signal?.removeEventListener("abort", abort);
        this.#pendingReads.delete(reading);
      };
      const fail = (error: unknown): void => {
        end();
        reject(error);
      };
      const abort = (): void => fail(signal?.reason);
      const start = (position: ReplicaId): void => {
        if (within !== undefined && within !== this.#cluster) return fail(new EpochEndedError());
        running = new RunningRead({
          faults: this.cluster.faults,
          timing: this.line,
          first: position % this.cluster.faults.n,
          others: () => this.#ranking().besides(position),
          preferred,
          skips,
          onRefusal,
          poll: (replica, done) => this.#links.start({ replica, topic, request, done }),
          holds: async (read) =>
            unlessMalformed(() => accepts(read.question)) === true && this.#proofs.isRead(topic, read),
          resolve: (read, replica) => {
            end();
            this.#firstReplica = replica;
            onAnswer?.(replica);
            PROCESS_READS.add("past");
            resolve(read);
          },
          reject: fail,
        });
      };
      const reading = { start, stop: () => running?.stop(), fail };
      signal?.addEventListener("abort", abort);
      this.#pendingReads.add(reading);
      start(first ?? this.#chooseFirstReplica());
    });
  }

  /**
   * Registers a function that is called when the reader closes. Returns the function that removes the
   * listener.
   */
  onClose(listener: () => void): () => void {
    this.#closeListeners.add(listener);
    return () => void this.#closeListeners.delete(listener);
  }

  /** Rejects all reads with `ClosedError`, and closes the links. With an `error`, reads and streams fail with it. */
  async close(error?: Error): Promise<void> {
    this.#closedBy ??= error ?? new ClosedError("the connection was closed");
    if (error === undefined) for (const listener of this.#closeListeners) listener();
    for (const { fail } of this.#pendingReads) fail(this.#closedBy);
    this.#links.close();
    this.#stopFollowing?.();
    await this.#proofs.close();
  }

  #checkRequest(request: Uint8Array): void {
    if (this.#closedBy !== undefined) throw this.#closedBy;
    if (this.cluster.replyScheme.kind === "plain") throw new ReadRefusedError(ReadRefusal.Unsupported);
    if (request.length > QUESTION_BYTES_MAX) throw new ReadRefusedError(ReadRefusal.Malformed);
  }

  #chooseFirstReplica(): ReplicaId {
    const now = this.timing.runningMillis();
    if (now >= this.#rotateAt) this.#firstReplica = (this.#firstReplica + 1) % this.cluster.faults.n;
    if (now >= this.#rotateAt || !Number.isFinite(this.#rotateAt)) this.#rotateAt = now + ROTATION_MILLIS;
    return this.#firstReplica;
  }
}

/** A certified read that has been saved. */
interface SavedRead extends CertifiedRead {
  readonly topic: number;
  /**
   * The last slot that the answer is about, which the caller must know from the question or the answer. The
   * keys of an ended epoch count only if this slot is given, and is not after that epoch's end.
   */
  readonly slot?: number | undefined;
  /** The answer to `GET /epochs`, if the read is of a later epoch than the description. */
  readonly epochs?: Lineage | undefined;
}

/**
 * Verifies offline that f + 1 replicas of the cluster have certified this answer to this question. Passing
 * `proofs` avoids opening a new verifier.
 */
export async function verifyRead(
  cluster: ClusterDescription,
  read: SavedRead,
  proofs?: ProofVerifier,
): Promise<boolean> {
  const { topic, slot = Number.POSITIVE_INFINITY, epochs } = read;
  const holds = (keys: ClusterDescription): Promise<boolean | null> =>
    withProofs(keys, verifierFor(keys, cluster, proofs), (verifier) => verifier.isRead(topic, read));
  return (await findVoucher(await followLineage(cluster, epochs), () => slot, holds)) !== null;
}
