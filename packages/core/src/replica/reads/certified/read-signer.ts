import type { Jobs } from "../../../effects/jobs.ts";
import type { Port } from "../../../effects/port.ts";
import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import { TokenBuckets } from "../../../kernel/token-bucket.ts";
import { type ReadAsk, type ReadShare, subjectOf } from "../../../wire/clients/read-messages.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import { costOf, measuredCostOf } from "../../base/read-budget.ts";
import type { ReadSource } from "../../base/read-source.ts";
import type { OwnShares } from "./own-shares.ts";

/**
 * The units of work that one peer may cause per tick: twice the budget of a correct peer for its own readers.
 */
const PEER_UNITS_PER_TICK = 192;
/**
 * The maximum number of one peer's questions that wait for execution or for the peer's budget. Further
 * questions are dropped, and the peer repeats them.
 */
const WAITING_PER_PEER_MAX = 128;
const WAITING_TICKS_MAX = 40;
/**
 * The cost of a question without an answer. A source may have walked through a whole page to find that out.
 */
const UNANSWERABLE_UNITS = 32;

export interface ReadSignerOptions {
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  readonly hash: Hash;
}

interface WaitingQuestion {
  readonly source: ReadSource;
  readonly question: Uint8Array;
  age: number;
}

/** Answers the questions of peers from this replica's own data, and sends them its shares. */
export class ReadSigner {
  readonly #options: ReadSignerOptions;
  readonly #sources: ReadonlyMap<number, ReadSource>;
  readonly #budget = new TokenBuckets<ReplicaId>(PEER_UNITS_PER_TICK);
  readonly #waitingByPeer = new Map<ReplicaId, Map<Digest, WaitingQuestion>>();
  readonly #shares: OwnShares;
  /** One function for each peer, so that a peer waits only once for a signature, however often it asks. */
  readonly #senders = new Map<ReplicaId, (share: ReadShare) => void>();

  constructor(options: ReadSignerOptions, sources: ReadonlyMap<number, ReadSource>, shares: OwnShares) {
    this.#shares = shares;
    this.#options = options;
    this.#sources = sources;
  }

  get isIdle(): boolean {
    return this.#waitingByPeer.size === 0 && this.#budget.isFull;
  }

  onAsk(from: ReplicaId, { topic, question }: ReadAsk): void {
    const source = this.#sources.get(topic);
    if (source === undefined) return;
    const subject = subjectOf(topic, question, this.#options.hash);
    const waiting = this.#waitingByPeer.get(from) ?? new Map<Digest, WaitingQuestion>();
    if (waiting.has(subject)) return;

    const asked = { source, question, age: 0 };
    if (this.#serve(from, subject, asked) || waiting.size >= WAITING_PER_PEER_MAX) return;
    this.#waitingByPeer.set(from, waiting.set(subject, asked));
  }

  /** Sends a share for which the peer has not asked yet. Returns the units of work, which the caller limits. */
  offer(peer: ReplicaId, source: ReadSource, question: Uint8Array): number {
    const subject = subjectOf(source.topic, question, this.#options.hash);
    return (this.#sendShare(peer, subject, source, question) ?? 0) + measuredCostOf(source);
  }

  /** Tries the held questions again, after this replica has executed more. */
  retry(): void {
    for (const [peer, waiting] of this.#waitingByPeer) {
      for (const [subject, asked] of waiting) {
        if (asked.age > WAITING_TICKS_MAX || this.#serve(peer, subject, asked)) waiting.delete(subject);
      }
      if (waiting.size === 0) this.#waitingByPeer.delete(peer);
    }
  }

  tick(): void {
    this.#budget.refill();
    for (const waiting of this.#waitingByPeer.values()) for (const asked of waiting.values()) asked.age += 1;
    this.retry();
  }

  /**
   * Sends the peer a share for the answer, or drops an unanswerable question. Returns false if the question
   * must wait.
   */
  #serve(peer: ReplicaId, subject: Digest, { source, question }: WaitingQuestion): boolean {
    if (!this.#budget.hasTokens(peer)) return false;
    const units = this.#sendShare(peer, subject, source, question);
    this.#budget.spend(peer, (units ?? 0) + measuredCostOf(source));
    return units !== null;
  }

  /** Returns the units of work, or null if this replica has not executed enough. */
  #sendShare(peer: ReplicaId, subject: Digest, source: ReadSource, question: Uint8Array): number | null {
    const { port, hash } = this.#options;
    const send = this.#senders.get(peer) ?? ((share: ReadShare): void => port.send(peer, share));
    this.#senders.set(peer, send);
    if (this.#shares.reuse(subject, send)) return 1;
    const answer = unlessMalformed(() => source.answer(question));
    if (answer === "later") return null;
    if (answer === null) port.report(peer, Misbehaviour.BadValue);
    if (answer === null || answer === "unknown") return UNANSWERABLE_UNITS;
    this.#shares.sign({ type: "read", subject, answer: hash(answer) }, send);
    return costOf(source, question, answer);
  }
}
