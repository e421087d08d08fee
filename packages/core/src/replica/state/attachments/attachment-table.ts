import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import {
  type Announcement,
  ATTACHMENT_LIMITS,
  type AttachmentState,
  commitmentOf,
  lockOf,
} from "../../../wire/attachments.ts";
import type { Hash } from "../../../wire/value.ts";
import { type DirectPart, Part } from "../tree/tree-parts.ts";
import { type AttachmentRecord, AttachmentRecords, isUpload } from "./attachment-records.ts";

/** The changes of the journal that one round examines for expired uploads. Results depend on it. */
const EXPIRY_STEP = 256;

interface AttachmentTableOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly hostKeys: readonly Digest[];
  readonly hash: Hash;
  /** The id of a caller's organisation, and otherwise the caller. */
  readonly ownerOf: (caller: Digest) => Digest;
  /** The host keys that the pending change of epoch requires, if there is one. */
  readonly required?: () => readonly Digest[] | undefined;
  /** Called when the need for a round may have changed. */
  readonly onDue?: () => void;
}

/** Leads each attachment from its announcement to its erasure or expiry (docs/design.md#attachments). */
export class AttachmentTable extends AttachmentRecords implements DirectPart {
  readonly part: Part = Part.Attachments;
  /** Told of each changed record during execution, but not of a state transfer. They must not throw. */
  readonly listeners: Set<(id: Digest) => void> = new Set();
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly ownerOf: (caller: Digest) => Digest;
  /** Counts the restarts and state transfers that have replaced the entries. */
  openings = 0;
  readonly #options: AttachmentTableOptions;
  #dueTime: number | undefined;

  constructor(options: AttachmentTableOptions) {
    super();
    this.#options = options;
    this.self = options.self;
    this.faults = options.faults;
    this.ownerOf = options.ownerOf;
  }

  /** When {@link expire} has work. Only valid while there are uploads. */
  get dueTime(): number {
    this.#dueTime ??= this.at(this.settled + 1).expiresAt;
    return this.#dueTime;
  }

  override open(entries: Entries): void {
    super.open(entries);
    this.openings += 1;
    this.#dueTime = undefined;
  }

  /** Why the caller may not begin a further upload; null if it may. */
  excessOf(caller: Digest, size: number): string | null {
    const scopes = [
      ["the caller", this.usageOf(caller), 1],
      ["the organisation", this.usageOfOwner(this.ownerOf(caller)), 4],
      ["the cluster", this.totals, 64],
    ] as const;
    const { uploadsMax, uploadBytesMax } = ATTACHMENT_LIMITS;
    for (const [name, { uploads, uploadBytes }, factor] of scopes) {
      if (uploads < factor * uploadsMax && uploadBytes + size <= factor * uploadBytesMax) continue;
      return `${name} has ${uploads} uploads of ${uploadBytes} bytes that no command has taken, and may have ${factor * uploadsMax} of ${factor * uploadBytesMax} bytes: pass them to commands, or wait until they expire`;
    }
    return null;
  }

  /** Adds an id that the table lacks. */
  announce(announcement: Announcement, uploader: Digest, now: number): AttachmentRecord {
    const place = { number: this.changes + 1, expiresAt: now + ATTACHMENT_LIMITS.expiryMillis };
    const record: AttachmentRecord = { ...announcement, ...place, uploader, state: "announced", holders: [] };
    this.put(record);
    this.countForOwner(record, this.ownerOf(uploader));
    return record;
  }

  /**
   * Reserves a commitment or a lock. A lock has the rank of its caller's commitment, which was ordered before
   * anybody else knew the lock. So its caller gets it also from a rival who has copied it.
   */
  reserve(digest: Digest, caller: Digest): void {
    const rank =
      this.reservationOf(commitmentOf(digest, caller, this.#options.hash))?.rank ?? this.nextRank();
    const held = this.reservationOf(digest);
    if (held === undefined || rank < held.rank) this.putReservation(digest, { caller, rank });
  }

  /** Whether another caller has the lock of this id. */
  isReservedAgainst(id: Digest, caller: Digest): boolean {
    const held = this.reservationOf(lockOf(id, this.#options.hash));
    return held !== undefined && held.caller !== caller;
  }

  /** Lets the caller's own upload expire now, unless a command has taken it or the caller has cancelled too many. */
  cancel(id: Digest, caller: Digest): void {
    const record = this.get(id);
    if (record?.uploader === caller && isUpload(record)) {
      const announcedAt = record.expiresAt - ATTACHMENT_LIMITS.expiryMillis;
      if (this.countLeftover(caller, announcedAt)) this.advance(record, "expired");
    }
  }

  /**
   * Counts a cancellation or a reservation; false if this hour has had too many. Each leaves a record for good,
   * and holds no place among the uploads.
   */
  countLeftover(caller: Digest, time: number): boolean {
    const { expiryMillis, leftoversMax } = ATTACHMENT_LIMITS;
    const hour = Math.floor(time / expiryMillis);
    const nextOf = (owner: Digest | undefined) => {
      const last = this.leftoversOf(owner);
      return hour > last.hour ? { hour, count: 1 } : { hour: last.hour, count: last.count + 1 };
    };
    const owner = this.ownerOf(caller);
    const own = nextOf(owner);
    const all = nextOf(undefined);
    if (own.count > leftoversMax || all.count > 16 * leftoversMax) return false;
    this.putLeftovers(owner, own);
    this.putLeftovers(undefined, all);
    return true;
  }

  /** Executes a member's report that it has these attachments on its disk. */
  addHolder(hostKey: Digest, ids: readonly Digest[]): void {
    const holder = this.#options.hostKeys.indexOf(hostKey);
    for (const id of ids) {
      const record = this.get(id);
      if (record?.state !== "announced") continue;
      const holders = [...new Set([...record.holders, holder])];
      if (this.#areEnough(holders)) this.advance(record, "available");
      else if (holders.length > record.holders.length) this.put({ ...record, holders }, record);
    }
  }

  /** Whether a report of this replica would have an effect. Holders can become enough when a change is cancelled. */
  awaitsReport({ state, holders }: AttachmentRecord): boolean {
    return state === "announced" && (!holders.includes(this.self) || this.#areEnough(holders));
  }

  advance(record: AttachmentRecord, state: AttachmentState): void {
    this.put({ ...record, state, holders: [] }, record);
  }

  /** Removes some of the uploads whose time is over. All have the same lifetime, so the journal is their queue. */
  expire(now: number): void {
    if (this.totals.uploads === 0 || this.dueTime > now) return;
    for (let left = EXPIRY_STEP; left > 0 && this.totals.uploads > 0; left -= 1) {
      const record = this.at(this.settled + 1);
      if (isUpload(record) && record.expiresAt > now) return;
      this.settle(this.settled + 1);
      if (isUpload(record)) this.advance(record, "expired");
    }
  }

  /** Removes all uploads, because the export from which the state comes lacks their bytes. */
  expireAll(): void {
    while (this.totals.uploads > 0) this.expire(Number.POSITIVE_INFINITY);
  }

  /** Forgets the holders of unfinished uploads, because positions may differ in the new epoch. They report again. */
  enterEpoch(): void {
    for (let change = this.settled + 1, left = this.totals.uploads; left > 0; change += 1) {
      const record = this.at(change);
      if (isUpload(record)) left -= 1;
      if (record.holders.length > 0) this.advance(record, "announced");
    }
  }

  protected override put(record: AttachmentRecord, before?: AttachmentRecord): void {
    super.put(record, before);
    if (before !== undefined && !isUpload(record)) this.releaseOwner(before);
    if (record.state === "taken") this.#refundReservations(record.uploader);
    for (const listener of this.listeners) listener(record.id);
  }

  protected override settle(number: number): void {
    super.settle(number);
    this.#dueTime = undefined;
    this.#options.onDue?.();
  }

  /** A rival can force two reservations on every upload, which must not limit the uploads that commands take. */
  #refundReservations(caller: Digest): void {
    const owner = this.ownerOf(caller);
    const refund = Math.min(2, this.leftoversOf(owner).count);
    if (refund === 0) return;
    for (const scope of [owner, undefined]) {
      const { hour, count } = this.leftoversOf(scope);
      this.putLeftovers(scope, { hour, count: Math.max(0, count - refund) });
    }
  }

  /** Members may have said `Ready` before this upload, so a correct holder must be among those that stay. */
  #areEnough(holders: readonly ReplicaId[]): boolean {
    const { faults, hostKeys } = this.#options;
    const required = this.#options.required?.() ?? hostKeys;
    const staying = holders.filter((holder) => required.includes(hostKeys[holder] as Digest));
    return holders.length >= faults.available && staying.length >= faults.oneCorrect;
  }
}
