import type { Port } from "../../../effects/port.ts";
import { DelayAccount } from "../../../kernel/delay-account.ts";
import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "../../../kernel/ids.ts";
import type { Transit } from "../../../kernel/transit.ts";
import type { Parameters } from "../../../parameters.ts";
import type { Reference } from "../order-value.ts";

/** A wait counts if it exceeds half a round trip and the delays of load by the pull delay divided by this number. */
const MARGINS_PER_PULL = 10;
/** A wait is examined this many times in a pull delay. */
const TICKS_PER_PULL = 2;
/** A D-instance counts as blocking for this many suspicion delays. */
const MEMORY_DELAYS = 15;

export interface BlockedExecutionOptions {
  readonly faults: FaultModel;
  readonly port: Pick<Port, "setTimer">;
  readonly timer: TimerId;
  readonly transit: Pick<
    Transit,
    "links" | "roundTrip" | "stepDelay" | "areLinksFull" | "isSending" | "keepsPace"
  >;
  readonly parameters: Pick<Parameters, "pullDelay" | "suspicionDelay">;
  /** Whether an assignment, or a batch of another D-instance than this one, waits to execute. */
  readonly areOthersWaiting: (instance: ReplicaId) => boolean;
  readonly pull: (instance: ReplicaId) => void;
  readonly complain: (instance: ReplicaId) => void;
}

interface Accounts {
  /** Reaches its limit after one pull delay. */
  readonly all: DelayAccount;
  /** The waits for slots that no correct peer is known to have. Reaches its limit after one suspicion delay. */
  readonly shared: DelayAccount;
  blockingUntil: Micros;
}

/**
 * Adds up, for each dissemination instance (D-instance), the time for which its ordered but undecided slots keep
 * other entries from executing (dqbft.md 8). Bytes that its primary announces or sends excuse none of that time.
 */
export class BlockedExecution {
  readonly #options: BlockedExecutionOptions;
  readonly #accounts = new Map<ReplicaId, Accounts>();
  /** By peer: the decided slots of all instances in its last status. */
  readonly #reports = new Map<ReplicaId, readonly SequenceNumber[]>();
  #awaited: Reference | null = null;
  #since: Micros = 0;
  /** The part of the present wait before this time has been examined. */
  #examinedUntil: Micros = 0;
  #isTimerSet = false;

  constructor(options: BlockedExecutionOptions) {
    this.#options = options;
  }

  /**
   * Whether the D-instance has recently blocked the others. The O-primary then orders its slots only when they
   * are decided, and other replicas pull its ordered slots at once.
   */
  isBlocking(instance: ReplicaId): boolean {
    const accounts = this.#accounts.get(instance);
    return accounts !== undefined && this.#options.transit.links.now() < accounts.blockingUntil;
  }

  /** Takes the reference at which execution has stopped. */
  onBlocked(reference: Reference): void {
    if (reference === this.#awaited) return;
    this.#awaited = reference;
    this.#since = this.#options.transit.links.now();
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
    if (this.isBlocking(this.#awaited.instance)) this.#options.pull(this.#awaited.instance);
    this.#setTimer();
  }

  #examine(awaited: Reference): void {
    const { transit, parameters, areOthersWaiting, complain } = this.#options;
    const { instance } = awaited;
    const now = transit.links.now();
    const usual = transit.roundTrip / 2 + transit.stepDelay;
    if (now - this.#since <= usual + parameters.pullDelay / MARGINS_PER_PULL) return;
    const from = this.#examinedUntil;
    this.#examinedUntil = now;
    // Full links explain the wait, unless the coordinator sends far less than the other peers.
    const { areLinksFull } = transit;
    const isTrickling = transit.isSending(instance) && !transit.keepsPace(instance);
    if ((areLinksFull && !isTrickling) || !areOthersWaiting(instance)) return;

    const accounts = this.#accountsOf(instance);
    if (accounts.all.charge(from, now))
      accounts.blockingUntil = now + MEMORY_DELAYS * parameters.suspicionDelay;
    if (!areLinksFull && !this.#isAtCorrectPeer(awaited) && accounts.shared.charge(from, now))
      complain(instance);
  }

  /** Whether a correct peer has the slot and will answer a Pull. */
  #isAtCorrectPeer({ instance, seq }: Reference): boolean {
    const { faults } = this.#options;
    const holders = [...this.#reports.values()].filter((decided) => (decided[instance] ?? 0) >= seq);
    return holders.length >= faults.oneCorrect;
  }

  #accountsOf(instance: ReplicaId): Accounts {
    const { pullDelay, suspicionDelay } = this.#options.parameters;
    const accounts = this.#accounts.get(instance) ?? {
      all: new DelayAccount(pullDelay),
      shared: new DelayAccount(suspicionDelay),
      blockingUntil: 0,
    };
    this.#accounts.set(instance, accounts);
    return accounts;
  }

  #setTimer(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    const { port, timer, parameters } = this.#options;
    port.setTimer(timer, Math.ceil(parameters.pullDelay / TICKS_PER_PULL));
  }
}
