import { peersOf, type ReplicaId } from "../../../kernel/ids.ts";

/** The maximum number of peers that are asked at the same time. */
const SOURCES_MAX = 4;
/** The maximum number of unanswered requests to one source. */
const OUTSTANDING_MAX = 2;
/**
 * Maximum requests to one source per status period. This is half of the source's own limit, because the
 * periods of two replicas are not aligned.
 */
const REQUESTS_PER_PERIOD_MAX = 64;
/**
 * Initial and maximum timeout of a source, in ticks. The timeout becomes three times the latency of the last
 * answer, and doubles after a missed answer.
 */
const TIMEOUT_TICKS_MIN = 5;
const TIMEOUT_TICKS_MAX = 100;
/** Ticks before a peer that does not have the state is asked again. */
const PAUSE_TICKS = 5;

/** A peer that may have the state. */
export interface Source {
  readonly id: ReplicaId;
  /**
   * `idle`: not in use. `asked`: the opening request is sent. `serving`: the peer has shown that it has the
   * state.
   */
  status: "idle" | "asked" | "serving";
  /** Whether the peer had the target state when it last answered. */
  hasState: boolean;
  outstanding: number;
  asked: number;
  timeoutTicks: number;
  /** Number of consecutive timeouts. */
  failures: number;
  pausedUntil: number;
  /** Whether the peer has sent invalid data. */
  isExcluded: boolean;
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
      status: "idle",
      hasState: false,
      outstanding: 0,
      asked: 0,
      timeoutTicks: TIMEOUT_TICKS_MIN,
      failures: 0,
      pausedUntil: 0,
      isExcluded: false,
    }));
    this.#cursor = self; // Each replica starts with a different peer.
  }

  /** The sources that may be sent another request now. */
  get ready(): Source[] {
    return this.#sources.filter(
      ({ status, outstanding, asked }) =>
        status === "serving" && outstanding < OUTSTANDING_MAX && asked < REQUESTS_PER_PERIOD_MAX,
    );
  }

  /** Whether any peer had the target state when that peer last answered. */
  get anyHasState(): boolean {
    return this.#sources.some(({ hasState }) => hasState);
  }

  /** Whether no peer is being asked. */
  get idle(): boolean {
    return this.#sources.every(({ status }) => status === "idle");
  }

  /**
   * Activates and returns the next sources. If all peers are excluded, the fault must be local, so all are
   * allowed again.
   */
  activate(now: number): Source[] {
    if (this.#sources.every(({ isExcluded }) => isExcluded)) {
      for (const source of this.#sources) source.isExcluded = false;
    }
    const activated: Source[] = [];
    let active = this.#sources.filter(({ status }) => status !== "idle").length;
    for (let tried = 0; tried < this.#sources.length && active < SOURCES_MAX; tried += 1) {
      const source = this.#sources[this.#cursor % this.#sources.length];
      this.#cursor += 1;
      if (source === undefined || source.status !== "idle") continue;
      if (source.isExcluded || source.pausedUntil > now) continue;
      source.status = "asked";
      source.outstanding = 0;
      activated.push(source);
      active += 1;
    }
    return activated;
  }

  /** Records a valid answer that took `ticks` ticks. */
  recordAnswer(source: Source, ticks: number): void {
    source.failures = 0;
    source.pausedUntil = 0; // A late answer also shows that the peer is alive.
    source.hasState = true;
    source.timeoutTicks = Math.max(TIMEOUT_TICKS_MIN, Math.min(TIMEOUT_TICKS_MAX, 3 * ticks));
    if (source.status === "asked") source.status = "serving";
  }

  /**
   * Records a timeout: doubles the source's timeout, and pauses the source for longer with each consecutive
   * failure.
   */
  fail(source: Source, now: number): void {
    source.failures += 1;
    source.timeoutTicks = Math.min(TIMEOUT_TICKS_MAX, source.timeoutTicks * 2);
    this.#pause(source, now + source.failures * PAUSE_TICKS);
  }

  /** Records that the source does not have the state. */
  decline(source: Source, now: number): void {
    source.hasState = false;
    this.#pause(source, now + PAUSE_TICKS);
  }

  exclude(source: Source): void {
    source.isExcluded = true;
    source.hasState = false;
    this.#pause(source, 0);
  }

  /** Resets the sources for a new target state. Peers that lacked the previous state may have the new one. */
  reset(): void {
    for (const source of this.#sources) {
      source.hasState = false;
      this.#pause(source, source.failures > 0 ? source.pausedUntil : 0);
    }
  }

  /** Resets the count of requests to each source. Called once per status period. */
  renew(): void {
    for (const source of this.#sources) source.asked = 0;
  }

  #pause(source: Source, until: number): void {
    source.status = "idle";
    source.outstanding = 0;
    source.pausedUntil = until;
  }
}
