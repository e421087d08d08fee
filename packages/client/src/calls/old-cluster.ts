import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import type { ClusterDescription } from "../cluster-description.ts";

/**
 * Whether a replica that serves this epoch has a feature level too low for this library. A description of a later
 * epoch without a level says nothing, because the library that saved it may have dropped the level.
 */
export function isOldEpoch({ featureLevel, epoch = 0 }: ClusterDescription): boolean {
  return featureLevel === undefined ? epoch === 0 : featureLevel < OLDEST_FEATURE_LEVEL;
}

/** Whether a reply shows that an epoch whose description has no level cannot decode this library's requests. */
export function showsOldEpoch({ featureLevel }: ClusterDescription, reply: Reply): boolean {
  return featureLevel === undefined && reply.type === "refusal" && reply.code === RefusalCode.Malformed;
}
