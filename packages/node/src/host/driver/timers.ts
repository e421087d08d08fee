import type { InstanceId, Micros, TimerId } from "@destiny/core/kernel/ids";
import { runningMillis } from "@destiny/system/time/running-time";
import { Phase, TurnTask } from "@destiny/system/time/turn";

const TIMERS_PER_INSTANCE = 65_536;
/** Node's timers count whole milliseconds, so they may fire this much early. */
const EARLY_MILLIS = 1;
/**
 * The longest time for which a due timer waits for a backlog of input, which may hold the awaited message.
 */
const POSTPONED_MILLIS_MAX = 1_000;

/**
 * The core's timers, measured in this process's running time. Setting a timer again restarts it; a cancelled
 * timer never fires. Pending input is handled before a timer fires.
 *
 * Most timers are cancelled or restarted long before they are due. So a timer is only an entry in a table,
 * and one timer of Node, the alarm, is set for a time at or before the earliest deadline. The alarm is set at
 * the end of a turn, so a timer that is cancelled in the turn that has started it never wakes the process.
 */
export class Timers {
  readonly #fire: (instance: InstanceId, timer: TimerId) => void;
  readonly #hasBacklog: () => boolean;
  readonly #deadlines = new Map<number, number>();
  readonly #expiry = new TurnTask(Phase.Timers, () => this.#fireDueTimers());
  readonly #arming = new TurnTask(Phase.Alarm, () => this.#setAlarm());
  #alarm: NodeJS.Timeout | undefined;
  #alarmAt = Number.POSITIVE_INFINITY;

  constructor(fire: (instance: InstanceId, timer: TimerId) => void, hasBacklog: () => boolean = () => false) {
    this.#fire = fire;
    this.#hasBacklog = hasBacklog;
  }

  set(instance: InstanceId, timer: TimerId, delay: Micros): void {
    const deadline = runningMillis() + delay / 1_000;
    this.#deadlines.set(instance * TIMERS_PER_INSTANCE + timer, deadline);
    if (deadline < this.#alarmAt) this.#arming.schedule();
  }

  cancel(instance: InstanceId, timer: TimerId): void {
    this.#deadlines.delete(instance * TIMERS_PER_INSTANCE + timer);
  }

  close(): void {
    clearTimeout(this.#alarm);
    this.#deadlines.clear();
  }

  /** Moves the alarm to the earliest deadline, if that is before the alarm. */
  #setAlarm(): void {
    let earliest = this.#alarmAt;
    for (const deadline of this.#deadlines.values()) earliest = Math.min(earliest, deadline);
    if (earliest === this.#alarmAt) return;
    clearTimeout(this.#alarm);
    this.#alarmAt = earliest;
    this.#alarm = setTimeout(
      () => this.#expiry.schedule(),
      Math.max(1, Math.round(earliest - runningMillis())),
    );
  }

  /** Fires the timers that are due, in the order of their deadlines. */
  #fireDueTimers(): void {
    const now = runningMillis();
    if (now - this.#alarmAt < POSTPONED_MILLIS_MAX && this.#hasBacklog()) return this.#expiry.schedule();
    const reached = this.#alarmAt - now <= EARLY_MILLIS ? Math.max(now, this.#alarmAt) : now;
    const due: [key: number, deadline: number][] = [];
    for (const entry of this.#deadlines) if (entry[1] <= reached) due.push(entry);
    this.#alarmAt = Number.POSITIVE_INFINITY;
    this.#arming.schedule();
    for (const [key, deadline] of due.sort((a, b) => a[1] - b[1])) {
      if (this.#deadlines.get(key) !== deadline) continue; // An earlier timer's event has cancelled or restarted it.
      this.#deadlines.delete(key);
      this.#fire(Math.floor(key / TIMERS_PER_INSTANCE), key % TIMERS_PER_INSTANCE);
    }
  }
}
