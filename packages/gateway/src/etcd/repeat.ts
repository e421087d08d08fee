import type { Timing } from "@destiny/system/time/running-time";
import { pause } from "@destiny/system/time/waits";
import { etcdError, grpcErrorOf, Status } from "./errors.ts";

export const RETRY_MILLIS = 250;
const NO_SPACE = etcdError("no space").message;

/** Whether the cluster or the gateway had too many requests. */
export function isBusy(error: unknown): boolean {
  const known = grpcErrorOf(error);
  return known?.status === Status.ResourceExhausted && known.message !== NO_SPACE;
}

/** Whether the cause of an error can end by itself. */
export function isTransient(error: unknown): boolean {
  return isBusy(error) || grpcErrorOf(error)?.status === Status.Unavailable;
}

/** Repeats a read after each error that `mayPass` accepts. Rejects once `isOver` holds. */
export async function repeated<T>(
  timing: Timing,
  read: () => Promise<T>,
  isOver: () => boolean,
  mayPass: (error: unknown) => boolean = isTransient,
): Promise<T> {
  while (!isOver()) {
    try {
      return await read();
    } catch (error) {
      if (!mayPass(error)) throw error;
      await pause(timing, RETRY_MILLIS);
    }
  }
  throw etcdError("stopped");
}
