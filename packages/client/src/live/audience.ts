import type { Outcome } from "@destiny/core/wire/clients/reply";

/** Takes the outcomes of a live query. The methods must not throw. */
export interface Subscriber<Outcomes = readonly Outcome[]> {
  /** Gets verified outcomes of one state, one for each operation. They differ from those before, and are later. */
  next(outcomes: Outcomes): void;
  /** The outcomes may be out of date from now on, or are current again. Also called before the first ones. */
  onStale?(isStale: boolean): void;
  /** The cluster refuses the client for now. When that has passed, `next` is called even if nothing has changed. */
  onRefused?(error: unknown): void;
  /** The client has closed. Nothing follows. */
  end(error: unknown): void;
}

/**
 * The subscribers of one live query, and the *demands* for outcomes of a state that contains every write answered so
 * far. Demands have ascending numbers. A sync or a read meets those that were made before it began.
 */
export class Audience {
  /** The value is the demand that a subscriber without outcomes waits for, and otherwise 0. */
  readonly #subscribers = new Map<Subscriber, number>();
  /** The subscribers that were told that the outcomes are stale, and those that were told of a refusal. */
  readonly #warned = new Set<Subscriber>();
  readonly #refused = new Set<Subscriber>();
  readonly #catchingUp = new Map<number, PromiseWithResolvers<void>>();
  #lastDemand = 0;
  #lastBegun = 0;
  #lastMet = 0;

  get isEmpty(): boolean {
    return this.#subscribers.size === 0;
  }

  get hasDemand(): boolean {
    return this.#lastDemand > this.#lastMet;
  }

  add(subscriber: Subscriber): void {
    this.#subscribers.set(subscriber, this.demand());
  }

  /** Returns whether this was the last subscriber. The audience is not used again then. */
  remove(subscriber: Subscriber): boolean {
    this.#warned.delete(subscriber);
    this.#refused.delete(subscriber);
    if (!this.#subscribers.delete(subscriber) || !this.isEmpty) return false;
    for (const { resolve } of this.#catchingUp.values()) resolve();
    return true;
  }

  catchUp(): Promise<void> {
    const demand = this.demand();
    const waiting = this.#catchingUp.get(demand) ?? Promise.withResolvers<void>();
    this.#catchingUp.set(demand, waiting);
    return waiting.promise;
  }

  /** Returns the number of a demand for which nothing has begun. */
  demand(): number {
    this.#lastDemand = this.#lastBegun + 1;
    return this.#lastDemand;
  }

  /** Called when a sync or a read begins. Returns the last demand that it will meet. */
  begin(): number {
    this.#lastBegun = this.#lastDemand;
    return this.#lastBegun;
  }

  /** Passes on outcomes that meet the demands up to `met`. Those who have outcomes get only new ones. */
  show(outcomes: readonly Outcome[], isNew: boolean, met: number): void {
    this.#lastMet = Math.max(this.#lastMet, met);
    for (const [subscriber, demand] of this.#subscribers) {
      if (demand === 0 ? !isNew : demand > met) continue;
      this.#subscribers.set(subscriber, 0);
      this.#refused.delete(subscriber);
      subscriber.next(outcomes);
    }
    for (const [demand, { resolve }] of this.#catchingUp)
      if (demand <= met && this.#catchingUp.delete(demand)) resolve();
  }

  setStale(isStale: boolean): void {
    for (const subscriber of this.#subscribers.keys()) {
      if (this.#warned.has(subscriber) === isStale) continue;
      if (isStale) this.#warned.add(subscriber);
      else this.#warned.delete(subscriber);
      subscriber.onStale?.(isStale);
    }
  }

  /** With `mayKeep`, subscribers that have outcomes keep them. */
  refuse(error: unknown, mayKeep: boolean): void {
    this.#rejectWaiting(error);
    for (const [subscriber, demand] of this.#subscribers) {
      if (this.#refused.has(subscriber) || (mayKeep && demand === 0)) continue;
      this.#refused.add(subscriber);
      this.#subscribers.set(subscriber, this.demand());
      subscriber.onRefused?.(error);
    }
  }

  end(error: unknown): void {
    const all = [...this.#subscribers.keys()];
    this.#subscribers.clear();
    this.#rejectWaiting(error);
    for (const subscriber of all) subscriber.end(error);
  }

  #rejectWaiting(error: unknown): void {
    for (const { reject } of this.#catchingUp.values()) reject(error);
    this.#catchingUp.clear();
  }
}
