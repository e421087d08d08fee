import type { Port } from "@destiny/core/effects/port";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId, View } from "@destiny/core/kernel/ids";
import { Duty } from "@destiny/core/ordering/suspicion/stopwatches";
import type { Watch } from "@destiny/core/ordering/suspicion/watch";
import { Bounds, PATIENCE_MIN } from "./bounds.ts";
import { numberOf } from "./eligibility.ts";
import { PrimePace, PrimeProbe, UNKNOWN } from "./messages.ts";
import type { Summaries } from "./summaries.ts";
import { Turnaround } from "./turnaround.ts";

/** Turnaround, in ticks, below which a replica neither pings its peers nor suspects the primary. */
const NOTICED = PATIENCE_MIN / 2;
/** Ticks from one measurement to the next. */
const PERIOD = 4;
/** Ticks of waiting after which summaries are forwarded to the primary, if no bound is known yet. */
const HELP_AFTER = 32;

export interface LatenessOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly port: Port;
  readonly summaries: Summaries;
  /** The agreement's current view and primary. */
  readonly position: () => {
    readonly view: View;
    readonly active: boolean;
    readonly primary: ReplicaId;
    /** Whether the primary's window has room, and this replica is up to date enough to judge the primary. */
    readonly isDue: boolean;
  };
  /** Factor by which the acceptable turnaround has grown after failed views. */
  readonly multiplier: () => number;
  readonly suspect: (view: View) => void;
  /** Runs the plain timeout on the wait for a proposal. */
  readonly watch: Pick<Watch, "start" | "stop">;
}

/**
 * Detects a slow primary by comparing its turnaround (the time it takes to propose new summaries) with the
 * time that other replicas would need as primary (prime.md 6). Time is counted in ticks, which occur only
 * while this replica waits for a proposal.
 */
export class Lateness {
  readonly #options: LatenessOptions;
  readonly #turnaround = new Turnaround();
  readonly #bounds: Bounds;
  #now = 0;
  /** Tick at which the clock last stopped. Pongs to earlier pings would understate the round trip. */
  #stoppedAt = 0;
  #view: View = 0;
  /** Tick at which the wait began that the watch times; null if it times none. */
  #timedSince: number | null = null;

  constructor(options: LatenessOptions) {
    this.#options = options;
    this.#bounds = new Bounds(options.self, options.faults);
  }

  /** Whether the clock must keep ticking, because this replica waits for a proposal. */
  get isBusy(): boolean {
    return this.#turnaround.isWaiting || this.#options.summaries.isAhead;
  }

  tick(): void {
    this.#now += 1;
    const { self, summaries, position } = this.#options;
    const { view, active, primary, isDue } = position();
    if (!isDue) this.#turnaround.abandon();
    else if (active && view === this.#view && primary !== self) {
      if (summaries.isAhead && this.#turnaround.mayBegin(this.#now)) {
        this.#turnaround.begin(summaries.eligible, this.#now);
      }
      if (this.#turnaround.age(this.#now) >= NOTICED) {
        this.#turnaround.limit(summaries.eligible);
        this.#turnaround.onProposed(summaries.proposed, this.#now);
      }
      this.#help();
      this.#compare(view);
    }
    this.#timeOldestWait();
    if (!this.isBusy) this.#stoppedAt = this.#now;
  }

  /** Ends the waits that the proposals of this view now satisfy. */
  onProposed(): void {
    this.#turnaround.onProposed(this.#options.summaries.proposed, this.#now);
    this.#timeOldestWait();
  }

  enter(view: View): void {
    this.#view = view;
    this.#turnaround.restart();
    this.#bounds.restart();
    this.#timeOldestWait();
  }

  onProbe(from: ReplicaId, { step, ticks }: PrimeProbe): void {
    const { port } = this.#options;
    if (step === "ping") port.send(from, new PrimeProbe({ step: "pong", ticks }));
    else if (step === "result") this.#bounds.onRoundTrip(from, Math.max(1, ticks));
    else if (ticks > this.#stoppedAt && ticks <= this.#now) {
      // Round up by one tick, because the ping left partway through a tick.
      port.send(from, new PrimeProbe({ step: "result", ticks: this.#now - ticks + 1 }));
    }
  }

  onPace(from: ReplicaId, { view, turnaround, bound }: PrimePace): void {
    if (view === this.#view) this.#bounds.onPace(from, turnaround, bound);
  }

  /** Sends the primary the summaries of batches not yet proposed. Their signers may not have done so. */
  forwardSummaries(): void {
    const { port, summaries, position } = this.#options;
    const { primary } = position();
    for (const row of summaries.rows) {
      const isNews = row.reached.some((number, of) => number > numberOf(summaries.proposed, of));
      if (isNews || row.start - 1 > numberOf(summaries.proposed, row.signer)) port.send(primary, row);
    }
  }

  /**
   * Keeps the plain timeout on the oldest wait (prime.md 6). The comparison needs reports of all but f
   * replicas, and never gets them if f are silent and another one has left the view.
   */
  #timeOldestWait(): void {
    const age = this.#turnaround.age(this.#now);
    const since = age < NOTICED ? null : this.#now - age;
    if (since === this.#timedSince) return;

    const { watch } = this.#options;
    this.#timedSince = since;
    watch.stop(Duty.Order);
    // Deviation: the paper judges a primary by the comparison alone (prime.md 11).
    if (since !== null) watch.start(Duty.Order);
  }

  #compare(view: View): void {
    const { self, port, multiplier, suspect } = this.#options;
    const turnaround = this.#turnaround.longest(this.#now);
    if (turnaround < NOTICED) return;
    const bounds = this.#bounds;
    bounds.onPace(self, turnaround, bounds.own);
    if (this.#now % PERIOD === 0) {
      port.broadcast(new PrimeProbe({ step: "ping", ticks: this.#now }));
      port.broadcast(new PrimePace({ view, turnaround, bound: bounds.own }));
    }
    if (bounds.acceptable < UNKNOWN && bounds.turnaround > bounds.acceptable * multiplier()) suspect(view);
  }

  /** Forwards summaries once half of the acceptable turnaround has passed. */
  #help(): void {
    const { acceptable } = this.#bounds;
    const half = acceptable === UNKNOWN ? HELP_AFTER : Math.floor(acceptable / 2);
    const age = this.#turnaround.age(this.#now);
    if (age >= half && (age - half) % PERIOD === 0) this.forwardSummaries();
  }
}
