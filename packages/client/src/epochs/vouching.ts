import type { ClusterDescription, EarlierEpoch } from "../cluster-description.ts";

/**
 * Returns the description `next`, whose list of earlier epochs is that of `previous` followed by `previous`
 * itself.
 */
export function withEarlier(next: ClusterDescription, previous: ClusterDescription): ClusterDescription {
  const { slotsBefore = 0, faults, replyScheme, checkpointScheme, earlier = [] } = previous;
  const ended: EarlierEpoch = {
    slotsBefore,
    faults,
    replyScheme,
    ...(checkpointScheme && { checkpointScheme }),
  };
  return { ...next, earlier: [...earlier, ended] };
}

/** The keys of one epoch, and the last slot about which a proof under these keys is accepted. */
export interface Voucher extends EarlierEpoch {
  readonly epoch: number;
  /** The epoch's final slot; infinite if the epoch is not known to have ended. */
  readonly lastSlot: number;
}

/**
 * Returns the keys of the description's epoch and of the earlier epochs that the description lists, oldest
 * first.
 */
export function vouchersOf(description: ClusterDescription): Voucher[] {
  const { epoch = 0, slotsBefore = 0, faults, replyScheme, checkpointScheme, earlier = [] } = description;
  const all = [...earlier, { slotsBefore, faults, replyScheme, checkpointScheme }];
  return all.map((each, i) => ({
    ...each,
    epoch: epoch - earlier.length + i,
    lastSlot: all[i + 1]?.slotsBefore ?? Number.POSITIVE_INFINITY,
  }));
}

/**
 * Whether a proof about this slot is accepted under an epoch's keys. The keys count for the epoch's own slots
 * and for earlier slots, but not for later ones. `since` is the newest epoch that the client knew when the
 * request was signed, or 0 for a proof that is verified offline: an epoch that had ended by then cannot have
 * executed the request.
 */
export function mayVouch(
  { epoch, lastSlot }: Pick<Voucher, "epoch" | "lastSlot">,
  slot: number,
  since: number,
): boolean {
  return slot <= lastSlot && epoch >= since;
}
