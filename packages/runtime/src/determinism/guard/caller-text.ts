import { AssertionError } from "node:assert";
import { CALLER_TEXT, failureText } from "@destiny/core/service/values/failure-text";

/**
 * For a service outside the realm, gives an error with a code like Node's the text that is equal on all versions of
 * Node. There, the service's own errors cannot be told from Node's.
 */
export function addCallerText(error: unknown): void {
  if (!(error instanceof Error) || CALLER_TEXT in error || !("code" in error)) return;
  if (!String(error.code).startsWith("ERR_") || failureText(error) !== "") return;
  // Node appends the compared values to a given message, in further lines.
  const value =
    error instanceof AssertionError && !error.generatedMessage
      ? error.message.split("\n", 1)[0]
      : "the service threw an error whose code begins with ERR_: the replicas' logs have its message";
  Reflect.defineProperty(error, CALLER_TEXT, { value });
}
