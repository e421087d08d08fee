import type { Digest } from "../../../kernel/ids.ts";
import { toHex } from "../../../wire/hex.ts";
import type { Shares } from "../retention/shares.ts";
import type { SequenceParts, SequenceShares } from "./sequence-shares.ts";
import type { StorageAccount, StorageStatus } from "./storage-account.ts";

/** The most identities without a share of their own that a status lists. */
const WRITERS_MAX = 20;
const NO_PARTS: SequenceParts = { eventBytes: 0, historyBytes: 0, logBytes: 0 };

/** What an identity holds. Its share applies to each of the sizes. */
interface ShareStatus<Share = number> extends Partial<SequenceParts> {
  readonly id: string;
  readonly bytes: number;
  readonly replyBytes?: number;
  readonly idempotencyBytes?: number;
  readonly shareBytes: Share;
}

/** The size of the state and its limits, for operators. */
export interface QuotaStatus {
  /** The size that counts against the quota. */
  readonly bytes: number;
  readonly quotaBytes: number | null;
  /**
   * By how much the state may grow until f + 1 disks are nearly full; null while the disks have ample room.
   */
  readonly diskRoomBytes: number | null;
  /** The identities that have a share of their own. */
  readonly shares: readonly ShareStatus[];
  /** The other identities with the most events, history and log. Counted only while a share is set. */
  readonly writers?: readonly ShareStatus<number | null>[] | undefined;
  readonly storage?: StorageStatus | undefined;
  /** The number of the newest event, and whether an erasure of events is under way. */
  readonly events?: { readonly newest: number; readonly isErasing: boolean };
  /** Commands refused since this replica entered the epoch. */
  readonly refused: number;
}

/** Lists what identities hold. */
export function holdingsOf(
  shares: Shares,
  usageOf: (identity: Digest) => number,
  account: StorageAccount,
  sequences: SequenceShares | undefined,
): Pick<QuotaStatus, "shares" | "writers"> {
  const parts = sequences?.parts;
  const rowOf = <Share>(identity: Digest, shareBytes: Share): ShareStatus<Share> => ({
    id: toHex(identity),
    bytes: usageOf(identity),
    shareBytes,
    ...account.heldBy(identity),
    ...(parts && (parts.get(identity) ?? NO_PARTS)),
  });
  const sumOf = (each: SequenceParts): number => each.eventBytes + each.historyBytes + each.logBytes;
  const others = parts && [...parts].filter(([identity]) => !shares.named.has(identity));
  const largest = others?.sort(([, a], [, b]) => sumOf(b) - sumOf(a)).slice(0, WRITERS_MAX);
  return {
    shares: [...shares.named].map(([identity, bytes]) => rowOf(identity, bytes)),
    writers: largest?.map(([identity]) => rowOf(identity, shares.of(identity) ?? null)),
  };
}
