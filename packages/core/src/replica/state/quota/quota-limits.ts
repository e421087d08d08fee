import type { Digest } from "../../../kernel/ids.ts";
import { PLAIN_LIMITS, PLAIN_REMEDY } from "../../../service/interface/plain-limit.ts";
import { isUser } from "../../../wire/clients/accounts.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import type { EntryChange } from "./journal.ts";
import type { Lack, Room } from "./reserve.ts";
import type { StateQuotaOptions, StateSizes } from "./state-sizes.ts";

/** These limits decide results, so a change needs a feature level. */
export const QUOTA_LIMITS = {
  /**
   * While the state has this much room, 8 MiB, commands run without a journal. One larger command can
   * therefore exceed the quota.
   */
  uncheckedRoomBytes: 8_388_608,
  /** A scheduled command that finds no room runs again after this time. */
  retryMillis: 10_000,
  /** The most identities that have a share of their own. */
  sharesMax: 1_000,
} as const;

/** Scheduled commands may exceed each limit by these bytes, so that they run in time. */
export const SCHEDULED_EXCESS = { share: 16_777_216, quota: 67_108_864, disks: 4_194_304 } as const;
export const NO_EXCESS = { share: 0, quota: 0, disks: 0 };

/** The beginning of each refusal for the disks. */
export const DISKS_NEARLY_FULL = "the replicas' disks are nearly full";
export const DISKS_FULL: string = `${DISKS_NEARLY_FULL}: delete data, or give the replicas more disk space`;

/** The refusal of a growth that exceeds its party's or caller's part of a reserve. */
export function textOfLack({ room: { kind, bytes }, isOfParty }: Lack): string {
  const others = isOfParty ? "other clients and organisations" : "other callers";
  const reserved = `and the remaining room is reserved for ${others}: delete data, or`;
  if (kind === "disks") return `${DISKS_NEARLY_FULL}, ${reserved} give the replicas more disk space`;
  return kind === "plain"
    ? `a plain state may have ${bytes} bytes, ${reserved} ${PLAIN_REMEDY}`
    : `the state has a quota of ${bytes} bytes, ${reserved} raise the quota with destiny quota`;
}

/** Why a plain state cannot grow by these bytes; null if it can. */
export function lackInPlain({ bytes, freeBytes }: Room, growth: number, isScheduled: boolean): string | null {
  if (growth <= Math.max(0, freeBytes + (isScheduled ? PLAIN_LIMITS.scheduledExcess : 0))) return null;
  return `a plain state may have ${bytes} bytes: delete data, or ${PLAIN_REMEDY}`;
}

/** Says why a growth does not fit into the quota, a share or the disks. A result of null means that it fits. */
export class QuotaLimits {
  /** By how much the running command may exceed each limit. */
  excess: typeof NO_EXCESS = NO_EXCESS;
  readonly #options: StateQuotaOptions;
  readonly #sizes: StateSizes;
  readonly #usageOf: (account: Digest) => number;

  constructor(options: StateQuotaOptions, sizes: StateSizes, usageOf: (account: Digest) => number) {
    this.#options = options;
    this.#sizes = sizes;
    this.#usageOf = usageOf;
  }

  get isNearLimit(): boolean {
    const room = this.#sizes.quotaBytes - this.#sizes.serviceBytes - this.#sizes.attachedBytes;
    return Math.min(room, this.#sizes.diskRoom) < QUOTA_LIMITS.uncheckedRoomBytes;
  }

  lackFor(changes: readonly EntryChange[], eventBytes: number, scheduledBytes: number): string | null {
    const growth = changes.reduce((sum, each) => sum + each.bytesAfter - each.bytesBefore, 0);
    const added = changes.reduce(
      (sum, each) => sum + Math.sign(each.bytesAfter) - Math.sign(each.bytesBefore),
      0,
    );
    // The events of a deletion are not refused.
    const isExempt =
      added < 0 || (!this.#options.traits.countsLoneEvents && changes.every((each) => each.bytesAfter === 0));
    return this.lackOfRoom(growth, isExempt ? 0 : eventBytes, 0, added < 0 ? 0 : scheduledBytes);
  }

  /**
   * Why the data cannot grow by `growth` bytes, of which `unwritten` are not in the state yet; null if it
   * can.
   */
  lackOfRoom(growth: number, eventBytes: number, unwritten: number, scheduledBytes: number): string | null {
    // With the default retention the revision log gives way to the data. Otherwise every put grows the state, by what it replaces.
    const keepsRevisions =
      this.#options.parameters.historyBytesKept !== undefined && Boolean(this.#sizes.history());
    const grows = growth > 0 || (keepsRevisions && eventBytes > 0);
    if (
      grows &&
      this.#sizes.countedBytes(keepsRevisions) + unwritten > this.#sizes.quotaBytes + this.excess.quota
    ) {
      const remedy = keepsRevisions ? "compact the history" : "delete data";
      return `the state would exceed its quota of ${this.#sizes.quotaBytes} bytes: ${remedy}, or raise the quota with destiny quota`;
    }
    // Old events make room for new ones, so `eventBytes` need none on the disks.
    const room = this.#sizes.diskRoom + this.excess.disks;
    return growth + scheduledBytes > 0 && room < unwritten + scheduledBytes ? DISKS_FULL : null;
  }

  beyondShare(caller: Digest, growth: number): string | null {
    const share = this.#options.shares.of(accountOf(caller)) ?? Number.POSITIVE_INFINITY;
    const usage = this.#usageOf(accountOf(caller));
    if (growth <= 0 || usage + growth <= share + this.excess.share) return null;
    return `this ${isUser(caller) ? "organisation" : "client"} uses ${usage} bytes, and would exceed its share of ${share} bytes: delete data, or raise the share with destiny quota`;
  }
}
