import type { ReplicaId } from "@destiny/core/kernel/ids";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import {
  DeadlineError,
  describeRefusal,
  NotAdmittedError,
  RefusedError,
  SupersededError,
} from "../../client-errors.ts";

/**
 * The error for a refusal on which enough replicas agree. An expired request has an unknown outcome, like one
 * that timed out.
 */
export function errorOfRefusal(code: RefusalCode, replicas: readonly ReplicaId[], advice?: string): Error {
  if (code === RefusalCode.Expired) return new DeadlineError(describeRefusal(code), true);
  // Only `Malformed` is about the request itself. Other refusals are about a replica's present state, and a
  // request that was sent can execute after that state has changed, as when its key is added again.
  const mayHaveExecuted = code !== RefusalCode.Malformed;
  if (code === RefusalCode.NotAdmitted && advice !== undefined)
    return new NotAdmittedError(advice, replicas, mayHaveExecuted);
  if (code !== RefusalCode.TimestampUsed)
    return new RefusedError(code, replicas, describeRefusal(code), mayHaveExecuted);
  return new SupersededError(
    "later requests of this client have executed, perhaps this one too: its reply is not kept",
  );
}
