import { peersOf, type ReplicaId } from "../../kernel/ids.ts";

/** The maximum number of peers that are asked at the same time. */
const SOURCES_MAX = 4;
/** The maximum number of unanswered requests to one source. */
const OUTSTANDING_MAX = 2;
/**
 * Maximum requests to one source per status period. This is half of the source's own limit, because the
 * periods of two replicas are not aligned.
 */
const ASKED_MAX = 64;
/**
 * Initial and maximum timeout of a source, in ticks. The timeout becomes three times the latency of the last
 * answer, and doubles after a missed answer.
 */
const PATIENCE = 5;
const PATIENCE_MAX = 100;
/** Ticks before a peer that does not have the state is asked again. */
const DECLINED_REST = 5;

/** A peer that may have the state. */
export interface Source {
  readonly id: ReplicaId;
  /**
   * `idle`: not in use. `asked`: the opening request is sent. `serving`: the peer has shown that it has the
   * state.
   */
  standing: "idle" | "asked" | "serving";
  /** Whether the peer had the target state when it last answered. */
  hasIt: boolean;
  outstanding: number;
  asked: number;
  patience: number;
  /** Number of consecutive timeouts. */
  failures: number;
  restUntil: number;
  /** Whether the peer has sent invalid data. */
  condemned: boolean;
}

/**
 * Selects the peers to fetch from, a few at a time in round-robin order. A peer that times out is paused for
 * increasing periods, and a peer that sends invalid data is excluded.
 */
export class Sources {
  readonly #sources: readonly Source[];
  #cursor: number;

  constructor(self: ReplicaId, n: number) {
    this.#sources = peersOf(self, n).map((id) => ({
      id,
      standing: "idle",
      hasIt: false,
      outstanding: 0,
      asked: 0,
      patience: PATIENCE,
      failures: 0,
      restUntil: 0,
      condemned: false,
    }));
    this.#cursor = self; // Each replica starts with a different peer.
  }

  /** The sources that may be sent another request now. */
  get ready(): Source[] {
    return this.#sources.filter(
      ({ standing, outstanding, asked }) =>
        standing === "serving" && outstanding < OUTSTANDING_MAX && asked < ASKED_MAX,
    );
  }

  /** Whether any peer had the target state when that peer last answered. */
  get haveIt(): boolean {
    return this.#sources.some(({ hasIt }) => hasIt);
  }

  /** Whether no peer is being asked. */
  get idle(): boolean {
    return this.#sources.every(({ standing }) => standing === "idle");
  }

  find(id: ReplicaId): Source | undefined {
    return this.#sources.find((source) => source.id === id);
  }

  /**
   * Activates and returns the next sources. If all peers are excluded, the fault must be local, so all are
   * allowed again.
   */
  recruit(now: number): Source[] {
    if (this.#sources.every(({ condemned }) => condemned)) {
      for (const source of this.#sources) source.condemned = false;
    }
    const recruits: Source[] = [];
    let active = this.#sources.filter(({ standing }) => standing !== "idle").length;
    for (let tried = 0; tried < this.#sources.length && active < SOURCES_MAX; tried += 1) {
      const source = this.#sources[this.#cursor % this.#sources.length];
      this.#cursor += 1;
      if (source === undefined || source.standing !== "idle") continue;
      if (source.condemned || source.restUntil > now) continue;
      source.standing = "asked";
      source.outstanding = 0;
      recruits.push(source);
      active += 1;
    }
    return recruits;
  }

  /** Records a valid answer that took `ticks` ticks. */
  praise(source: Source, ticks: number): void {
    source.failures = 0;
    source.restUntil = 0; // A late answer also shows that the peer is alive.
    source.hasIt = true;
    source.patience = Math.max(PATIENCE, Math.min(PATIENCE_MAX, 3 * ticks));
    if (source.standing === "asked") source.standing = "serving";
  }

  /**
   * Records a timeout: doubles the source's timeout, and pauses the source for longer with each consecutive
   * failure.
   */
  fail(source: Source, now: number): void {
    source.failures += 1;
    source.patience = Math.min(PATIENCE_MAX, source.patience * 2);
    this.#rest(source, now + source.failures * DECLINED_REST);
  }

  /** Records that the source does not have the state. */
  decline(source: Source, now: number): void {
    source.hasIt = false;
    this.#rest(source, now + DECLINED_REST);
  }

  condemn(source: Source): void {
    source.condemned = true;
    source.hasIt = false;
    this.#rest(source, 0);
  }

  /** Resets the sources for a new target state. Peers that lacked the previous state may have the new one. */
  turn(): void {
    for (const source of this.#sources) {
      source.hasIt = false;
      this.#rest(source, source.failures > 0 ? source.restUntil : 0);
    }
  }

  /** Resets the count of requests to each source. Called once per status period. */
  renew(): void {
    for (const source of this.#sources) source.asked = 0;
  }

  #rest(source: Source, until: number): void {
    source.standing = "idle";
    source.outstanding = 0;
    source.restUntil = until;
  }
}
