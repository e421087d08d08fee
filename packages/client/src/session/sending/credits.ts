import { BULK_BYTES_MIN, REPORT_MICROS, STALE_MICROS } from "@destiny/core/kernel/flow";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import { encodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import type { CallQueue } from "../queue/call-queue.ts";
import { SHORT_BYTES_MAX, type Submission } from "../requests/submission.ts";
import type { SessionParts } from "./request-sender.ts";

const NEVER = Number.POSITIVE_INFINITY;

/** A request for a credit at one replica. */
interface Ask {
  readonly isUrgent: boolean;
  readonly interval: Micros;
  /** When the question is renewed, or when the credit ends. */
  until: Micros;
  /** The answer: 0 is the credit. */
  wait?: Micros | undefined;
}

/**
 * Asks the coordinator for a credit before a request is signed, unless a standing credit covers the request.
 * Calls that wait for half of their time fail unsigned (docs/design.md#admission-control).
 */
export class Credits {
  /** The size of the request that waits for a credit; 0 if none does. */
  wanted = 0;
  readonly #parts: SessionParts;
  readonly #queue: CallQueue;
  /** At the coordinator, and at the replica to which the client may move. */
  readonly #asks = new Map<ReplicaId, Ask>();
  /** As the coordinator has last said, also if its connection has closed since. */
  #isContended = false;
  #isWaived = false;
  /** Until when a standing credit also covers long requests, because the window knows the links' rate. */
  #measuredUntil: Micros = 0;
  #since: Micros = NEVER;
  #checkedAt: Micros = 0;
  /** The wait that a replica has last announced for the waiting request; 0 if none has. */
  #statedWait: Micros = 0;

  constructor(parts: SessionParts, queue: CallQueue) {
    this.#parts = parts;
    this.#queue = queue;
  }

  /** The size of the largest request that may be signed now, or -1. */
  allowance(now: Micros): number {
    const { links, coordination } = this.#parts;
    const coordinator = coordination.coordinator ?? -1;
    if (links.isUp(coordinator)) this.#isContended = links.report(coordinator)?.isContended === true;
    if (this.#isWaived || this.isGranted(coordinator)) return NEVER;
    if (this.#isContended) return -1;
    // Sessions that share a queue share a measurement. The first one would take all calls while the others ask.
    const isMeasured = now < this.#measuredUntil || this.#queue.takers.isSpread;
    return isMeasured || links.isDown(coordinator) ? NEVER : BULK_BYTES_MIN;
  }

  /** How long the first call may wait for its credit in all. */
  get waitMax(): Micros {
    return this.wanted === 0 ? NEVER : (this.#queue.firstDeadline - this.#since) / 2;
  }

  /** Whether a replica has given a credit, or has no admission control. */
  isGranted(replica: ReplicaId): boolean {
    const { links } = this.#parts;
    return (
      links.isUp(replica) && (links.report(replica) === undefined || this.#asks.get(replica)?.wait === 0)
    );
  }

  /** Whether a replica has answered the client's question. */
  hasAnswered(replica: ReplicaId): boolean {
    return this.#asks.get(replica)?.wait !== undefined;
  }

  /** Lets one request be signed without a credit. */
  waive(): void {
    this.#isWaived = true;
  }

  /** Called when requests go to the coordinator. Returns how long the client has waited for that. */
  use(now: Micros): Micros {
    const coordinator = this.#parts.coordination.coordinator ?? -1;
    if (!this.#isWaived && !this.isGranted(coordinator)) return 0;
    if (!this.#isWaived) this.#asks.delete(coordinator);
    const held = Math.max(0, now - this.#since);
    this.#endWait();
    return held;
  }

  /** Takes the size of the next request if that needs a credit, and otherwise 0. */
  want(bytes: number, now: Micros): void {
    if (bytes > 0) {
      this.wanted = bytes;
      this.#since = Math.min(this.#since, now);
    }
    // A lane that gathers further calls for a moment must not lose its turn.
    else if (this.wanted > 0 && (this.#queue.waiting === 0 || this.allowance(now) === NEVER)) this.#endWait();
  }

  /** Keeps a question at the coordinator and at the `candidate` while it is needed. Returns when to call again. */
  advance(candidate: ReplicaId | null, now: Micros): Micros {
    if (this.wanted === 0 && candidate === null && this.#asks.size === 0) return NEVER;
    const { coordination, submissions } = this.#parts;
    const hasRefused = now >= this.#checkAt && this.#refuseLate(now);
    const bytes = submissions.bytesInFlight + this.wanted;
    const needed = new Map([[candidate, bytes]]).set(coordination.coordinator, this.wanted);
    for (const replica of this.#asks.keys())
      if (!needed.get(replica)) this.#withdraw(replica, hasRefused, now);
    for (const [replica, size] of needed) if (replica !== null && size > 0) this.#ask(replica, size, now);
    return Math.min(this.#checkAt, ...[...this.#asks.values()].map(({ until }) => until));
  }

  onNotice(from: ReplicaId, { uploadWait, queue }: Notice, now: Micros): void {
    const { coordination, submissions } = this.#parts;
    const ask = this.#asks.get(from);
    // Returning the standing credit also spares this client the unasked reports of replicas of 0.9.0.
    const isWithdrawn = queue?.isContended && !this.#isContended && from === coordination.coordinator;
    if (isWithdrawn && ask === undefined && submissions.underWay) this.#send(from, 0, false);
    if (ask === undefined || uploadWait === undefined || ask.wait === 0) return;
    ask.wait = uploadWait;
    ask.until = now + (uploadWait === 0 ? REPORT_MICROS / 2 : STALE_MICROS - REPORT_MICROS);
    if (this.wanted > 0 && uploadWait > 0) this.#statedWait = Math.min(uploadWait, STALE_MICROS);
  }

  /** Called when a connection has opened or closed. */
  forget(replica: ReplicaId): void {
    this.#asks.delete(replica);
  }

  onAnswered({ bytes, sentAt, heldMicros }: Submission, now: Micros): void {
    const isPrompt = heldMicros + now - sentAt < this.#parts.options.retryMaxMicros;
    if (bytes > SHORT_BYTES_MAX) this.#measuredUntil = isPrompt ? now + STALE_MICROS : 0;
  }

  get #checkAt(): Micros {
    return this.#statedWait === 0 ? NEVER : this.#queue.refusalAt(Math.max(this.#since, this.#checkedAt));
  }

  /** Returns whether no call is left. */
  #refuseLate(now: Micros): boolean {
    this.#checkedAt = now;
    this.#queue.refuseLate(this.#since, now, this.#statedWait);
    this.want(0, now);
    return this.wanted === 0;
  }

  #endWait(): void {
    this.wanted = 0;
    this.#since = NEVER;
    this.#statedWait = 0;
    this.#isWaived = false;
  }

  #ask(replica: ReplicaId, bytes: number, now: Micros): void {
    const { links, options } = this.#parts;
    const earlier = this.#asks.get(replica);
    const isUrgent = this.#queue.hasUrgentCall;
    if (!links.isUp(replica) || links.report(replica) === undefined) return this.forget(replica);
    if (earlier !== undefined && now < earlier.until && (earlier.isUrgent || !isUrgent)) return;
    const interval = Math.min(2 * (earlier?.interval ?? options.retryMicros), options.retryMaxMicros);
    this.#asks.set(replica, { isUrgent, interval, until: now + interval, wait: earlier?.wait || undefined });
    this.#send(replica, bytes, isUrgent);
  }

  #withdraw(replica: ReplicaId, hasRefused: boolean, now: Micros): void {
    const isCoordinator = replica === this.#parts.coordination.coordinator;
    const isUseful = isCoordinator && this.isGranted(replica) && this.#queue.waiting > 0;
    if (isUseful && now < (this.#asks.get(replica)?.until ?? 0)) return;
    this.#asks.delete(replica);
    if (this.#parts.links.isUp(replica)) this.#send(replica, 0, hasRefused && isCoordinator);
  }

  #send(replica: ReplicaId, uploadBytes: number, isOverdue: boolean): void {
    const inquiry = { client: this.#parts.signer.client, isOverdue, requests: [], uploadBytes };
    this.#parts.port.send(replica, encodeClientMessage({ type: "inquire", inquiry }));
  }
}
