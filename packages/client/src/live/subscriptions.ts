import { encodeRunBarrier } from "@destiny/core/replica/reads/unanimous/run-barrier";
import {
  LIVE_QUERY_BYTES_MAX,
  QUERY_OPERATIONS_MAX,
  sizeOfAll,
} from "@destiny/core/wire/clients/live-messages";
import { toHex } from "@destiny/core/wire/hex";
import { SubscriptionLimitError } from "../client-errors.ts";
import type { Subscriber } from "./audience.ts";
import { HintSources, type LiveClient } from "./hint-sources.ts";
import { type LiveRead, LiveReads } from "./live-reads.ts";
import { NO_PIECE } from "./piece.ts";
import { Subscription, type SubscriptionHost } from "./subscription.ts";

/** The different live queries of one connection. */
const SUBSCRIPTIONS_MAX = 10_000;

/**
 * The live queries of one client (docs/design.md#live-queries). Their outcomes come from equal pushes of f + 1
 * replicas. Without subscribers there is no link and no timer.
 */
export class Subscriptions {
  readonly #client: LiveClient;
  readonly #sources: HintSources;
  readonly #host: SubscriptionHost;
  readonly #byName = new Map<string, Subscription>();
  readonly #byId = new Map<number, Subscription>();
  /** For each operation, the newest subscription that has it. A further one begins with its outcome. */
  readonly #byOperation = new Map<string, { readonly subscription: Subscription; readonly index: number }>();
  #lastId = 0;
  #secondsWithoutHints = 0;
  #timer: { stop(): void } | undefined;
  #detach: (() => void) | undefined;
  /** The error with which the client has closed while it had subscribers. */
  #endedBy: unknown;

  constructor(client: LiveClient, read: LiveRead) {
    this.#client = client;
    this.#sources = new HintSources(client, {
      queries: this.#byId,
      onHint: (replica, id, hint) => this.#byId.get(id)?.onHint(replica, hint),
      onLeft: (replica) => {
        for (const { hints } of this.#byId.values()) hints.remove(replica);
      },
      onFeedsChanged: () => {
        for (const subscription of this.#byId.values()) subscription.settleSoon();
      },
      // The replica asks another client if this fails.
      orderBarrier: (numbers) => void client.submit(encodeRunBarrier(numbers)).catch(() => undefined),
    });
    this.#host = {
      oneCorrect: () => client.reader.cluster.faults.oneCorrect,
      sources: this.#sources,
      reads: new LiveReads(read, client.line),
    };
  }

  /**
   * Subscribes to queries that are encoded by `encodeOperation` and run in one state. Returns the function that ends
   * the subscription. Throws {@link SubscriptionLimitError}.
   */
  subscribe(operations: readonly Uint8Array[], subscriber: Subscriber): () => void {
    checkLimits(operations);
    const names = operations.map((operation) => toHex(operation));
    try {
      if (this.#byId.size === 0) this.#attach();
    } catch (closed) {
      queueMicrotask(() => subscriber.end(closed));
      return () => undefined;
    }
    const subscription = this.#byName.get(names.join()) ?? this.#add(operations, names);
    subscription.audience.add(subscriber);
    subscription.settleSoon();
    return () => {
      if (subscription.audience.remove(subscriber)) this.#remove(subscription);
    };
  }

  /**
   * Resolves when each subscriber has got the outcomes of a state that contains every write answered before. Rejects
   * if the cluster refuses the client's key, or the client closes.
   */
  async catchUp(): Promise<void> {
    if (this.#endedBy !== undefined) throw this.#endedBy;
    const all = [...this.#byId.values()];
    for (const subscription of all) subscription.settleSoon();
    await Promise.all(all.map(({ audience }) => audience.catchUp()));
  }

  #add(operations: readonly Uint8Array[], names: readonly string[]): Subscription {
    if (this.#byId.size >= SUBSCRIPTIONS_MAX)
      throw new SubscriptionLimitError(`a connection may have ${SUBSCRIPTIONS_MAX} different live queries`);
    const known = names.map((name) => {
      const { subscription, index = 0 } = this.#byOperation.get(name) ?? {};
      return subscription?.pieces[index] ?? NO_PIECE;
    });
    this.#lastId += 1;
    const subscription = new Subscription(this.#lastId, operations, known, this.#host);
    for (const [index, name] of names.entries()) this.#byOperation.set(name, { subscription, index });
    this.#byName.set(names.join(), subscription);
    this.#byId.set(subscription.id, subscription);
    this.#sources.onChanged(subscription.id);
    return subscription;
  }

  #remove(subscription: Subscription): void {
    const names = subscription.operations.map((operation) => toHex(operation));
    for (const name of names)
      if (this.#byOperation.get(name)?.subscription === subscription) this.#byOperation.delete(name);
    this.#byName.delete(names.join());
    this.#byId.delete(subscription.id);
    if (this.#byId.size > 0) return this.#sources.onChanged(subscription.id);
    this.#sources.close();
    this.#timer?.stop();
    this.#detach?.();
  }

  /** Throws the error with which the client has closed. */
  #attach(): void {
    this.#detach = this.#client.reader.attach({
      start: () => this.#sources.choose(),
      stop: () => this.#sources.close(),
      fail: (error) => this.#endAll(error),
    });
    this.#secondsWithoutHints = 0;
    this.#sources.choose();
    this.#setTimer();
  }

  /** The line's clock stands while bytes arrive, so a result on its way makes no replica late. */
  #setTimer(): void {
    this.#timer = new this.#client.line.Countdown(1_000, () => this.#tick());
  }

  #tick(): void {
    this.#setTimer();
    const sources = this.#sources;
    // Reads that waited for an outage to end would all arrive together, and take slots. While many clients
    // open their feeds, reads would only delay that.
    this.#secondsWithoutHints = sources.mayBeEnough || sources.isCutOff ? 0 : this.#secondsWithoutHints + 1;
    const polls = this.#secondsWithoutHints >= sources.pollSeconds;
    if (polls) this.#secondsWithoutHints = 0;
    sources.tick();
    for (const subscription of this.#byId.values()) subscription.tick(polls);
  }

  #endAll(error: unknown): void {
    this.#endedBy = error;
    const all = [...this.#byId.values()];
    for (const subscription of all) this.#remove(subscription);
    for (const { audience } of all) audience.end(error);
  }
}

function checkLimits(operations: readonly Uint8Array[]): void {
  const longest = operations.reduce((most, { length }) => Math.max(most, length), 0);
  if (longest > LIVE_QUERY_BYTES_MAX)
    throw new SubscriptionLimitError(
      `a live query with its argument may have ${LIVE_QUERY_BYTES_MAX} bytes, and this one has ${longest}`,
    );
  const { count, bytes } = QUERY_OPERATIONS_MAX;
  if (operations.length === 0 || operations.length > count || sizeOfAll(operations) > bytes)
    throw new SubscriptionLimitError(
      `a live list may have 1 to ${count} pages, whose arguments may have ${bytes} bytes together`,
    );
}
