import type { InstanceId, Micros, TimerId } from "@destiny/core/kernel/ids";
import { runningMillis } from "@destiny/system/time/running-time";
import { Phase, TurnTask } from "@destiny/system/time/turn";

const TIMERS_PER_INSTANCE = 65_536;
/** Node's timers count whole milliseconds, so they may fire this much early. */
const EARLY_MILLIS = 1;

/**
 * The core's timers, measured in this process's running time. Setting a timer again restarts it; a cancelled
 * timer never fires. Pending input is handled before a timer fires.
 *
 * Most timers are cancelled or restarted long before they are due. So a timer is only an entry in a table, and one
 * timer of Node, the alarm, is set for a time at or before the earliest deadline.
 */
export class Timers {
  readonly #fire: (instance: InstanceId, timer: TimerId) => void;
  readonly #deadlines = new Map<number, number>();
  readonly #expiry = new TurnTask(Phase.Timers, () => this.#fireDueTimers());
  #alarm: NodeJS.Timeout | undefined;
  #alarmAt = Number.POSITIVE_INFINITY;

  constructor(fire: (instance: InstanceId, timer: TimerId) => void) {
    this.#fire = fire;
  }

  set(instance: InstanceId, timer: TimerId, delay: Micros): void {
    const now = runningMillis();
    const deadline = now + delay / 1_000;
    this.#deadlines.set(instance * TIMERS_PER_INSTANCE + timer, deadline);
    if (deadline < this.#alarmAt) this.#setAlarm(deadline, now);
  }

  cancel(instance: InstanceId, timer: TimerId): void {
    this.#deadlines.delete(instance * TIMERS_PER_INSTANCE + timer);
  }

  close(): void {
    clearTimeout(this.#alarm);
    this.#deadlines.clear();
  }

  #setAlarm(at: number, now: number): void {
    clearTimeout(this.#alarm);
    this.#alarmAt = at;
    this.#alarm = setTimeout(() => this.#expiry.schedule(), Math.max(1, Math.round(at - now)));
  }

  /** Sets the alarm for the timers that are not due, and fires the others in the order of their deadlines. */
  #fireDueTimers(): void {
    const now = runningMillis();
    const reached = this.#alarmAt - now <= EARLY_MILLIS ? Math.max(now, this.#alarmAt) : now;
    const due: [key: number, deadline: number][] = [];
    let next = Number.POSITIVE_INFINITY;
    for (const entry of this.#deadlines) {
      if (entry[1] <= reached) due.push(entry);
      else next = Math.min(next, entry[1]);
    }
    this.#alarmAt = next;
    if (next !== Number.POSITIVE_INFINITY) this.#setAlarm(next, now);
    for (const [key, deadline] of due.sort((a, b) => a[1] - b[1])) {
      if (this.#deadlines.get(key) !== deadline) continue; // An earlier timer's event has cancelled or restarted it.
      this.#deadlines.delete(key);
      this.#fire(Math.floor(key / TIMERS_PER_INSTANCE), key % TIMERS_PER_INSTANCE);
    }
  }
}
