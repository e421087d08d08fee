import type { Timing } from "./running-time.ts";

/** Resolves after this time. */
export function pause(timing: Timing, millis: number): Promise<void> {
  return new Promise((resolve) => new timing.Countdown(millis, resolve));
}

/** Resolves after this time, and does not keep the process alive. */
export function pauseInBackground(timing: Timing, millis: number): Promise<void> {
  return new Promise((resolve) => timing.inBackground(millis, resolve));
}

/** Calls back after each such period until it is stopped, and does not keep the process alive. */
export function every(timing: Timing, millis: number, callback: () => void): { stop(): void } {
  const tick = (): void => {
    timer = timing.inBackground(millis, tick);
    callback();
  };
  let timer = timing.inBackground(millis, tick);
  return { stop: () => timer.stop() };
}
