import { LIMITS } from "../limits.ts";
import { DecodeError, type Reader } from "../reader.ts";
import type { Writer } from "../writer.ts";

/**
 * Where the calls of one request, or of one bundle of reads, have spent their time at one replica, in milliseconds.
 * The times follow a reply from `destiny-client/8` on. No signature or digest covers them, so they are only for
 * display, and nothing may depend on them.
 */
export interface ReplyTimes {
  /** This and `order` are undefined at a replica to which the client has not sent the request. */
  readonly admission: number | undefined;
  readonly order: number | undefined;
  /** From the first attempt to run a call until all calls have ended. */
  readonly execution: number;
  /** The mean time for which the calls have run, without those in `longRuns`. */
  readonly run: number;
  /** The calls that have run long, by their ids. A lone call is not listed. */
  readonly longRuns: ReadonlyMap<string, number> | undefined;
}

/** Where a call has spent its time, in milliseconds. One replica has measured that, and nothing verifies it. */
export interface CallTiming {
  /** The wait until the call's coordinator took it. Absent if the measuring replica has not seen that. */
  readonly admissionMillis?: number;
  /** The wait for the replicas to agree on the call's place in the order, and on its result. Absent likewise. */
  readonly orderMillis?: number;
  /** The wait for other calls and scheduled commands to run, and for the agreed time. */
  readonly turnMillis: number;
  /** The time for which the call has run. */
  readonly runMillis: number;
}

/** Finer times would only help a caller to learn a service's secrets from its speed. */
const STEPS_PER_MILLI = 10;
const UNKNOWN = 0xffff_ffff;
const LONG_RUN_BYTES = 8;

/** Rounds a time to the precision that callers get. */
export function coarse(millis: number): number {
  return stepsOf(millis) / STEPS_PER_MILLI;
}

/** The times of the call with this id. The runs of the calls that have travelled with it count as its turn. */
export function timingOf(times: ReplyTimes, callId: string): CallTiming {
  const { admission, order, execution, run, longRuns } = times;
  const runMillis = longRuns?.get(callId) ?? run;
  return {
    ...(admission !== undefined && { admissionMillis: admission }),
    ...(order !== undefined && { orderMillis: order }),
    turnMillis: coarse(execution - runMillis),
    runMillis,
  };
}

/** Ends a frame with the times, if there are any. */
export function writeTimes(times: ReplyTimes | undefined, out: Writer): Writer {
  if (times === undefined) return out;
  const { admission, order, execution, run, longRuns } = times;
  out.u32(admission === undefined ? UNKNOWN : stepsOf(admission));
  out.u32(order === undefined ? UNKNOWN : stepsOf(order));
  out.u32(stepsOf(execution)).u32(stepsOf(run));
  out.u32(longRuns?.size ?? 0);
  for (const [id, millis] of longRuns ?? []) out.u32(Number.parseInt(id, 16)).u32(stepsOf(millis));
  return out;
}

/** Reads the end of a frame. Throws `DecodeError`. */
export function readTimes(input: Reader): { readonly times: ReplyTimes } | undefined {
  if (input.remaining === 0) return undefined;
  const admission = readKnown(input);
  const order = readKnown(input);
  const execution = readMillis(input);
  const run = readMillis(input);
  const count = input.count(LIMITS.requestCommandsMax, LONG_RUN_BYTES);
  const longRuns = count === 0 ? undefined : new Map<string, number>();
  for (let left = count; left > 0; left -= 1)
    longRuns?.set(input.u32().toString(16).padStart(8, "0"), readMillis(input));
  if (longRuns !== undefined && longRuns.size < count)
    throw new DecodeError("a long run that is listed twice");
  return { times: { admission, order, execution, run, longRuns } };
}

function stepsOf(millis: number): number {
  return Math.min(Math.max(0, Math.round(millis * STEPS_PER_MILLI)), UNKNOWN - 1);
}

function readKnown(input: Reader): number | undefined {
  const steps = input.u32();
  return steps === UNKNOWN ? undefined : steps / STEPS_PER_MILLI;
}

function readMillis(input: Reader): number {
  const millis = readKnown(input);
  if (millis === undefined) throw new DecodeError("an unknown time of execution");
  return millis;
}
