import type { InstanceId, Micros, TimerId } from "@destiny/core/kernel/ids";
import { Countdown } from "@destiny/system/time/running-time";

/**
 * The core's timers, measured in this process's running time. Setting a timer again restarts it; a cancelled
 * timer never fires.
 */
export class Timers {
  readonly #fire: (instance: InstanceId, timer: TimerId) => void;
  readonly #countdowns = new Map<number, Countdown>();

  constructor(fire: (instance: InstanceId, timer: TimerId) => void) {
    this.#fire = fire;
  }

  set(instance: InstanceId, timer: TimerId, delay: Micros): void {
    const key = keyOf(instance, timer);
    this.#countdowns.get(key)?.stop();
    const countdown = new Countdown(delay / 1_000, () => {
      this.#countdowns.delete(key);
      this.#fire(instance, timer);
    });
    this.#countdowns.set(key, countdown);
  }

  cancel(instance: InstanceId, timer: TimerId): void {
    const key = keyOf(instance, timer);
    this.#countdowns.get(key)?.stop();
    this.#countdowns.delete(key);
  }

  close(): void {
    for (const countdown of this.#countdowns.values()) countdown.stop();
    this.#countdowns.clear();
  }
}

function keyOf(instance: InstanceId, timer: TimerId): number {
  return instance * 65_536 + timer;
}
