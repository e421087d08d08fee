import { SetMap } from "../../../kernel/containers/set-map.ts";
import type { Digest, SequenceNumber } from "../../../kernel/ids.ts";
import { Loads } from "./loads.ts";
import { RunQueue } from "./run-queue.ts";

/** The shortest interval between two common slots of a run, so that a busy entry does not flood its watchers. */
const INTERVAL_TICKS_MIN = 0.5;
const PERIOD_MAX = 2 ** 20;
/** The weight of the last tick in the mean number of slots for a tick. */
const RATE_WEIGHT = 0.125;
/** More slots than these in one step are no rate, but the end of a state transfer or of a replay. */
const STEP_SLOTS_MAX = 1_024;

/** A run of a query for some watchers. The schedule owns all members that can change. */
export interface ScheduledRun {
  /** Equal at all replicas. It spreads the common slots of different runs. */
  readonly phase: number;
  readonly watchers: Iterable<{ readonly caller: Digest }>;
  payer: Digest;
  /** The tick of the last run. */
  ranAt: number;
}

/** The slots at whose ends the state was as it is now. While a slot executes, `first` is above `last`. */
export interface SlotRange {
  readonly first: SequenceNumber;
  readonly last: SequenceNumber;
}

interface Plan {
  /** The expected work, which counts as the payer's load. */
  readonly runUnits: number;
  readonly sendUnits: number;
  /** The next common slot. */
  slot: SequenceNumber;
  /** The tick from which the run may also begin in any other state. */
  tick: number;
}

/**
 * Decides when outdated live queries run again, so that replicas run them in the same states
 * (docs/design.md#live-queries). A run has an interval, which is the time that its payer's load takes. It begins at
 * every 2^k-th slot, where 2^k slots last at least that interval, so two replicas share the slots of the larger k. It
 * also begins in any state after twice the interval, so the last change arrives when the order rests.
 */
export class RunSchedule<Run extends ScheduledRun> {
  readonly #loads = new Loads();
  /** The part of the waiting work that the budgets of `#queue` limit. */
  readonly #runLoads = new Loads();
  readonly #queue = new RunQueue<Run>();
  readonly #plans = new Map<Run, Plan>();
  readonly #unplanned = new Set<Run>();
  readonly #bySlot = new SetMap<SequenceNumber, Run>();
  readonly #byTick = new SetMap<number, Run>();
  #ticks = 0;
  #lastSlot: SequenceNumber = 0;
  #slotsInTick = 0;
  #meanSlots = 0;

  /** Whether a tick would change nothing. */
  get isIdle(): boolean {
    return this.#plans.size === 0 && this.#loads.isIdle && this.#queue.isIdle;
  }

  has(run: Run): boolean {
    return this.#plans.has(run);
  }

  /** Adds a run that is new or outdated, with its expected work. May be called during an entry. */
  add(run: Run, runUnits: number, sendUnits = 0): void {
    const plan = { runUnits, sendUnits, slot: 0, tick: 0 };
    this.#plans.set(run, plan);
    this.#count(run.payer, plan, 1);
    this.#unplanned.add(run);
  }

  remove(run: Run): void {
    const plan = this.#plans.get(run);
    if (plan === undefined) return;
    this.#plans.delete(run);
    this.#count(run.payer, plan, -1);
    this.#unplanned.delete(run);
    this.#queue.remove(run);
    this.#stopWaiting(run, plan);
  }

  /** Counts the work of a run, and that of sending its result. Only the former holds up the replica. */
  spend(payer: Digest, runUnits: number, sendUnits: number): void {
    this.#queue.spend(payer, runUnits);
    this.#loads.spend(payer, runUnits + sendUnits);
  }

  tick(): void {
    this.#ticks += 1;
    this.#meanSlots += RATE_WEIGHT * (this.#slotsInTick - this.#meanSlots);
    this.#slotsInTick = 0;
    this.#loads.tick();
    this.#queue.tick();
    this.#wake(this.#byTick.get(this.#ticks));
  }

  /**
   * Removes some runs whose time has come, and passes each on with its interval in ticks. Returns whether it should
   * be called again soon.
   */
  runDue(slots: SlotRange, begin: (run: Run, intervalTicks: number) => void): boolean {
    this.#reach(slots.last);
    if (this.#unplanned.size > 0) this.#planAll(slots);
    return this.#queue.take((run) => {
      const plan = this.#plans.get(run) as Plan;
      // The slot may have passed while the run waited for its turn.
      if (!this.#isDue(plan, slots) && !this.#plan(run, slots)) return;
      const intervalTicks = this.#ticksOf(run.payer);
      this.remove(run);
      run.ranAt = this.#ticks;
      begin(run, intervalTicks);
    });
  }

  #count(payer: Digest, { runUnits, sendUnits }: Plan, sign: 1 | -1): void {
    this.#loads.add(payer, sign * (runUnits + sendUnits));
    this.#runLoads.add(payer, sign * runUnits);
  }

  /** With an interval that its payer's budget does not allow, a run would miss its common slots. */
  #ticksOf(payer: Digest): number {
    return Math.max(this.#loads.ticksOf(payer), this.#runLoads.ownTicksOf(payer));
  }

  #reach(slot: SequenceNumber): void {
    if (slot - this.#lastSlot > STEP_SLOTS_MAX) {
      for (const runs of this.#bySlot.values()) this.#wake(runs);
    } else {
      this.#slotsInTick += slot - this.#lastSlot;
      for (let each = this.#lastSlot + 1; each <= slot; each += 1) this.#wake(this.#bySlot.get(each));
    }
    this.#lastSlot = slot;
  }

  #wake(runs: ReadonlySet<Run> | undefined): void {
    for (const run of runs ?? []) {
      this.#stopWaiting(run, this.#plans.get(run) as Plan);
      this.#unplanned.add(run);
    }
  }

  #stopWaiting(run: Run, { slot, tick }: Plan): void {
    this.#bySlot.remove(slot, run);
    this.#byTick.remove(tick, run);
  }

  /** The runs for which this slot is the rarest come first, so replicas whose budgets end early share those. */
  #planAll(slots: SlotRange): void {
    const due = [...this.#unplanned].filter((run) => this.#plan(run, slots));
    this.#unplanned.clear();
    due.sort((a, b) => periodOf(slots.last + b.phase) - periodOf(slots.last + a.phase));
    for (const run of due) this.#queue.add(run);
  }

  /** Returns whether the run may begin now. Otherwise the run waits for its slot or its tick. */
  #plan(run: Run, slots: SlotRange): boolean {
    const plan = this.#plans.get(run) as Plan;
    // No watcher can hold up a shared run with other work of its own.
    this.#count(run.payer, plan, -1);
    run.payer = this.#loads.lightestOf(run.watchers) ?? run.payer;
    this.#count(run.payer, plan, 1);

    const intervalTicks = Math.max(INTERVAL_TICKS_MIN, this.#ticksOf(run.payer));
    const intervalSlots = intervalTicks * Math.max(this.#meanSlots, this.#slotsInTick - 1);
    let period = 1;
    while (period < intervalSlots && period < PERIOD_MAX) period *= 2;
    plan.slot = Math.ceil((slots.first + run.phase) / period) * period - run.phase;
    plan.tick = run.ranAt + Math.ceil(2 * intervalTicks);
    if (this.#isDue(plan, slots)) return true;
    this.#bySlot.add(plan.slot, run);
    this.#byTick.add(plan.tick, run);
    return false;
  }

  #isDue({ slot, tick }: Plan, { first, last }: SlotRange): boolean {
    return (first <= slot && slot <= last) || tick <= this.#ticks;
  }
}

/** The largest period of which a number is a multiple. */
function periodOf(number: number): number {
  const low = number % PERIOD_MAX || PERIOD_MAX;
  return low & -low;
}

/** The phase of the run with this name. */
export function phaseOf(name: string): number {
  let mixed = 0;
  for (let at = 0; at < name.length; at += 1) mixed = Math.imul(mixed ^ name.charCodeAt(at), 0x0100_0193);
  return (mixed >>> 12) % PERIOD_MAX;
}
