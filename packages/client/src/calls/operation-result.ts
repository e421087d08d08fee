import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { UserRefusedError } from "../users/user-errors.ts";

/** A command or query was executed and failed in the same way at every replica. The state is unchanged. */
export class OperationFailedError extends Error {
  override readonly name = "OperationFailedError";
  readonly code: OutcomeCode;

  /** `text` is the message of the error that the service threw. */
  constructor(code: OutcomeCode, text?: string) {
    super(
      text ??
        FAILURE_MESSAGES.get(code) ??
        `the operation failed for reason ${code}, which this client does not know`,
    );
    this.code = code;
  }
}

/**
 * Returns the bytes of an operation's result. Throws {@link OperationFailedError} if the operation failed,
 * and {@link UserRefusedError} if the cluster has refused its user or issuer.
 */
export function resultOf(outcome: Outcome | undefined): Uint8Array {
  if (outcome === undefined) throw new OperationFailedError(OutcomeCode.Malformed);
  if (outcome.ok) return outcome.result;
  const reason = userRefusalIn(outcome);
  throw reason ? UserRefusedError.of(reason) : new OperationFailedError(outcome.code, outcome.text);
}

const FAILURE_MESSAGES: ReadonlyMap<number, string> = new Map([
  [OutcomeCode.QuotaExceeded, "the state has no room for this write"],
  [OutcomeCode.ServiceFailed, "the service threw"],
  [OutcomeCode.Malformed, "the service does not know such an operation"],
  [OutcomeCode.ResultTooLarge, "the result is above its limit"],
  [OutcomeCode.Forbidden, "the caller lacks a role"],
  [OutcomeCode.InvalidArguments, "the arguments do not fit their schema"],
  [OutcomeCode.Overloaded, "the operation has not run, because too many requests wait for their turn"],
]);
