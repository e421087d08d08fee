import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { OlderDataError, refuseOlderData, runsOwnService } from "@destiny/node/genesis/older-data";
import { hashedCollectionIn } from "@destiny/node/store/hashed-state";

/** This version cannot load the code of an epoch that the bridge also executes. The bridge may be able to. */
export class UnloadableCodeError extends ConfigurationError {}

/** Whether the bridge executes an epoch. */
export function isBridged(epoch: Genesis): boolean {
  return parametersOf(epoch).featureLevel <= OLDEST_FEATURE_LEVEL;
}

/** Whether the bridge may succeed where a replay could not begin. */
export function isForBridge(error: unknown): error is OlderDataError | UnloadableCodeError {
  return error instanceof OlderDataError || error instanceof UnloadableCodeError;
}

/** Throws `OlderDataError` if an epoch's stored state has a collection that only the bridge reads. */
export function refuseOlderState(epoch: Genesis, nodes: NodeStore, rootId: number): void {
  if (isBridged(epoch) && runsOwnService(epoch))
    refuseOlderData(undefined, { hashedCollection: hashedCollectionIn(nodes, rootId, digestOf) });
}
