import type { Resource } from "@destiny/core/service/interface/resources";
import type { HostLog } from "@destiny/system/host-log";
import { describeError } from "../output/error-description.ts";
import { setAllowed } from "./resource-guard.ts";
import { setViolationPolicy, type ViolationPolicy } from "./violations.ts";

/** How the guard treats the running version. */
interface GuardPolicy extends ViolationPolicy {
  /** The guard refuses every other resource. */
  readonly allow: readonly Resource[];
}

/** Makes the guard follow a policy. Returns the function that undoes this. */
export function setGuardPolicy(policy: GuardPolicy): () => void {
  const allowed = setAllowed(policy.allow);
  const violations = setViolationPolicy(policy);
  return () => {
    setAllowed(allowed);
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
