import { primaryOf } from "@destiny/core/agreement/agreement";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import { strideOf } from "@destiny/core/kernel/stride";

/**
 * The golden ratio less one. Steps of this fraction of the list of backups spread evenly over the list, for
 * any number of steps.
 */
const GOLDEN_SECTION: number = (Math.sqrt(5) - 1) / 2;

/**
 * The collectors of a slot in order of rank: c + 1 backups that vary with the slot, and last the primary
 * (sbft.md 1). Deviation: collectors rotate in strides, because a permutation drawn from a digest may be
 * uneven. With strides, a few consecutive slots use collectors from all over the cluster, so stopped
 * neighbours are detected together rather than one after the other.
 */
export function collectorsOf(
  address: { readonly home: ReplicaId; readonly faults: FaultModel },
  view: View,
  seq: SequenceNumber,
): readonly ReplicaId[] {
  const { n, c } = address.faults;
  const primary = primaryOf(address, view);
  const first = (view + seq * strideOf(n - 1, GOLDEN_SECTION)) % (n - 1);
  const collectors: ReplicaId[] = [];
  for (let rank = 0; rank <= c; rank += 1) {
    collectors.push((primary + 1 + ((first + rank) % (n - 1))) % n);
  }
  return [...collectors, primary];
}
