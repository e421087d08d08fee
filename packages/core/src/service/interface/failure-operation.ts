// What an administrator asks about failures, and the answers. Both are JSON.
import { unlessMalformed } from "../../wire/reader.ts";
import { decodeJson, encodeJson } from "../values/canonical-json.ts";
import { type FailureAction, numberOfFailure } from "./failures.ts";
import { encodeOperation, OperationKind } from "./operation.ts";

/** Lists, repeats or dismisses one page of the selected failures. */
export interface FailureRequest {
  readonly action: "list" | FailureAction;
  /** Selects one failure. */
  readonly id?: string | undefined;
  readonly name?: string | undefined;
  readonly source?: string | undefined;
  /** The `next` of the previous answer. */
  readonly after?: string | undefined;
}

/** The answer to a repetition or dismissal. A list gets a `FailurePage`. */
export interface Settled {
  /** The failures that are now dismissed, or about to run again. */
  readonly done: number;
  /** The failures that wait for the same request from further administrators, and how many must ask in all. */
  readonly waiting: number;
  readonly threshold: number;
  /** Whether the page has ended early, because earlier repetitions must run first. */
  readonly isBusy: boolean;
  /** Null if no selected failure follows, or none was settled before the page ended early. */
  readonly next: string | null;
}

const ACTIONS: readonly unknown[] = ["list", "repeat", "dismiss"];
const REQUEST_BYTES_MAX = 2_048;

export function encodeFailureRequest(request: FailureRequest): Uint8Array {
  return encodeOperation(OperationKind.Failures, encodeJson(request, true));
}

/** Null for a malformed operation. */
export function decodeFailureRequest(operation: Uint8Array): FailureRequest | null {
  if (operation.length > REQUEST_BYTES_MAX) return null;
  const { action, id, name, source, after } = Object(
    unlessMalformed(() => decodeJson(operation.subarray(1))),
  );
  const isValid =
    ACTIONS.includes(action) &&
    [name, source].every((text) => text === undefined || typeof text === "string") &&
    [id, after].every((each) => each === undefined || numberOfFailure(each) !== undefined);
  return isValid ? { action, id, name, source, after } : null;
}
