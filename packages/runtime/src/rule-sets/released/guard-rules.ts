import { rulesOf } from "@destiny/core/kernel/rules";
import type { ServiceRules } from "@destiny/core/service/interface/service-rules";
import { type GuardPolicy, STRICT_POLICY, setGuardPolicy } from "../../determinism/guard/guard-policy.ts";
import { agreedValues } from "../../determinism/guard/guarded-invocation.ts";
import { refuseUse } from "../../determinism/guard/resource-guard.ts";
import { VIOLATION_GUARD } from "../../determinism/guard/violations.ts";
import { inScope } from "../../program/command-scope.ts";
import { hasInspect } from "./inspect-use.ts";
import { locateCaller } from "./locate-caller.ts";

// Now, because the guard is frozen with the built-ins.
Object.assign(VIOLATION_GUARD, { locateCaller, hasInspect });

/** `onUse` is told of the uses that the rules do not refuse. */
interface EarlierGuardOptions extends Partial<Pick<GuardPolicy, "allow" | "onUse" | "onCaught" | "runner">> {
  /** Is told the machine's `NODE_ENV` when the program's own files get "production" in its place. */
  readonly onOtherNodeEnv?: (value: string | undefined) => void;
}

/** Makes the guard follow rules before "0.7". Returns the function that undoes this. */
export function guardBy(
  rules: ServiceRules,
  { allow = [], onUse = () => undefined, onOtherNodeEnv, onCaught, runner }: EarlierGuardOptions,
): () => void {
  const onNodeEnv: GuardPolicy["onNodeEnv"] = (trap) => {
    if (rules.guardedNodeEnv) STRICT_POLICY.onNodeEnv?.(trap);
    inScope("replica", () => {
      const value = process.env["NODE_ENV"];
      if (value !== "production") onOtherNodeEnv?.(value);
    });
  };
  return setGuardPolicy({
    allow,
    onUse: rules.guardedResources ? refuseUse : onUse,
    onNodeEnv: rules.reportedNodeEnv ? onNodeEnv : undefined,
    isStrict: rules.caughtViolations,
    clonesAll: () => rules.listableValues && rulesOf(agreedValues()).listableValues,
    onCaught,
    runner: rules.caughtViolations ? runner : undefined,
  });
}
