import { AssertionError } from "node:assert";
import { CALLER_TEXT, failureText } from "@destiny/core/service/values/failure-text";
import type { HostLog } from "@destiny/system/host-log";
import { describeError } from "../output/error-description.ts";
import { checkVariable, type ResourcePolicy, refuseUse, setResourcePolicy } from "./resource-guard.ts";
import { setViolationPolicy, type ViolationPolicy } from "./violations.ts";

/** How the guard treats the running version. */
export type GuardPolicy = ResourcePolicy & ViolationPolicy;

/** Refuses every resource that `allow` does not name, and fails a call that catches a violation. */
export const STRICT_POLICY: Omit<GuardPolicy, "allow"> = {
  onUse: refuseUse,
  onNodeEnv: (trap) => checkVariable("NODE_ENV", trap),
  isStrict: true,
  falsyIssues: true,
  onThrown: addCallerText,
};

/** Makes the guard follow a policy. Returns the function that undoes this. */
export function setGuardPolicy(policy: GuardPolicy): () => void {
  const resources = setResourcePolicy(policy);
  const violations = setViolationPolicy(policy);
  return () => {
    setResourcePolicy(resources);
    setViolationPolicy(violations);
  };
}

/** An `onCaught` that logs the first violation. */
export function caughtWarner(log: HostLog): (violation: Error) => void {
  let hasWarned = false;
  return (violation) => {
    if (hasWarned) return;
    hasWarned = true;
    log("warn", "the service has gone on after an error of the guard, so a result may be wrong", {
      error: describeError(violation),
    });
  };
}

/**
 * For a service outside the realm, gives an error with a code like Node's the text that is equal on all versions of
 * Node. There, the service's own errors cannot be told from Node's.
 */
function addCallerText(error: unknown): void {
  if (!(error instanceof Error) || CALLER_TEXT in error || !("code" in error)) return;
  if (!String(error.code).startsWith("ERR_") || failureText(error) !== "") return;
  // From version 22 on, Node appends the compared values to a given message, in further lines.
  const value =
    error instanceof AssertionError && !error.generatedMessage
      ? error.message.split("\n", 1)[0]
      : "the service threw an error whose code begins with ERR_: the replicas' logs have its message";
  Reflect.defineProperty(error, CALLER_TEXT, { value });
}
