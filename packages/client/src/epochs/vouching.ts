import type { ClusterDescription, EarlierEpoch } from "../cluster-description.ts";

/** The description of an epoch, with the keys of the epoch before it and of those that this one remembers. */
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

/** The keys of one epoch, and the slots for which they may vouch. */
export interface Voucher extends EarlierEpoch {
  readonly epoch: number;
  /** The epoch's final slot; infinite if the epoch is not known to have ended. */
  readonly lastSlot: number;
}

/** The epochs whose keys a description has, oldest first. */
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
 * Whether an epoch's proof of a slot counts. `since` is the newest epoch that the client knew when it first sent the request, or 0 for a
 * proof that is verified offline. An epoch vouches for its own slots and for earlier ones. An epoch that had ended before the request
 * was sent cannot have executed the request.
 */
export function mayVouch(
  { epoch, lastSlot }: Pick<Voucher, "epoch" | "lastSlot">,
  slot: number,
  since: number,
): boolean {
  return slot <= lastSlot && epoch >= since;
}
