/**
 * The phases at the end of a turn of the event loop, when all readable sockets have been read. Work that many
 * events of a turn ask for is done once in its phase: one sync of the log, one write to each socket.
 */
export const Phase = {
  /** Peers' frames are verified and handled. */
  Input: 0,
  /** Timers expire. They follow the input, so that a message that has arrived does not count as late. */
  Timers: 1,
  /**
   * Clients' sockets are written. This phase runs before and after `Log`, so that no reply waits for an
   * unrelated sync.
   */
  Replies: 2,
  /** The log is synced, and the effects that have waited for the sync are performed. */
  Log: 3,
  /** Peers' sockets are written. */
  Peers: 4,
  /** The alarm is set for the timers that the turn has started and not cancelled. */
  Alarm: 5,
} as const;
export type Phase = (typeof Phase)[keyof typeof Phase];

const SEQUENCE: readonly Phase[] = [
  Phase.Input,
  Phase.Timers,
  Phase.Replies,
  Phase.Log,
  Phase.Replies,
  Phase.Peers,
  Phase.Alarm,
];

/**
 * Work that runs in one phase at the end of a turn, once, however often it was scheduled. A task whose phase
 * has begun or passed runs in the next turn, after the sockets have been read again. All tasks of a process
 * share one `setImmediate`.
 */
export class TurnTask {
  /** The scheduled tasks of each phase. */
  static readonly #queues: TurnTask[][] = Object.values(Phase).map(() => []);
  static #scheduledCount = 0;
  static #isTurnScheduled = false;

  readonly #queue: TurnTask[];
  readonly #work: () => void;
  #isScheduled = false;

  constructor(phase: Phase, work: () => void) {
    this.#queue = TurnTask.#queues[phase] as TurnTask[];
    this.#work = work;
  }

  schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#queue.push(this);
    TurnTask.#scheduledCount += 1;
    if (TurnTask.#isTurnScheduled) return;
    TurnTask.#isTurnScheduled = true;
    setImmediate(TurnTask.#endTurn);
  }

  /**
   * Runs the phases. If a task throws, the error is uncaught, and the remaining tasks run in the next turn.
   */
  static #endTurn(): void {
    try {
      for (const phase of SEQUENCE) {
        const queue = TurnTask.#queues[phase] as TurnTask[];
        for (let left = queue.length; left > 0; left -= 1) {
          const task = queue.shift() as TurnTask;
          TurnTask.#scheduledCount -= 1;
          task.#isScheduled = false;
          task.#work();
        }
      }
    } finally {
      TurnTask.#isTurnScheduled = TurnTask.#scheduledCount > 0;
      if (TurnTask.#isTurnScheduled) setImmediate(TurnTask.#endTurn);
    }
  }
}
