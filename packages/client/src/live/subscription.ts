import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { StateAnswer } from "@destiny/core/replica/reads/gateway/state-queries";
import type { Hint } from "@destiny/core/wire/clients/live-messages";
import type { PushedHint } from "@destiny/core/wire/clients/push-messages";
import { decodeOutcome, encodeOutcome, type Outcome } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { QueryHints } from "./query-hints.ts";

/** A result is stale after so many seconds in which feeds were missing, or a read did not succeed. */
const STALE_SECONDS = 3;

/** Takes the outcomes of a live query. The methods must not throw. */
export interface Subscriber {
  /** Gets a verified outcome that differs from the one before, and is of a later state. */
  next(outcome: Outcome): void;
  /** The outcome may be out of date from now on, or is current again. */
  onStale?(isStale: boolean): void;
  /** The client has closed, or the cluster refuses its key. Nothing follows. */
  end(error: unknown): void;
}

/** What the subscriptions of a client share. */
export interface SubscriptionHost {
  oneCorrect(): number;
  /** Whether a correct replica would hint at a change. */
  hasFeeds(): boolean;
  /** Makes a linearizable read, unless it is no longer wanted at its turn. Gives undefined after a failure. */
  read(operation: Uint8Array, isWanted: () => boolean): Promise<StateAnswer | undefined>;
  /** The replica has caused too many reads without news. */
  onMisled(replica: ReplicaId): void;
  /** A new outcome needed a read, although pushes should have brought it. */
  onUnconfirmed(isAtFault: (replica: ReplicaId, carriesOutcomes: boolean) => boolean): void;
}

/** Takes the outcomes of one live query from pushes or from reads, and passes new ones to its subscribers. */
export class Subscription {
  readonly id: number;
  readonly operation: Uint8Array;
  readonly hints: QueryHints;
  readonly #host: SubscriptionHost;
  readonly #subscribers = new Set<Subscriber>();
  /** The subscribers without an outcome. They need a read that begins after they have come. */
  readonly #newcomers = new Set<Subscriber>();
  /** The subscribers that were told that the outcome is stale. */
  readonly #warned = new Set<Subscriber>();
  /** The replicas that do not push, and have sent a hint since the last read began. */
  readonly #hinting = new Set<ReplicaId>();
  #shown: Digest = "";
  /** Pushes wait during a read, because they have no order with it. */
  #isReading = false;
  #willSettle = false;
  #secondsInDoubt = 0;
  #hasFailed = false;

  constructor(id: number, operation: Uint8Array, host: SubscriptionHost) {
    this.id = id;
    this.operation = operation;
    this.#host = host;
    this.hints = new QueryHints(host.oneCorrect);
  }

  get subscribers(): ReadonlySet<Subscriber> {
    return this.#subscribers;
  }

  add(subscriber: Subscriber): void {
    this.#subscribers.add(subscriber);
    this.#newcomers.add(subscriber);
    if (!this.#isReading) void this.#read();
  }

  /** Returns whether this was the last subscriber. The subscription is not used again then. */
  remove(subscriber: Subscriber): boolean {
    this.#warned.delete(subscriber);
    this.#newcomers.delete(subscriber);
    return this.#subscribers.delete(subscriber) && this.#subscribers.size === 0;
  }

  onHint(replica: ReplicaId, hint: Hint | PushedHint): void {
    this.hints.add(replica, hint);
    if (!("seq" in hint)) this.#hinting.add(replica);
    if (this.#willSettle) return;
    this.#willSettle = true;
    // Of the pushes that have arrived together, only the newest is verified and shown.
    queueMicrotask(() => {
      this.#willSettle = false;
      this.#settle();
    });
  }

  /** Called once a second. With `polls`, the query is read without a hint. */
  tick(polls: boolean): void {
    const hasFeeds = this.#host.hasFeeds();
    this.hints.tick();
    this.#countDoubt(!hasFeeds || this.#hasFailed || this.#isReading);
    if (this.#isReading) return;
    const mayConfirm = hasFeeds && this.#warned.size > 0;
    if (polls || mayConfirm || this.#hasFailed || this.hints.needsSlot) return void this.#read();
    const replica = this.hints.overdue(this.#shown);
    if (replica !== undefined) void this.#read({ replica, isOverdue: true });
  }

  /** Acts on the hints that have come. */
  #settle(): void {
    if (this.#isReading || this.#hasFailed || this.#subscribers.size === 0) return;
    const replica = [...this.#hinting].find((each) => this.hints.differs(each, this.#shown));
    if (replica !== undefined) return void this.#read({ replica, isOverdue: false });
    if (this.#newcomers.size > 0) return void this.#read();

    const { digest = this.#shown, outcomes } = this.hints.takeAgreement() ?? {};
    if (outcomes === undefined || digest === this.#shown) return;
    const bytes = [...outcomes.values()].find((each) => each.length > 0 && digestOf(each) === digest);
    if (bytes !== undefined) return this.#show(digest, decodeOutcome(bytes), new Set());
    void this.#read();
    this.#host.onUnconfirmed((each, carriesOutcomes) => carriesOutcomes && outcomes.has(each));
  }

  #countDoubt(isInDoubt: boolean): void {
    this.#secondsInDoubt = isInDoubt ? this.#secondsInDoubt + 1 : 0;
    if (this.#secondsInDoubt < STALE_SECONDS) return;
    for (const subscriber of this.#subscribers) {
      if (subscriber.onStale === undefined || this.#warned.has(subscriber)) continue;
      this.#warned.add(subscriber);
      subscriber.onStale(true);
    }
  }

  #confirm(): void {
    this.#secondsInDoubt = 0;
    for (const subscriber of this.#warned) subscriber.onStale?.(false);
    this.#warned.clear();
  }

  /** `cause` is the replica whose hint differs from the shown outcome. */
  async #read(cause?: { readonly replica: ReplicaId; readonly isOverdue: boolean }): Promise<void> {
    const newcomers = new Set(this.#newcomers);
    // A faulty replica could confirm a result as soon as it sees the read.
    const witnesses = cause?.isOverdue === true ? this.hints.witnesses() : undefined;
    this.#isReading = true;
    this.#hinting.clear();
    const answer = await this.#host.read(this.operation, () => this.#subscribers.size > 0);
    this.#hasFailed = answer === undefined;
    if (answer !== undefined && this.#subscribers.size > 0) {
      const digest = digestOf(encodeOutcome(answer.outcome));
      if (digest === this.#shown) this.#onVainRead(cause?.replica);
      else if (witnesses) this.#host.onUnconfirmed((replica) => witnesses.get(digest)?.has(replica) !== true);
      this.hints.onRead(answer);
      this.#show(digest, answer.outcome, newcomers);
      if (this.#host.hasFeeds()) this.#confirm();
    }
    this.#isReading = false;
    this.#settle();
  }

  #onVainRead(cause: ReplicaId | undefined): void {
    if (cause !== undefined && this.hints.blame(cause)) this.#host.onMisled(cause);
  }

  /** Of the newcomers, only those that are `served` get the outcome. */
  #show(digest: Digest, outcome: Outcome, served: ReadonlySet<Subscriber>): void {
    const isNew = digest !== this.#shown;
    this.#shown = digest;
    if (isNew) this.hints.onChanged();
    for (const subscriber of this.#subscribers) {
      if (!(this.#newcomers.has(subscriber) ? served.has(subscriber) : isNew)) continue;
      this.#newcomers.delete(subscriber);
      subscriber.next(outcome);
    }
  }
}
