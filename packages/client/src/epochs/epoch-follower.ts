import { DecodeError } from "@destiny/core/wire/reader";
import type { ClusterDescription } from "../cluster-description.ts";
import { EpochChain } from "./epoch-chain.ts";
import type { EpochPage } from "./epoch-page.ts";
import { HandoverError } from "./errors.ts";

/** How long one machine may take for one page of handovers. */
const PAGE_MILLIS = 10_000;

/** Asks one machine, which need not be trusted, for the handovers after an epoch. */
export type PageSource = (after: number, signal: AbortSignal) => Promise<EpochPage>;

/** Whoever holds positions of replicas. All listeners leave the ended epoch before the first enters the next, since they share links. */
export interface EpochListener {
  leave(): void;
  enter(cluster: ClusterDescription): void;
}

/** The newest epoch that some clients know. Their links say where to look for handovers; the follower verifies those, and tells the clients. */
export class EpochFollower {
  readonly #listeners = new Set<EpochListener>();
  /** The running looks, by the name of the machine. */
  readonly #looks = new Map<string, { readonly done: Promise<void>; readonly abort: AbortController }>();
  #chain: EpochChain;
  #cluster: ClusterDescription;
  /** Pages are verified one after the other, so that a handover that several machines send is verified once. */
  #turn: Promise<unknown> = Promise.resolve();
  #trouble: string | undefined;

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

  /** The handovers that have been followed. */
  get chain(): EpochChain {
    return this.#chain;
  }

  /** Why the latest handover that a machine has sent was not followed. */
  get trouble(): string | undefined {
    return this.#trouble;
  }

  /** Whether anybody would enter a later epoch. */
  get isHeeded(): boolean {
    return this.#listeners.size > 0;
  }

  /** The newer of the follower's description and one that a program trusts, which the follower then adopts. */
  newerOf(trusted: ClusterDescription): ClusterDescription {
    const { epoch = 0 } = trusted;
    if (trusted.cluster !== this.#cluster.cluster) return trusted;
    if (epoch > this.#chain.epoch) this.#chain = new EpochChain(trusted);
    this.#tell();
    return epoch < this.epoch ? this.#cluster : trusted;
  }

  /** Returns the function that removes the listener. The looks end with the last listener. */
  listen(listener: EpochListener): () => void {
    this.#listeners.add(listener);
    return () => {
      if (!this.#listeners.delete(listener) || this.isHeeded) return;
      for (const { abort } of this.#looks.values()) abort.abort();
      this.#looks.clear();
    };
  }

  /** Follows the handovers that a machine has, unless a look at that machine is running. Never rejects. */
  look(machine: string, source: PageSource): Promise<void> {
    const running = this.#looks.get(machine);
    if (running !== undefined) return running.done;
    const abort = new AbortController();
    const done = this.#look(source, abort).finally(() => {
      if (this.#looks.get(machine)?.abort === abort) this.#looks.delete(machine);
    });
    this.#looks.set(machine, { done, abort });
    return done;
  }

  /** Follows a handover that a machine has sent unasked, if it proves the next epoch. Never rejects. */
  async offer(handover: Uint8Array): Promise<void> {
    // A look at that machine follows a failure, and records the trouble.
    await this.#inTurn(() => this.#chain.extend({ handovers: [handover] })).catch(() => undefined);
    this.#tell();
  }

  async #look(source: PageSource, abort: AbortController): Promise<void> {
    try {
      await extendFrom(this.#chain, source, { abort, inTurn: (work) => this.#inTurn(work) });
    } catch (error) {
      // A machine that does not answer is no news: its link reports that.
      if (error instanceof HandoverError || error instanceof DecodeError) this.#trouble = error.message;
    }
    this.#tell();
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    // Each page is told at once, so that a machine cannot hold the clients back by promising more.
    const done = this.#turn.then(work).then(() => queueMicrotask(() => this.#tell()));
    this.#turn = done.catch(() => undefined);
    return done;
  }

  #tell(): void {
    if (this.#chain.epoch === this.epoch) return;
    this.#cluster = this.#chain.current;
    this.#trouble = undefined;
    const listeners = [...this.#listeners];
    for (const listener of listeners) listener.leave();
    for (const listener of listeners) if (this.#listeners.has(listener)) listener.enter(this.#cluster);
  }
}

interface Extending {
  readonly abort?: AbortController;
  /** Runs the verification of one page. */
  readonly inTurn?: (work: () => Promise<void>) => Promise<void>;
}

/** Extends a chain by all that one machine has. Every page must bring the chain forward. Rejects as the source and the chain do. */
export async function extendFrom(
  chain: EpochChain,
  source: PageSource,
  { abort = new AbortController(), inTurn = (work) => work() }: Extending = {},
): Promise<void> {
  for (;;) {
    const after = chain.epoch;
    const page = await pageInTime(source, after, abort);
    await inTurn(() => chain.extend(page));
    if (chain.epoch === after || chain.epoch >= page.epoch) return;
  }
}

/** One page, for which the machine has a limited time. */
export function pageInTime(source: PageSource, after: number, abort: AbortController): Promise<EpochPage> {
  const late = setTimeout(() => abort.abort(), PAGE_MILLIS);
  return source(after, abort.signal).finally(() => clearTimeout(late));
}
