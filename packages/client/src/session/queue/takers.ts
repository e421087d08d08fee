import type { Micros } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { BATCH_BYTES_MIN } from "@destiny/core/kernel/peer-links";
import type { SendWindow } from "../requests/send-window.ts";
import type { Submission } from "../requests/submission.ts";

/**
 * Spread bundles are so small that each session has this many in flight. With one, its coordinator's link
 * would be idle during the votes.
 */
const BUNDLES_EACH = 3;

/** What a queue needs of a session that takes its bundles. The object stays the same through all epochs. */
export interface Taker {
  readonly window: Pick<SendWindow, "bundleBytes" | "replyMicros"> &
    Partial<Pick<SendWindow, "spacingMicros">>;
  readonly bytesInFlight: number;
  /** The number of bundles that the session has taken and not signed. */
  readonly unsignedCount: number;
  /** The session of the present epoch. */
  readonly session: {
    /** Whether the link to the coordinator is up. */
    readonly isLinked: boolean;
    /** Takes and sends bundles while there is room, and sets the timer for the queue's next deadline. */
    advance(now: Micros): void;
    /** Names the coordinator and the reachable replicas, for the error of a late call. */
    describeLinks(): string;
  };
  /** The error for operations that cannot form a request; null if they can. */
  flawOf(operations: readonly Uint8Array[]): Error | null;
  /** Ends a submission with this error, because nobody waits for it any longer. */
  abandon(submission: Submission, error: unknown): void;
}

/** The sessions that take from one queue. Only the first takes bundles, unless the commands are spread. */
export class Takers {
  /** Whether each bundle of commands goes to the session with the fewest bytes in flight. */
  isSpread = false;
  /** The total size of all bundles of commands that sessions have taken. */
  takenBytes = 0;
  all: readonly Taker[] = [];
  /** While spread commands are offered: the session that may take one bundle, or null once it has. */
  #chosen: Taker | null | undefined;

  get first(): Taker {
    return present(this.all[0], "a queue has a session");
  }

  /** The time within which a request is answered. */
  get replyMicros(): Micros {
    if (!this.isSpread) return this.first.window.replyMicros;
    return Math.max(...this.#linked().map(({ window }) => window.replyMicros));
  }

  /** As that of the `SendWindow`. Commands are spread only while links are the limit. */
  get spacingMicros(): Micros | undefined {
    return this.isSpread ? undefined : this.first.window.spacingMicros;
  }

  /** The size at which a bundle is full. */
  get bundleBytes(): number {
    if (!this.isSpread) return this.first.window.bundleBytes;
    const linked = this.#linked();
    const inFlight = linked.reduce((sum, { bytesInFlight }) => sum + bytesInFlight, 0);
    const share = Math.max(BATCH_BYTES_MIN, inFlight / (BUNDLES_EACH * linked.length));
    return Math.min(share, ...linked.map(({ window }) => window.bundleBytes));
  }

  mayTakeCommands(taker: Taker): boolean {
    if (!this.isSpread) return taker === this.all[0];
    return this.#chosen === undefined ? this.#linked().includes(taker) : this.#chosen === taker;
  }

  onCommandsTaken(bytes: number): void {
    this.takenBytes += bytes;
    if (this.#chosen !== undefined) this.#chosen = null;
  }

  /** Lets the sessions take bundles until none takes another. */
  offer(now: Micros): void {
    if (this.isSpread) this.#offerToLeastLoaded(now);
    this.all[0]?.session.advance(now);
  }

  #offerToLeastLoaded(now: Micros): void {
    for (let left = this.#linked(); left.length > 0;) {
      const least = left.reduce((best, each) => (each.bytesInFlight < best.bytesInFlight ? each : best));
      this.#chosen = least;
      least.session.advance(now);
      if (this.#chosen === least) left = left.filter((each) => each !== least);
    }
    this.#chosen = undefined;
  }

  /** The sessions that reach their coordinators, or else the first. */
  #linked(): readonly Taker[] {
    const linked = this.all.filter(({ session }) => session.isLinked);
    return linked.length > 0 ? linked : [this.first];
  }
}
