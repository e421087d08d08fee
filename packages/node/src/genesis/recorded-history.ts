// Which slots of a cluster its replicas have recorded.
import { type Genesis, parametersOf } from "./genesis.ts";

/** The first feature level whose replicas recorded their history. */
const HISTORY_LEVEL = 3;

/** Whether the replicas of an epoch, also of a past one, record the history. Its state must be a tree from the first slot on. */
export function hasHistory(genesis: Genesis): boolean {
  const { featureLevel, treeFrom } = parametersOf(genesis);
  return featureLevel >= HISTORY_LEVEL && treeFrom === 0;
}

/**
 * The last slot before the history that a cluster's replicas record; 0 if they record from the genesis on, or
 * not at all.
 */
export function slotsBeforeHistory(epochs: readonly Genesis[]): number {
  return epochs.find(hasHistory)?.start?.slot ?? 0;
}
