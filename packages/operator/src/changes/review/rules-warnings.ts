import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { rulesInForce } from "@destiny/core/service/interface/service-rules";
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { isSameService } from "@destiny/runtime/program/program";
import type { Survey } from "../survey.ts";

/** Warns that a change gives other rules to a version without rules, unless f + 1 members report that it names some. */
export function rulesWarnings({ current, programs = [] }: Survey, next: Genesis | null): string[] {
  if (next === null || isSameService(next.service ?? null, KEY_VALUE)) return [];
  const before = rulesInForce(parametersOf(current)).set;
  const after = rulesInForce(parametersOf(next)).set;
  const naming = programs.filter(({ namingRules }) => namingRules?.includes(next.service?.version ?? ""));
  if (before === after || naming.length >= faultsOfGenesis(current).oneCorrect) return [];

  const rules = after === "unnamed" ? "the default rules" : `the rules "${after}"`;
  return [
    `A service that names no rules gets ${rules} in place of "${before}", which can change its results`,
  ];
}
