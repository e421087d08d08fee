import { DecodeError } from "@destiny/core/wire/reader";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import type { ClusterDescription } from "../cluster-description.ts";
import { EpochChain } from "./epoch-chain.ts";
import type { EpochPage } from "./epoch-page.ts";
import { HandoverError } from "./errors.ts";

/** Timeout for fetching one page of handovers from one machine. */
const PAGE_TIMEOUT_MILLIS = 10_000;

/** Asks one machine, which need not be trusted, for the handovers after an epoch. */
export interface PageSource {
  (after: number, signal: AbortSignal): Promise<EpochPage>;
  /** The clock of the client's line, which stands while the page or other bytes arrive. */
  readonly line?: Timing | undefined;
}

/** Takes the bytes of a page as they arrive. */
export interface PageLine extends Timing {
  onBytes(connection: object, bytes: number, isUnfinished: boolean): void;
}

/**
 * An object that holds replica ids, which may change with the epoch. Listeners share links, so `leave` is
 * called on all listeners before `enter` is called on any.
 */
export interface EpochListener {
  leave(): void;
  enter(cluster: ClusterDescription): void;
}

/**
 * Tracks the newest epoch for the clients that share this follower. Their links call `look` or `offer` on a
 * sign of a later epoch. The follower then verifies the handovers, which prove that epochs have ended, and
 * notifies its listeners.
 */
export class EpochFollower {
  readonly #listeners = new Set<EpochListener>();
  /** The running fetches of handovers, by the name of the machine that is asked. */
  readonly #fetches = new Map<string, { readonly done: Promise<void>; readonly abort: AbortController }>();
  #chain: EpochChain;
  #cluster: ClusterDescription;
  /**
   * Settles when all pages received so far are verified. Pages are verified one at a time, so that a handover
   * that several machines send is verified only once.
   */
  #verifications: Promise<unknown> = Promise.resolve();
  #rejectionReason: string | undefined;

  constructor(cluster: ClusterDescription) {
    this.#chain = new EpochChain(cluster);
    this.#cluster = cluster;
  }

  /** The description of the epoch that the listeners are in. */
  get cluster(): ClusterDescription {
    return this.#cluster;
  }

  get epoch(): number {
    return this.#cluster.epoch ?? 0;
  }

  /** The chain of the epochs that have been verified. */
  get chain(): EpochChain {
    return this.#chain;
  }

  /**
   * The reason why the latest handover from a machine was rejected; undefined if none was rejected in this
   * epoch.
   */
  get trouble(): string | undefined {
    return this.#rejectionReason;
  }

  /** Whether any listener is registered. Without a listener, fetching handovers is useless. */
  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  /**
   * Returns the newer of the follower's description and a description that the program trusts. If the trusted
   * description is newer, the follower adopts it. A description of another cluster is returned unchanged.
   */
  newerOf(trusted: ClusterDescription): ClusterDescription {
    const { epoch = 0 } = trusted;
    if (trusted.cluster !== this.#cluster.cluster) return trusted;
    if (epoch > this.#chain.epoch) this.#chain = new EpochChain(trusted);
    this.#notifyListeners();
    return epoch < this.epoch ? this.#cluster : trusted;
  }

  /**
   * Adds a listener, and returns the function that removes the listener. Removing the last listener aborts
   * the running fetches.
   */
  listen(listener: EpochListener): () => void {
    this.#listeners.add(listener);
    return () => {
      if (!this.#listeners.delete(listener) || this.hasListeners) return;
      for (const { abort } of this.#fetches.values()) abort.abort();
      this.#fetches.clear();
    };
  }

  /**
   * Fetches, verifies and follows a machine's handovers, or joins a running fetch from that machine. Never
   * rejects.
   */
  look(machine: string, source: PageSource): Promise<void> {
    const running = this.#fetches.get(machine);
    if (running !== undefined) return running.done;
    const abort = new AbortController();
    const done = this.#fetch(source, abort).finally(() => {
      if (this.#fetches.get(machine)?.abort === abort) this.#fetches.delete(machine);
    });
    this.#fetches.set(machine, { done, abort });
    return done;
  }

  /** Verifies and follows a handover that a machine has sent without being asked. Never rejects. */
  async offer(handover: Uint8Array): Promise<void> {
    // An error is ignored here: the caller then fetches that machine's handovers with `look`, which records
    // the reason.
    await this.#verifyInTurn(() => this.#chain.extend({ handovers: [handover] })).catch(() => undefined);
    this.#notifyListeners();
  }

  async #fetch(source: PageSource, abort: AbortController): Promise<void> {
    try {
      await extendFrom(this.#chain, source, { abort, inTurn: (work) => this.#verifyInTurn(work) });
    } catch (error) {
      // Network errors are not recorded here, because the link to the machine reports them.
      if (error instanceof HandoverError || error instanceof DecodeError)
        this.#rejectionReason = error.message;
    }
    this.#notifyListeners();
  }

  #verifyInTurn(work: () => Promise<void>): Promise<void> {
    // Listeners are notified after each page. Otherwise a faulty machine could delay them by announcing
    // further pages that never come.
    const done = this.#verifications.then(work).then(() => queueMicrotask(() => this.#notifyListeners()));
    this.#verifications = done.catch(() => undefined);
    return done;
  }

  #notifyListeners(): void {
    if (this.#chain.epoch === this.epoch) return;
    this.#cluster = this.#chain.current;
    this.#rejectionReason = undefined;
    const listeners = [...this.#listeners];
    for (const listener of listeners) listener.leave();
    for (const listener of listeners) if (this.#listeners.has(listener)) listener.enter(this.#cluster);
  }
}

interface ExtendOptions {
  readonly abort?: AbortController;
  /** The first page, if the caller has fetched that page already. */
  readonly first?: EpochPage;
  /** Runs the verification of one page. */
  readonly inTurn?: (work: () => Promise<void>) => Promise<void>;
}

/**
 * Extends a chain by all handovers that one machine has, page by page. Stops at a page that adds no epoch.
 * Rejects with the errors of `source` and of `EpochChain.extend`.
 */
export async function extendFrom(
  chain: EpochChain,
  source: PageSource,
  { abort = new AbortController(), first, inTurn = (work) => work() }: ExtendOptions = {},
): Promise<void> {
  for (let given = first; ; given = undefined) {
    const after = chain.epoch;
    const page = given ?? (await fetchPageWithTimeout(source, after, abort));
    await inTurn(() => chain.extend(page));
    if (chain.epoch === after || chain.epoch >= page.epoch) return;
  }
}

/** Fetches one page of handovers, and aborts `abort` if the machine takes too long. */
export function fetchPageWithTimeout(
  source: PageSource,
  after: number,
  abort: AbortController,
): Promise<EpochPage> {
  const late = (source.line ?? REAL_TIMING).inBackground(PAGE_TIMEOUT_MILLIS, () => abort.abort());
  return source(after, abort.signal).finally(() => late.stop());
}
