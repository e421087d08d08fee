import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { MESSAGES } from "@destiny/protocols/frames";
import type { CostProfile } from "@destiny/simulator/machine/cost-profile";

/**
 * Factors by the path of a part of a profile, such as `combine`, or of a kind of message, such as
 * `receive.Commit.before`.
 */
export type Factors = Readonly<Record<string, number>>;

/**
 * The profile with all numbers under each path multiplied. Throws ConfigurationError if it has no such path.
 */
export function scaleProfile(profile: CostProfile, factors: Factors): CostProfile {
  let result = profile;
  for (const [path, factor] of Object.entries(factors)) {
    const ofKind = kindPath(profile, path);
    if (ofKind === null) result = scaled(result, path.split("."), factor) as CostProfile;
    else
      result = {
        ...result,
        factors: { ...result.factors, [ofKind]: (result.factors?.[ofKind] ?? 1) * factor },
      };
  }
  const { count, workers } = result.processors;
  if (![count, workers].every((each) => Number.isInteger(each) && each > 0)) {
    throw new ConfigurationError(`a machine cannot have ${count} processors and ${workers} workers`);
  }
  return result;
}

/**
 * The key in `CostProfile.factors` for a path that names a kind of message without an entry in the profile;
 * else null.
 */
function kindPath(profile: CostProfile, path: string): string | null {
  const [, group, kind, payer = ""] =
    /^(receive|prepare|send)\.(\w+)(\.(?:loop|before|beside))?$/.exec(path.toLowerCase()) ?? [];
  const name = MESSAGES.find((entry) => entry !== undefined && entry.name.toLowerCase() === kind)?.name;
  if (name === undefined || name in profile[group as "receive" | "prepare" | "send"]) return null;
  return `${group}.${name}${payer}`;
}

function scaled(part: unknown, [first, ...rest]: readonly string[], factor: number): unknown {
  const members = typeof part === "object" && part !== null ? Object.entries(part) : [];
  const names = members
    .filter(([, value]) => ["object", "number"].includes(typeof value))
    .map(([name]) => name);
  const chosen = names.filter((name) => first === undefined || name.toLowerCase() === first.toLowerCase());
  if (first !== undefined && chosen.length === 0) {
    const choice = names.length === 0 ? "" : `; choose from ${names.join(", ")}`;
    throw new ConfigurationError(`the profile has no "${first}" in that place${choice}`);
  }
  if (typeof part === "number") return part * factor;
  return Object.fromEntries(
    members.map(([name, value]) => [name, chosen.includes(name) ? scaled(value, rest, factor) : value]),
  );
}
