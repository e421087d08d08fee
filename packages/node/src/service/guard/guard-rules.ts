import type { ServiceRules } from "@destiny/core/service/interface/service-rules";
import { addCallerText } from "./caller-texts.ts";
import { setListableValues } from "./guarded-invocation.ts";
import { type ResourcePolicy, refuseUse, setResourcePolicy } from "./resource-guard.ts";
import { setViolationPolicy, type ViolationPolicy } from "./violations.ts";

/** What the guard needs besides a version's rules. `onUse` is told of the uses that those rules do not refuse. */
export type GuardOptions = Partial<Pick<ResourcePolicy, "allow" | "onUse" | "onOtherNodeEnv">> &
  Omit<ViolationPolicy, "isStrict" | "onThrown" | "falsyIssues">;

/** Makes the guard follow the rules of a version. Returns the function that undoes this. */
export function guardBy(
  rules: ServiceRules,
  { allow = [], onUse = () => undefined, onOtherNodeEnv, onCaught, runner }: GuardOptions,
): () => void {
  const { guardedResources, guardedNodeEnv, reportedNodeEnv, caughtViolations, callerTexts, listableValues } =
    rules;
  const resources = setResourcePolicy({
    allow,
    onUse: guardedResources ? refuseUse : onUse,
    guardedNodeEnv,
    onOtherNodeEnv: reportedNodeEnv ? onOtherNodeEnv : undefined,
  });
  const violations = setViolationPolicy({
    isStrict: caughtViolations,
    falsyIssues: rules.falsyIssues,
    onCaught,
    onThrown: callerTexts ? addCallerText : undefined,
    runner: caughtViolations ? runner : undefined,
  });
  const wasListable = setListableValues(listableValues);
  return () => {
    setListableValues(wasListable);
    setResourcePolicy(resources);
    setViolationPolicy(violations);
  };
}
