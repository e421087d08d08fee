import type { MemoryOrigin } from "../base/rollback-detection.ts";

/** Whether a replica's signer has run before this start. An external signer reports this to the replica. */
export type SignerPast = "missing" | "never-started" | "started";

/** What a member finds before it starts a run. Signers are identified by their boot epochs. */
export interface StartFacts {
  readonly isFirstEpoch: boolean;
  readonly isHybrid: boolean;
  /** Whether the store has neither live records nor a checkpoint. */
  readonly isEmpty: boolean;
  /** The signer with which the store last served; null if none is recorded. */
  readonly lastSigner: number | null;
  /** The signer that the epoch's description names. */
  readonly describedSigner: number;
  /** The signer that runs. */
  readonly signer: {
    readonly bootEpoch: number;
    readonly past: SignerPast;
    readonly isExternal: boolean;
    /** Whether the signer is still in an earlier epoch, and must advance to this one. */
    readonly advances: boolean;
  };
}

/**
 * Decides whether a replica starts with lost memory. Memory is lost if the store is empty (the signer's
 * counters still record what was signed), or if the signer is new (records that the previous signer kept may
 * be missing). Exception in the hybrid model: an empty store beside an unused signer from `destiny init` is a
 * new replica, or a copy that never ran.
 *
 * A later epoch begins with an empty log, and its signer with counters at their start. A copy of the previous
 * epoch's folder looks the same, and must not believe its peers. So there the store counts as empty only if
 * it has never served, the signer that the description names is never new, and a signer that has yet to
 * advance counts as unused.
 */
export function memoryOriginOf(facts: StartFacts): MemoryOrigin {
  const { isFirstEpoch, isHybrid, isEmpty, lastSigner, describedSigner } = facts;
  const { bootEpoch, past, isExternal, advances } = facts.signer;
  const isFirstSigner = bootEpoch === describedSigner;
  // A folder with an embedded signer may be from a version that recorded no signer.
  const presumedSigner = isExternal ? describedSigner : bootEpoch;
  // `past` does not suffice: a new signer has "started" if the replica crashed before its own first record.
  const isOtherSigner = (lastSigner ?? presumedSigner) !== bootEpoch;
  const hasNewSigner = isOtherSigner || past === "missing" || (past === "never-started" && !isFirstSigner);
  if (!isFirstEpoch) {
    const hasLostStore = isEmpty && lastSigner === null && !(isHybrid && advances);
    return { lost: (hasNewSigner && !isFirstSigner) || hasLostStore };
  }
  const mayBeCopy = isHybrid && past === "never-started" && isFirstSigner;
  return { lost: hasNewSigner || (isEmpty && !mayBeCopy) };
}
