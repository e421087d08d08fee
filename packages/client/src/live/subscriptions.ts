import type { StateAnswer } from "@destiny/core/replica/reads/gateway/state-queries";
import { LIVE_QUERY_BYTES_MAX } from "@destiny/core/wire/clients/live-messages";
import { OutcomeCode, RefusalCode } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { ClosedError, RefusedError, SubscriptionLimitError } from "../client-errors.ts";
import { HintSources, type LiveClient } from "./hint-sources.ts";
import { type Subscriber, Subscription, type SubscriptionHost } from "./subscription.ts";

/** The different live queries of one connection. */
const SUBSCRIPTIONS_MAX = 10_000;
/** Further reads wait here, so that they do not fill the queue of the connection's calls. */
const READS_MAX = 512;
const READ_DEADLINE_MILLIS = 10_000;

/** Makes a verified, linearizable read. */
export type LiveRead = (operation: Uint8Array, deadlineMillis: number) => Promise<StateAnswer>;

/**
 * The live queries of one client (docs/design.md#live-queries). A query's first outcome comes from a read, and
 * later ones from equal pushes of f + 1 replicas. Without subscribers there is no link and no timer.
 */
export class Subscriptions {
  readonly #client: LiveClient;
  readonly #read: LiveRead;
  readonly #sources: HintSources;
  readonly #host: SubscriptionHost;
  readonly #byOperation = new Map<string, Subscription>();
  readonly #byId = new Map<number, Subscription>();
  readonly #waitingReads: (() => void)[] = [];
  #readCount = 0;
  #lastId = 0;
  #secondsWithoutHints = 0;
  #timer: { stop(): void } | undefined;
  #detach: (() => void) | undefined;

  constructor(client: LiveClient, read: LiveRead) {
    this.#client = client;
    this.#read = read;
    this.#sources = new HintSources(client, {
      queries: () => this.#byId.values(),
      onHint: (replica, hint) => this.#byId.get(hint.id)?.onHint(replica, hint),
      onLeft: (replica) => {
        for (const { hints } of this.#byId.values()) hints.remove(replica);
      },
    });
    this.#host = {
      oneCorrect: () => client.reader.cluster.faults.oneCorrect,
      hasFeeds: () => this.#sources.areEnough,
      read: (operation, isWanted) => this.#readInTurn(operation, isWanted),
      onMisled: (replica) => this.#sources.replace(replica, "misled"),
      onUnconfirmed: (isAtFault) => this.#sources.suspect(isAtFault),
    };
  }

  /**
   * Subscribes to a query, encoded by `encodeOperation`, and returns the function that ends the subscription.
   * Throws {@link SubscriptionLimitError} or {@link ClosedError}.
   */
  subscribe(operation: Uint8Array, subscriber: Subscriber): () => void {
    if (operation.length > LIVE_QUERY_BYTES_MAX)
      throw new SubscriptionLimitError(
        `a live query with its argument may have ${LIVE_QUERY_BYTES_MAX} bytes, and this one has ${operation.length}`,
      );
    const subscription = this.#byOperation.get(toHex(operation)) ?? this.#add(operation);
    subscription.add(subscriber);
    return () => this.#unsubscribe(subscription, subscriber);
  }

  #add(operation: Uint8Array): Subscription {
    if (this.#byId.size >= SUBSCRIPTIONS_MAX)
      throw new SubscriptionLimitError(`a connection may have ${SUBSCRIPTIONS_MAX} different live queries`);
    if (this.#byId.size === 0) this.#start();
    this.#lastId += 1;
    const subscription = new Subscription(this.#lastId, operation, this.#host);
    this.#byOperation.set(toHex(operation), subscription);
    this.#byId.set(subscription.id, subscription);
    this.#sources.change(subscription);
    return subscription;
  }

  #unsubscribe(subscription: Subscription, subscriber: Subscriber): void {
    if (!subscription.remove(subscriber)) return;
    const { id, operation } = subscription;
    this.#byOperation.delete(toHex(operation));
    this.#byId.delete(id);
    if (this.#byId.size > 0) return this.#sources.change({ id, operation: new Uint8Array(0) });
    this.#sources.close();
    this.#timer?.stop();
    this.#detach?.();
  }

  #start(): void {
    this.#detach = this.#client.reader.attach({
      start: () => this.#sources.choose(),
      stop: () => this.#sources.close(),
      fail: (error) => this.#endAll(error),
    });
    this.#secondsWithoutHints = 0;
    this.#tick();
  }

  #tick(): void {
    this.#timer = new this.#client.timing.Countdown(1_000, () => this.#tick());
    if (!this.#sources.areEnough) this.#secondsWithoutHints += 1;
    const polls = this.#secondsWithoutHints >= this.#sources.pollSeconds;
    if (polls) this.#secondsWithoutHints = 0;
    this.#sources.tick();
    for (const subscription of this.#byId.values()) subscription.tick(polls);
  }

  async #readInTurn(operation: Uint8Array, isWanted: () => boolean): Promise<StateAnswer | undefined> {
    this.#readCount += 1;
    if (this.#readCount > READS_MAX) await new Promise<void>((resolve) => this.#waitingReads.push(resolve));
    try {
      if (!isWanted()) return undefined;
      const answer = await this.#read(operation, READ_DEADLINE_MILLIS);
      return answer.outcome.ok || answer.outcome.code !== OutcomeCode.Overloaded ? answer : undefined;
    } catch (error) {
      if (isFinal(error)) queueMicrotask(() => this.#endAll(error));
      return undefined;
    } finally {
      this.#readCount -= 1;
      this.#waitingReads.shift()?.();
    }
  }

  #endAll(error: unknown): void {
    const all = [...this.#byId.values()].flatMap((subscription) =>
      [...subscription.subscribers].map((subscriber) => ({ subscription, subscriber })),
    );
    for (const { subscription, subscriber } of all) this.#unsubscribe(subscription, subscriber);
    for (const { subscriber } of all) subscriber.end(error);
  }
}

function isFinal(error: unknown): boolean {
  return (
    error instanceof ClosedError || (error instanceof RefusedError && error.code === RefusalCode.NotAdmitted)
  );
}
