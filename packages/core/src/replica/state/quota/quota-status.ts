import type { Digest } from "../../../kernel/ids.ts";
import { toHex } from "../../../wire/hex.ts";
import type { StorageShares } from "../retention/storage-shares.ts";
import type { Reserve, Room } from "./reserve.ts";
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

/** The reserve of the limit that is nearest, once the data has reached it. */
export interface ReserveStatus {
  readonly of: Room["kind"];
  readonly bytes: number;
  readonly takenBytes: number;
  /** The parties that have stored the most in it, each with the size up to which it can store. */
  readonly parties: readonly { readonly id: string; readonly bytes: number; readonly limitBytes: number }[];
}

/** The size of the state and its limits, for operators. */
export interface QuotaStatus {
  /** The size that counts against the quota. */
  readonly bytes: number;
  readonly quotaBytes: number | null;
  /** Present for a plain state. */
  readonly plain?: { readonly bytes: number; readonly limitBytes: number } | undefined;
  readonly reserve?: ReserveStatus | undefined;
  /**
   * By how much the state may grow until f + 1 disks are nearly full; null while the disks have ample room.
   */
  readonly diskRoomBytes: number | null;
  /** The identities that have a share of their own. */
  readonly shares: readonly ShareStatus[];
  /** The other identities with the most events, revisions and log. Counted only while a share is set. */
  readonly writers?: readonly ShareStatus<number | null>[] | undefined;
  readonly storage?: StorageStatus | undefined;
  /** The number of the newest event, and whether an erasure of events is under way. */
  readonly events?: { readonly newest: number; readonly isErasing: boolean };
  /** Commands refused since this replica entered the epoch. */
  readonly refused: number;
}

/** Undefined while no room's reserve is reached. */
export function reserveStatusOf(reserve: Reserve, rooms: readonly Room[]): ReserveStatus | undefined {
  const reached = rooms.filter((room) => reserve.takenOf(room) > 0);
  const [room] = reached.sort((one, other) => one.freeBytes - other.freeBytes);
  if (room === undefined) return undefined;
  const largest = reserve.holdingsIn(room).slice(0, WRITERS_MAX);
  return {
    of: room.kind,
    bytes: reserve.sizeOf(room),
    takenBytes: reserve.takenOf(room),
    parties: largest.map(({ party, bytes, limitBytes }) => ({ id: toHex(party), bytes, limitBytes })),
  };
}

/** Lists what identities hold. */
export function holdingsOf(
  shares: StorageShares,
  usageOf: (identity: Digest) => number,
  account: StorageAccount,
  sequences: SequenceShares | undefined,
): Pick<QuotaStatus, "shares" | "writers"> {
  const parts = shares.isEmpty ? undefined : sequences?.parts;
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
