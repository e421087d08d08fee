// The features of a definition that a cluster can run only after its feature level is raised.
import { type Level, type Rules, rulesOf } from "../../kernel/rules.ts";
import { rulesIn } from "./conversion.ts";
import type { ServiceVersion } from "./versions.ts";

interface Feature {
  readonly rule: Exclude<keyof Rules, "level">;
  /** Follows "has" in a refusal. */
  readonly name: string;
  isUsed(version: ServiceVersion): boolean;
}

const FEATURES: readonly Feature[] = [
  { rule: "outgoingMessages", name: "channels", isUsed: ({ hasChannels }) => hasChannels === true },
  { rule: "searches", name: "an index with several keys", isUsed: hasSeveralKeys },
  { rule: "keptFailures", name: "recurring commands", isUsed: ({ recurring }) => recurring !== undefined },
  { rule: "jobs", name: "jobs", isUsed: ({ jobs }) => jobs !== undefined },
];

/** Why one of these versions cannot run at a feature level, with the remedy; null if all can. */
export function flawAtLevel(versions: readonly ServiceVersion[], level: Level): string | null {
  const rules = rulesOf(level);
  for (const version of versions) {
    const lacking = FEATURES.filter(({ rule, isUsed }) => !rules[rule] && isUsed(version));
    if (lacking.length === 0) continue;
    return (
      `version ${version.version} of the service "${version.name}" has ${lacking.map(({ name }) => name).join(" and ")}, ` +
      `which feature level ${rules.level} lacks: first run destiny upgrade without a version`
    );
  }
  return null;
}

function hasSeveralKeys({ succession }: ServiceVersion): boolean {
  const collections = succession === undefined ? [] : [...rulesIn(succession.form).values()];
  return collections.some(({ severalKeys }) => severalKeys.size > 0);
}
