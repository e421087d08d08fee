// The changes by which the bridge brings a cluster to its feature level (docs/new-release.md).
import { present } from "@destiny/core/kernel/invariant";
import { configuredLimits } from "@destiny/core/replica/state/retention/retention";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { causesForBridge } from "@destiny/node/genesis/older-data";
import type { BridgeRelease } from "../bridge/releases.ts";

/** At this feature level, the digest of a program covered only its own files. */
const SOURCE_DIGEST_LEVEL = 4;
/** A raise from below this feature level keeps the earlier limits of storage. */
const STORAGE_ACCOUNT_LEVEL = 6;
/** The lowest feature level at which a version can have the rules "0.7". */
const PRESENT_RULES_LEVEL = 7;

/** A change of the cluster that leaves its service's version as it is. */
export interface BridgeChange {
  /** What the change does, in the imperative. */
  readonly purpose: string;
  /** The bridge's command, without the options that name the cluster and the keys. */
  readonly args: readonly string[];
}

/** The changes that the last of `epochs` still needs, in their order. `program` is the one that the cluster runs. */
export function openChanges(
  epochs: readonly Genesis[],
  { level }: BridgeRelease,
  program: string,
): BridgeChange[] {
  const epoch = present(epochs.at(-1), "a cluster has an epoch");
  const parameters = parametersOf(epoch);
  const causes = causesForBridge({ epoch }).map(({ kind }) => kind);
  const changes: BridgeChange[] = [];
  if (causes.includes("level")) {
    const args = ["upgrade", "--features", `${level}`];
    changes.push({ purpose: `raise the feature level to ${level}`, args });
  }
  if (hasSourceDigest(epochs)) {
    const args = ["upgrade", "--program", program];
    changes.push({ purpose: "bind the running program with its packages", args });
  }
  if (causes.includes("storage") || parameters.featureLevel < STORAGE_ACCOUNT_LEVEL) {
    // Until this change, no quota lowers the retention.
    const { events } = configuredLimits({ ...parameters, quotaBytes: undefined });
    const args = ["quota", "--events", events % 2 ** 20 === 0 ? `${events / 2 ** 20}MiB` : `${events}B`];
    changes.push({
      purpose: "end the earlier limits of storage, and keep all events",
      args,
    });
  }
  return changes;
}

/** Whether the epochs alone show that the last one runs a user's service under earlier rules. */
export function showsEarlierRules(epochs: readonly Genesis[]): boolean {
  const epoch = present(epochs.at(-1), "a cluster has an epoch");
  const first = epochs.find(({ service }) => service?.version === epoch.service?.version) ?? epoch;
  return (
    parametersOf(first).featureLevel < PRESENT_RULES_LEVEL || epoch.parameters.serviceLevel !== undefined
  );
}

function hasSourceDigest(epochs: readonly Genesis[]): boolean {
  const digest = epochs.at(-1)?.programDigest;
  const first = digest === undefined ? undefined : epochs.find((each) => each.programDigest === digest);
  return first !== undefined && parametersOf(first).featureLevel === SOURCE_DIGEST_LEVEL;
}
