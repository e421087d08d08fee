import type { Ending, RoundDemand } from "./agreed-time.ts";
import type { CountedReading } from "./agreement.ts";

/** One kind of work that rounds of clock readings drive. All answers follow from the replicated state. */
export interface RoundTask<Entry> {
  /** Whether the task has work, now or at a later time. */
  hasWork(): boolean;
  /**
   * When the work needs a round: after these milliseconds on a clock; at the pace that each replica chooses
   * for background work; or never, because another task asks for its rounds.
   */
  readonly due: ((reading: CountedReading) => number) | "paced" | "never";
  /** Present if the work can need clocks that agree. Other work also runs while they disagree. */
  needsClocks?(): boolean;
  /**
   * Whether a limit has left work that is due; by default, any work that needs no clocks. Only timing depends on
   * this answer, so replicas may differ in it.
   */
  isBehind?(): boolean;
  /** Whether replicas pause between its paced rounds for as long as these take. */
  readonly leavesHalf?: true;
  /** As in {@link RoundDemand}. */
  holdsTime?(): boolean;
  pausesLeases?(): boolean;
  /** The least ending after which `step` is called, with or without work. */
  readonly after: Ending;
  /** Does a bounded part of the work. */
  step(entry: Entry): void;
}

/** Runs a list of tasks in its order, and derives from that list when rounds take place and may end. */
export class Rounds<Entry = never> implements RoundDemand {
  readonly #tasks: readonly RoundTask<Entry>[];

  constructor(tasks: readonly RoundTask<Entry>[]) {
    this.#tasks = tasks;
  }

  /** Whether any work waits for the end of a round. */
  get isAwaited(): boolean {
    return this.#tasks.some((task) => task.due !== "never" && task.hasWork());
  }

  get hasPacedTasks(): boolean {
    return this.#tasks.some(({ due }) => due === "paced");
  }

  get hasPacedWork(): boolean {
    return this.#tasks.some((task) => task.due === "paced" && task.hasWork());
  }

  /** Whether paced work must leave half of the time to calls. */
  get leavesHalf(): boolean {
    return this.#tasks.some((task) => task.leavesHalf && task.hasWork());
  }

  /** Whether a limit has left work for later entries that could run now. */
  get hasBacklog(): boolean {
    return this.#tasks.some(
      (task) => task.isBehind?.() ?? (task.needsClocks === undefined && task.hasWork()),
    );
  }

  get holdsTime(): boolean {
    return this.#tasks.some((task) => task.holdsTime?.());
  }

  get pausesLeases(): boolean {
    return this.#tasks.some((task) => task.pausesLeases?.());
  }

  get #hasWorkWithoutClocks(): boolean {
    return this.#tasks.some((task) => task.needsClocks === undefined && task.hasWork());
  }

  /**
   * How long it takes until work that is not paced needs a reading of this clock: at most 0 if some needs it
   * now, and infinite if none waits.
   */
  millisUntilWanted(reading: CountedReading): number {
    return millisUntilDue(this.#tasks, reading);
  }

  wants(reading: CountedReading): boolean {
    return this.millisUntilWanted(reading) <= 0 || this.hasPacedWork;
  }

  acceptsDisagreement(readings: readonly CountedReading[]): boolean {
    if (!this.#hasWorkWithoutClocks) return false;
    const timed = this.#tasks.filter((task) => task.needsClocks?.());
    return readings.every((reading) => millisUntilDue(timed, reading) > 0);
  }

  /** To be called after the requests of each entry. */
  run(ending: Ending, entry: Entry): void {
    for (const task of this.#tasks) if (ending >= task.after) task.step(entry);
  }
}

function millisUntilDue(tasks: readonly RoundTask<never>[], reading: CountedReading): number {
  let millis = Number.POSITIVE_INFINITY;
  for (const task of tasks)
    if (typeof task.due === "function" && task.hasWork()) millis = Math.min(millis, task.due(reading));
  return millis;
}
