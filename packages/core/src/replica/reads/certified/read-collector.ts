import { ShareCollection } from "../../../effects/share-collection.ts";
import { BoundedMap } from "../../../kernel/containers/bounded-map.ts";
import type { FaultModel } from "../../../kernel/fault-model.ts";
import { type Digest, peersOf, type ReplicaId } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { ReadClaim } from "../../../wire/claim.ts";
import type { CertifiedRead } from "../../../wire/clients/client-reads.ts";
import { ANSWER_BYTES_MAX, ReadAsk, type ReadShare, subjectOf } from "../../../wire/clients/read-messages.ts";
import { costOf, measuredCostOf } from "../../base/read-budget.ts";
import type { ReadSource } from "../../base/read-source.ts";
import type { OwnShares } from "./own-shares.ts";
import type { ReadSignerOptions } from "./read-signer.ts";

/** The maximum size of the cache of certified answers, which other readers may ask for too: 16 MiB. */
const CACHE_BYTES_MAX = 16_777_216;
/** The estimated overhead of one cached answer, in addition to its bytes. */
const ENTRY_BYTES = 2_048;
const ASK_AGAIN_TICKS = 4;
const GIVE_UP_TICKS = 40;
/** So many shares of each peer are kept for collections that have not begun. */
const EARLY_SHARES_KEPT = 128;

type Share = Pick<ReadShare, "subject" | "answer" | "share">;

export interface ReadCollectorOptions extends ReadSignerOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
}

/** Gets the certified answer, or null if there is none. */
type Done = (read: CertifiedRead | null) => void;

/** One read whose answer is being certified, with the signature shares collected so far. */
interface Collection {
  readonly ask: ReadAsk;
  readonly answer: Uint8Array;
  readonly claim: ReadClaim;
  readonly shares: ShareCollection;
  /** The peers that have not sent a share for this read. */
  readonly unheard: Set<ReplicaId>;
  readonly waiting: Done[];
  age: number;
}

/**
 * Gets certificates for this replica's answers: asks the peers for shares, combines f + 1, and caches the
 * result.
 */
export class ReadCollector {
  readonly #options: ReadCollectorOptions;
  readonly #collections = new Map<Digest, Collection>();
  /** The certified answers by the digest of topic and question, oldest first. */
  readonly #cache = new Map<Digest, CertifiedRead>();
  #cacheBytes = 0;
  readonly #ownShares: OwnShares;
  /** A peer that follows a reader may execute and sign a page before this replica does. */
  readonly #earlyShares = new Map<ReplicaId, BoundedMap<Digest, Share>>();

  constructor(options: ReadCollectorOptions, ownShares: OwnShares) {
    this.#ownShares = ownShares;
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#collections.size === 0;
  }

  /**
   * Answers a question and gets the answer certified. Calls `done` once, now or later. Returns the units of
   * work spent.
   */
  certify(source: ReadSource, question: Uint8Array, done: Done): number {
    const subject = subjectOf(source.topic, question, this.#options.hash);
    const running = this.#collections.get(subject);
    const cached = this.#cache.get(subject);
    if (running !== undefined) running.waiting.push(done);
    else if (cached !== undefined) done(cached);
    if (running !== undefined || cached !== undefined) return measuredCostOf(source);

    const answer = source.answer(question);
    if (typeof answer === "string") {
      done(null);
      return 1 + measuredCostOf(source);
    }
    if (answer.length > ANSWER_BYTES_MAX) done(null);
    else if (source.isUncertified) done({ question, answer, certificate: new Uint8Array(0) });
    else this.#beginCollection(subject, new ReadAsk({ topic: source.topic, question }), answer, done);
    return costOf(source, question, answer);
  }

  onShare(from: ReplicaId, { subject, answer, share }: Share): void {
    const collection = this.#collections.get(subject);
    if (collection === undefined)
      return this.#keepEarly(from, { subject, answer, share: new Uint8Array(share) });
    if (!collection.unheard.delete(from)) return;
    if (answer !== collection.claim.answer) return this.#options.port.report(from, Misbehaviour.WrongResult);

    collection.shares.add(from, answer, share);
    this.#combine(collection);
  }

  tick(): void {
    for (const collection of this.#collections.values()) {
      collection.age += 1;
      if (collection.age >= GIVE_UP_TICKS) this.#endCollection(collection, null);
      else if (collection.age % ASK_AGAIN_TICKS === 0) {
        for (const peer of collection.unheard) this.#options.port.send(peer, collection.ask);
      }
    }
  }

  #beginCollection(subject: Digest, ask: ReadAsk, answer: Uint8Array, done: Done): void {
    const { self, faults, port, hash } = this.#options;
    const claim = { type: "read", subject, answer: hash(answer) } as const;
    const shares = new ShareCollection();
    const unheard = new Set(peersOf(self, faults.n));
    const collection = { ask, answer, claim, shares, unheard, waiting: [done], age: 0 };
    this.#collections.set(subject, collection);
    port.broadcast(ask);
    this.#ownShares.sign(claim, (own) => {
      shares.add(self, own.answer, own.share);
      this.#combine(collection);
    });
    for (const [peer, early] of this.#earlyShares) {
      const share = early.get(subject);
      if (share !== undefined) this.onShare(peer, share);
    }
  }

  #keepEarly(from: ReplicaId, share: Share): void {
    if (this.#cache.has(share.subject)) return;
    const early = this.#earlyShares.get(from) ?? new BoundedMap<Digest, Share>(EARLY_SHARES_KEPT);
    this.#earlyShares.set(from, early);
    early.set(share.subject, share);
  }

  #combine(collection: Collection): void {
    const { faults, jobs } = this.#options;
    const { claim, shares, ask, answer } = collection;
    const supporting = this.#isRunning(collection) ? shares.acquire(claim.answer, faults.oneCorrect) : null;
    if (supporting === null) return;

    jobs.combineFrom(shares, claim, supporting, (aggregate) => {
      if (aggregate === null) return this.#combine(collection);
      if (!this.#isRunning(collection)) return;
      const read = { question: ask.question, answer, certificate: aggregate };
      this.#addToCache(claim.subject, read);
      this.#endCollection(collection, read);
    });
  }

  #isRunning(collection: Collection): boolean {
    return this.#collections.get(collection.claim.subject) === collection;
  }

  #endCollection({ claim, waiting }: Collection, read: CertifiedRead | null): void {
    this.#collections.delete(claim.subject);
    for (const done of waiting) done(read);
  }

  #addToCache(subject: Digest, read: CertifiedRead): void {
    this.#cache.set(subject, read);
    this.#cacheBytes += sizeOf(read);
    for (const [oldest, evicted] of this.#cache) {
      if (this.#cacheBytes <= CACHE_BYTES_MAX) return;
      this.#cache.delete(oldest);
      this.#cacheBytes -= sizeOf(evicted);
    }
  }
}

function sizeOf({ question, answer }: CertifiedRead): number {
  return ENTRY_BYTES + question.length + answer.length;
}
