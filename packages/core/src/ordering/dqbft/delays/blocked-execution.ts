import type { Port } from "../../../effects/port.ts";
import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "../../../kernel/ids.ts";
import type { Transit } from "../../../kernel/transit.ts";
import type { Reference } from "../order-value.ts";
import type { Judge } from "./judge.ts";

export interface BlockedExecutionOptions {
  readonly faults: FaultModel;
  readonly port: Pick<Port, "setTimer">;
  readonly timer: TimerId;
  readonly transit: Transit;
  readonly judge: Judge;
  /** Whether an assignment, or a batch of another D-instance than this one, waits to execute. */
  readonly areOthersWaiting: (instance: ReplicaId) => boolean;
  /** Called at each tick while execution waits for the D-instance. */
  readonly onWaiting: (instance: ReplicaId) => void;
}

/**
 * Charges a coordinator for the time in which an ordered but undecided slot of its dissemination instance
 * (D-instance) keeps other entries from executing (dqbft.md 8). Bytes that it announces or sends excuse nothing.
 */
export class BlockedExecution {
  readonly #options: BlockedExecutionOptions;
  /** By peer: the decided slots of all instances in its last status. */
  readonly #reports = new Map<ReplicaId, readonly SequenceNumber[]>();
  #awaited: Reference | null = null;
  #orderedAt: Micros = 0;
  /** The beginning of the part of the present wait that distance does not explain. */
  #since: Micros = 0;
  /** The part of the present wait before this time has been examined. */
  #examinedUntil: Micros = 0;
  #isTimerSet = false;

  constructor(options: BlockedExecutionOptions) {
    this.#options = options;
  }

  /**
   * Takes the reference at which execution has stopped. The allowed time runs from its ordering, or each of
   * several slow coordinators would get that time anew.
   */
  onBlocked(reference: Reference, orderedAt?: Micros): void {
    if (reference === this.#awaited) return;
    this.#awaited = reference;
    const { links, roundTrip } = this.#options.transit;
    const now = links.now();
    this.#orderedAt = orderedAt ?? now;
    this.#since = Math.max(now, this.#orderedAt + Math.ceil(roundTrip / 2));
    this.#examinedUntil = this.#since;
    this.#setTimer();
  }

  /** Called when a slot is decided or a checkpoint covers it, before execution goes on. */
  onDecided(instance: ReplicaId, seq: SequenceNumber, isCovered = false): void {
    const awaited = this.#awaited;
    if (awaited?.instance !== instance || (isCovered ? awaited.seq > seq : awaited.seq !== seq)) return;
    this.#examine(awaited);
    this.#awaited = null;
  }

  onStatus(from: ReplicaId, decided: readonly SequenceNumber[]): void {
    this.#reports.set(from, decided);
  }

  onTimer(): void {
    this.#isTimerSet = false;
    if (this.#awaited === null) return;
    this.#examine(this.#awaited);
    this.#options.onWaiting(this.#awaited.instance);
    this.#setTimer();
  }

  #examine(awaited: Reference): void {
    const { transit, judge, areOthersWaiting } = this.#options;
    const { instance } = awaited;
    const { longEntries } = transit;
    const now = transit.links.now();
    if (now - this.#orderedAt > transit.durations.noise) transit.survey();
    const usual = transit.roundTrip / 2 + transit.stepDelay + longEntries.explained(this.#orderedAt, now);
    if (now - this.#orderedAt <= usual + transit.durations.noise) return;
    const from = Math.min(now, this.#examinedUntil);
    this.#examinedUntil = now;
    // A timeout replaces a silent coordinator, and leaves its other roles alone (DQBFT paper, 3.2.5).
    if (now - this.#since > transit.durations.timeout && !transit.mayBeSending(instance)) return;
    // Full links explain the wait, unless the coordinator sends far less than the other peers.
    const { areLinksFull } = transit;
    const isTrickling = transit.isSending(instance) && !transit.keepsPace(instance);
    if ((areLinksFull && !isTrickling) || !areOthersWaiting(instance)) return;

    const isObtainable = areLinksFull || this.#isAtCorrectPeer(awaited);
    const waited = now - from - longEntries.explained(from, now);
    judge.noteWait(instance, now - this.#since - longEntries.explained(this.#since, now));
    judge.charge(instance, isObtainable ? "obtainable batch" : "batch", waited);
  }

  /** Whether a correct peer has the slot and will answer a Pull. */
  #isAtCorrectPeer({ instance, seq }: Reference): boolean {
    const { faults } = this.#options;
    const holders = [...this.#reports.values()].filter((decided) => (decided[instance] ?? 0) >= seq);
    return holders.length >= faults.oneCorrect;
  }

  #setTimer(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    const { port, timer, transit } = this.#options;
    // Ticks count from the beginning of the present wait, so that no remedy comes a tick late.
    const tick = transit.durations.patience / 2;
    port.setTimer(timer, Math.ceil(tick - ((transit.links.now() - this.#since) % tick)));
  }
}
