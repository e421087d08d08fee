import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import {
  type Announcement,
  ATTACHMENT_LIMITS,
  decodeUploadStatus,
  encodeUploadStatus,
  type UploadStatus,
} from "../../../wire/attachments.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { Reader, toDigest } from "../../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../../wire/utf8.ts";
import { Writer } from "../../../wire/writer.ts";

/** What the replicated state says about one attachment. */
export interface AttachmentRecord extends Announcement, UploadStatus {
  /** The caller that has announced it. */
  readonly uploader: Digest;
  /** The place of its announcement in the journal. */
  readonly number: number;
  readonly expiresAt: number;
}

const AMOUNTS = ["count", "bytes", "uploads", "uploadBytes", "chargedBytes"] as const;

/**
 * `count` and `bytes` are of the attachments that are neither erased nor expired. `uploads` are those that no
 * command has taken. `chargedBytes` count against quota and share.
 */
export type AttachmentUsage = Readonly<Record<(typeof AMOUNTS)[number], number>>;

/** Who has reserved a digest. Of two claims, the lower rank wins. */
interface Reservation {
  readonly caller: Digest;
  readonly rank: number;
}

/** The cancellations and reservations in one hour of the agreed time. */
interface Leftovers {
  readonly hour: number;
  readonly count: number;
}

/** The first byte of a key. */
const Kind = {
  Head: 0,
  Record: 1,
  Journal: 2,
  Usage: 3,
  Owner: 4,
  OwnerUsage: 5,
  Reservation: 6,
  Leftovers: 7,
} as const;
const HEAD_KEY = Uint8Array.of(Kind.Head);
const TOTALS_KEY = Uint8Array.of(Kind.Usage);
const LAST_RANK_KEY = Uint8Array.of(Kind.Reservation);
const ALL_LEFTOVERS_KEY = Uint8Array.of(Kind.Leftovers);
const NO_USAGE: AttachmentUsage = { count: 0, bytes: 0, uploads: 0, uploadBytes: 0, chargedBytes: 0 };

/** Whether the bytes must leave all disks. */
export function isGone({ state }: UploadStatus): boolean {
  return state === "erased" || state === "expired";
}

/** Whether the cluster has promised to keep the bytes. */
export function isKept({ state }: UploadStatus): boolean {
  return state === "available" || state === "taken";
}

/** Whether the attachment expires unless a command takes it. */
export function isUpload({ state }: UploadStatus): boolean {
  return state === "announced" || state === "available";
}

/** Decodes an entry of `Part.Attachments`, whose key lacks the part's byte. Undefined if it is no record. */
export function attachmentIn(key: Uint8Array, value: Uint8Array): AttachmentRecord | undefined {
  if (key[0] !== Kind.Record) return undefined;
  const input = new Reader(value);
  return {
    id: toDigest(key.subarray(1)),
    uploader: input.digest(),
    size: input.u32(),
    number: input.u48(),
    expiresAt: input.u48(),
    type: decodeUtf8(input.raw(input.u8())),
    ...decodeUploadStatus(input.raw(input.remaining)),
  };
}

/**
 * Stores the records of attachments, what each caller uses, and a journal that numbers each announcement and
 * each removal. Opening reads two entries, and nothing is written before the first announcement.
 */
export class AttachmentRecords {
  /** The length of the journal. */
  changes = 0;
  totals: AttachmentUsage = NO_USAGE;
  /** No attachment that was announced up to this number can still expire. */
  protected settled = 0;
  /** Undefined before {@link open}. */
  protected entries: Entries | undefined;

  constructor(entries?: Entries) {
    if (entries !== undefined) this.open(entries);
  }

  open(entries: Entries): void {
    this.entries = entries;
    const head = new Reader(entries.get(HEAD_KEY, true) ?? new Uint8Array(12));
    this.changes = head.u48();
    this.settled = head.u48();
    this.totals = this.#usageAt(TOTALS_KEY);
  }

  get(id: Digest): AttachmentRecord | undefined {
    const key = keyOf(Kind.Record, id);
    const value = this.entries?.get(key, true);
    return value && attachmentIn(key, value);
  }

  /** The present record of the attachment that a change from 1 to {@link changes} has announced or removed. */
  at(change: number): AttachmentRecord {
    const id = present(this.entries?.get(journalKey(change), true), "a change in the journal");
    return present(this.get(toDigest(id)), "the record of an attachment in the journal");
  }

  /** The usage of a caller or of an organisation's account. */
  usageOf(holder: Digest): AttachmentUsage {
    return this.totals.chargedBytes === 0 ? NO_USAGE : this.#usageAt(keyOf(Kind.Usage, holder));
  }

  /** Writes a new record, or one that replaces `before`. */
  protected put(record: AttachmentRecord, before?: AttachmentRecord): void {
    const { id, uploader, size, number, expiresAt } = record;
    const type = encodeUtf8(isGone(record) ? "" : record.type);
    const out = new Writer(96).digest(uploader).u32(size).u48(number).u48(expiresAt).u8(type.length);
    this.#write(keyOf(Kind.Record, id), out.raw(type).raw(encodeUploadStatus(record)));
    if (before !== undefined && isUpload(record)) return;

    if (record.state !== "taken") {
      this.changes += 1;
      this.#write(journalKey(this.changes), new Writer(32).digest(id));
    }
    this.#charge(uploader, usageBy(record), before === undefined ? NO_USAGE : usageBy(before));
    this.settle(this.totals.uploads === 0 ? this.changes : this.settled);
  }

  protected settle(number: number): void {
    this.settled = number;
    this.#write(HEAD_KEY, new Writer(12).u48(this.changes).u48(number));
  }

  /** Counts only the uploads that no command has taken. */
  protected usageOfOwner(owner: Digest): AttachmentUsage {
    return this.#usageAt(keyOf(Kind.OwnerUsage, owner));
  }

  /** The owner is stored with the upload, because the next epoch may give its key another one. */
  protected countForOwner(upload: AttachmentRecord, owner: Digest): void {
    this.#write(keyOf(Kind.Owner, upload.id), new Writer(32).digest(owner));
    this.#addUsage(keyOf(Kind.OwnerUsage, owner), usageBy(upload), NO_USAGE);
  }

  /** An upload from before feature level 9 has no owner. */
  protected releaseOwner(upload: AttachmentRecord): void {
    const key = keyOf(Kind.Owner, upload.id);
    const owner = this.entries?.get(key, true);
    if (owner === undefined) return;
    this.#addUsage(keyOf(Kind.OwnerUsage, toDigest(owner)), NO_USAGE, usageBy(upload));
    this.entries?.delete(key);
  }

  protected reservationOf(digest: Digest): Reservation | undefined {
    const value = this.entries?.get(keyOf(Kind.Reservation, digest), true);
    const input = value && new Reader(value);
    return input && { caller: input.digest(), rank: input.u48() };
  }

  /** A reservation stays, and is charged like the record of an expired upload. */
  protected putReservation(digest: Digest, { caller, rank }: Reservation): void {
    this.#write(keyOf(Kind.Reservation, digest), new Writer(38).digest(caller).u48(rank));
    this.#charge(caller, { ...NO_USAGE, chargedBytes: ATTACHMENT_LIMITS.recordBytes }, NO_USAGE);
  }

  /** Gives a rank after all earlier ones. */
  protected nextRank(): number {
    const rank = new Reader(this.entries?.get(LAST_RANK_KEY, true) ?? new Uint8Array(6)).u48() + 1;
    this.#write(LAST_RANK_KEY, new Writer(6).u48(rank));
    return rank;
  }

  /** Without an owner, those of all callers. */
  protected leftoversOf(owner: Digest | undefined): Leftovers {
    const input = new Reader(this.entries?.get(leftoversKey(owner), true) ?? new Uint8Array(8));
    return { hour: input.u32(), count: input.u32() };
  }

  protected putLeftovers(owner: Digest | undefined, { hour, count }: Leftovers): void {
    this.#write(leftoversKey(owner), new Writer(8).u32(hour).u32(count));
  }

  #charge(caller: Digest, added: AttachmentUsage, removed: AttachmentUsage): void {
    this.#addUsage(TOTALS_KEY, added, removed);
    for (const holder of new Set([caller, accountOf(caller)]))
      this.#addUsage(keyOf(Kind.Usage, holder), added, removed);
    this.totals = this.#usageAt(TOTALS_KEY);
  }

  #addUsage(key: Uint8Array, added: AttachmentUsage, removed: AttachmentUsage): void {
    const usage = this.#usageAt(key);
    const sums = new Writer(30);
    for (const name of AMOUNTS) sums.u48(usage[name] + added[name] - removed[name]);
    this.#write(key, sums);
  }

  #usageAt(key: Uint8Array): AttachmentUsage {
    const value = this.entries?.get(key, true);
    if (value === undefined) return NO_USAGE;
    const input = new Reader(value);
    const usage = { ...NO_USAGE };
    for (const name of AMOUNTS) usage[name] = input.u48();
    return usage;
  }

  #write(key: Uint8Array, value: Writer): void {
    present(this.entries, "an open table of attachments").put(key, value.finish());
  }
}

function usageBy(record: AttachmentRecord): AttachmentUsage {
  const count = Number(!isGone(record));
  const uploads = Number(isUpload(record));
  const bytes = count * record.size;
  const chargedBytes = bytes + ATTACHMENT_LIMITS.recordBytes;
  return { count, bytes, uploads, uploadBytes: uploads * record.size, chargedBytes };
}

function keyOf(kind: number, name: Digest): Uint8Array {
  return new Writer(33).u8(kind).digest(name).finish();
}

function journalKey(change: number): Uint8Array {
  return new Writer(7).u8(Kind.Journal).u48(change).finish();
}

function leftoversKey(owner: Digest | undefined): Uint8Array {
  return owner === undefined ? ALL_LEFTOVERS_KEY : keyOf(Kind.Leftovers, owner);
}
