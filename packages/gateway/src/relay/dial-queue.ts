import { performance } from "node:perf_hooks";
import { FairQueue } from "@destiny/core/kernel/fair-queue";
import type { ReplicaId } from "@destiny/core/kernel/ids";

/** The pause after each handshake while the event loop is always busy. It shrinks with the loop's load. */
const PAUSE_MILLIS = 5;
/** The concurrent handshakes with one replica. */
const RUNNING_MAX = 32;
/** A link is overtaken for this long for each older link of its page. */
const RANK_MILLIS = 5_000;
/** Of the links that have not reached a replica, one tries again in this time. */
const PROBE_MILLIS = 100;

/** One attempt to open a page's connection to a replica. */
export interface Dial {
  readonly replica: ReplicaId;
  /** The page's group in `RelayPlaces`. The pages that have proved no key form one group. */
  readonly group: string;
  /** The number of older links of the page. */
  readonly rank: number;
  /** Whether the link's last attempt has not reached the replica. */
  readonly hasFailed: boolean;
  start(): void;
}

type Waiting = Dial & { readonly dueAt: number };

/**
 * Decides when the pages of a gateway get their handshakes. Groups take turns, and within a group each page's
 * first link precedes further links, which the page may no longer want by then. Pauses leave time for calls.
 */
export class DialQueue {
  readonly #lines = new Map<ReplicaId, Line>();
  #isPausing = false;
  #loop = performance.eventLoopUtilization();

  /** Queues a dial. The returned function ends its handshake or its wait; further calls do nothing. */
  enter(dial: Dial): () => void {
    const line = this.#lines.get(dial.replica) ?? new Line(() => this.#startRound());
    this.#lines.set(dial.replica, line);
    const waiting = { ...dial, dueAt: performance.now() + dial.rank * RANK_MILLIS };
    line.add(waiting);
    return () => line.remove(waiting);
  }

  /** Called when a handshake has succeeded, so that the failed links need not wait any longer. */
  onReached(replica: ReplicaId): void {
    this.#lines.get(replica)?.resumeFailed();
  }

  /** Begins one handshake with each replica. */
  #startRound(): void {
    if (this.#isPausing) return;
    const dials = [...this.#lines.values()].flatMap((line) => line.take() ?? []);
    if (dials.length === 0) return;
    const load = performance.eventLoopUtilization(this.#loop).utilization || 0;
    this.#loop = performance.eventLoopUtilization();
    this.#isPausing = true;
    const resume = (): void => {
      this.#isPausing = false;
      this.#startRound();
    };
    setTimeout(resume, dials.length * PAUSE_MILLIS * load);
    for (const dial of dials) dial.start();
  }
}

/** The dials for one replica. */
class Line {
  readonly #queue = new FairQueue<Waiting>();
  readonly #failed = new Set<Waiting>();
  readonly #running = new Set<Waiting>();
  readonly #wake: () => void;
  #isProbing = false;

  /** `wake` is called when {@link take} may have a dial. */
  constructor(wake: () => void) {
    this.#wake = wake;
  }

  add(dial: Waiting): void {
    if (!dial.hasFailed) return this.#enqueue(dial);
    this.#failed.add(dial);
    if (!this.#isProbing) this.#probe();
  }

  remove(dial: Waiting): void {
    this.#failed.delete(dial);
    this.#queue.delete([dial.group, dial.rank, dial]);
    if (this.#running.delete(dial)) this.#wake();
  }

  resumeFailed(): void {
    for (const dial of this.#failed) this.#enqueue(dial);
  }

  take(): Waiting | undefined {
    if (this.#queue.size === 0 || this.#running.size >= RUNNING_MAX) return undefined;
    const next = this.#queue.candidates.reduce((a, b) => (b.dueAt < a.dueAt ? b : a));
    this.#queue.take(next.group, next.rank);
    this.#running.add(next);
    return next;
  }

  #enqueue(dial: Waiting): void {
    this.#failed.delete(dial);
    this.#queue.add([dial.group, dial.rank, dial], dial);
    this.#wake();
  }

  #probe(): void {
    const [oldest] = this.#failed;
    this.#isProbing = oldest !== undefined;
    if (oldest === undefined) return;
    setTimeout(() => this.#probe(), PROBE_MILLIS).unref();
    this.#enqueue(oldest);
  }
}
