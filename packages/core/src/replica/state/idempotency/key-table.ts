import { COUNTER_MAX, type Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { isUser, USER_WEIGHT } from "../../../wire/clients/accounts.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { KEY_LIMITS } from "../retention/key-limits.ts";
import { StorageShares } from "../retention/storage-shares.ts";
import { type DirectPart, Part } from "../tree/tree-parts.ts";
import { MARKS_KEY, noteKey, RETENTION_KEY, recordKey } from "./entry-keys.ts";
import { ExpiryHeap } from "./expiry-heap.ts";
import { type Group, type Keeping, KeyGroups } from "./key-groups.ts";
import { KEY_DIGEST_BYTES, type OwnedKey } from "./keyed-command.ts";
import { type SpareGroup, SpareGroups } from "./spare-groups.ts";

const GROUP_KEYS_MAX = 64;
/** What a group counts for its own entry, its item in the heap, and its identity's account. */
const GROUP_BYTES = 160;
/** Deleting a group takes about as long as deleting this many keys. */
const GROUP_COST = 8;
const DATED_PER_ROUND_MAX = 256;
/** The most groups that are read to find out when an identity has room again. */
const FORECAST_GROUPS_MAX = 16;
/**
 * A group is closed, dated and deleted at whole seconds, so its keys stay up to this much longer than they
 * ask for.
 */
const DELAY_SECONDS = 3;
/** Spare keys are deleted down to this part of their room, so that not each new key causes a round. */
const SPARE_FILL = 0.875;

/** The present limits of all records, and of the spare ones among them. */
export interface KeyRoom {
  totalBytesMax(): number;
  spareBytesMax(): number;
}

const AMPLE_ROOM: KeyRoom = {
  totalBytesMax: () => Number.POSITIVE_INFINITY,
  spareBytesMax: () => Number.POSITIVE_INFINITY,
};

interface Stored {
  readonly entries: Entries;
  readonly groups: KeyGroups;
  readonly heap: ExpiryHeap;
  readonly spares: SpareGroups;
}

/** The number and the size of the idempotency keys of all identities. */
export interface KeyUsage {
  readonly keys: number;
  /** Without the spare keys. */
  readonly bytes: number;
  /** No identity within its own share is refused a key while `bytes` is below this size. */
  readonly shareBytes: number;
}

/**
 * The records of idempotency keys, in the state tree (docs/design.md#idempotency-keys). Memory holds only
 * counters.
 *
 * A command with a key does not wait for the agreed time. Its key joins a group, which one round of the
 * agreed time closes. A later round, whose readings are therefore newer than all keys of the group, sets the
 * time at which the group expires.
 *
 * An expired group may stay as a spare one. It then counts in no account, and is deleted when other keys need its
 * room, so it never causes a refusal.
 */
export class KeyTable implements DirectPart {
  readonly part: Part = Part.Idempotency;
  readonly #shareBytesMax: number;
  readonly #shares: StorageShares;
  readonly #room: KeyRoom;
  /** The size that the administrators allow, and the last such size that the records have met. */
  readonly #retention: number;
  #metRetention = Number.POSITIVE_INFINITY;
  #stored: Stored | null = null;
  #keys = 0;
  #bytes = 0;
  /** The numbers of the newest group, of the newest closed group, and of the newest dated group. */
  #created = 0;
  #closed = 0;
  #dated = 0;
  /** The time of the round that has closed the group `#closed`. */
  #closedAt = 0;
  #earliestExpiry = Number.POSITIVE_INFINITY;

  /** The identities' `shares` and the present `room` also limit the records. */
  constructor(
    shareBytes: number = KEY_LIMITS.shareBytesMax,
    shares: StorageShares = new StorageShares({}),
    room: KeyRoom = AMPLE_ROOM,
    retention: number = Number.POSITIVE_INFINITY,
  ) {
    this.#retention = retention;
    this.#shareBytesMax = shareBytes;
    this.#shares = shares;
    this.#room = room;
  }

  /** The size of the keys that must be kept. */
  get bytes(): number {
    return this.#bytes;
  }

  get spareBytes(): number {
    return this.#stored?.spares.bytes ?? 0;
  }

  bytesOf(identity: Digest): number {
    return this.#open.groups.accountOf(identity).bytes;
  }

  get usage(): KeyUsage {
    return { keys: this.#keys, bytes: this.#bytes, shareBytes: this.#shareBytes };
  }

  get isEmpty(): boolean {
    return this.#keys === 0;
  }

  open(entries: Entries): void {
    const marks = entries.get(MARKS_KEY);
    const input = marks && new Reader(marks);
    const read = (): number => input?.u48() ?? 0;
    this.#keys = read();
    this.#bytes = read();
    this.#created = read();
    this.#closed = read();
    this.#dated = read();
    this.#closedAt = read();
    const heap = new ExpiryHeap(entries, read());
    this.#stored = { entries, groups: new KeyGroups(entries), heap, spares: new SpareGroups(entries) };
    this.#earliestExpiry = heap.earliest;
    const met = entries.get(RETENTION_KEY);
    this.#metRetention = met === undefined ? Number.POSITIVE_INFINITY : new Reader(met).u48();
  }

  flush(): void {
    if (this.#created === 0) return;
    const { entries, heap } = this.#open;
    const out = new Writer(42).u48(this.#keys).u48(this.#bytes).u48(this.#created);
    entries.put(
      MARKS_KEY,
      out.u48(this.#closed).u48(this.#dated).u48(this.#closedAt).u48(heap.size).finish(),
    );
  }

  /** A copy of the key's record. */
  get(key: OwnedKey): Uint8Array | undefined {
    const record = this.#open.entries.get(recordKey(key));
    return record && new Uint8Array(record);
  }

  /** A copy of a note; empty if there is none. */
  note(key: Uint8Array): Uint8Array {
    return new Uint8Array(this.#open.entries.get(noteKey(key)) ?? []);
  }

  /** Adds the record of a key that has none, or a note. Either counts against its writer's room. */
  add(owned: OwnedKey, record: Uint8Array, keeping: Keeping): void {
    const { entries, groups } = this.#open;
    this.#noteRetention();
    let bytes = KEY_LIMITS.keyBytes + record.length;
    let number = groups.accountOf(owned.identity).last;
    if (number <= this.#closed || !takesKey(groups.get(number), keeping)) {
      this.#created += 1;
      number = this.#created;
      groups.create(number, owned.identity, keeping);
      bytes += GROUP_BYTES;
      // The quota reads this part's size, which must not depend on whether a checkpoint was taken.
      if (number === 1) this.flush();
    }
    groups.addKey(number, owned.key, bytes);
    entries.put(entryKeyOf(owned, keeping.keepSeconds), record);
    this.#keys += 1;
    this.#bytes += bytes;
  }

  /**
   * Whether the identity may add a key. The size of an outcome is not known in advance, so the last record
   * can exceed the share.
   */
  hasRoom(identity: Digest): boolean {
    const account = accountOf(identity);
    const bytesMax = Math.min(this.#shareBytes, this.#shares.of(account) ?? Number.POSITIVE_INFINITY);
    if (account === identity) return this.#bytes < bytesMax || this.#excessOf(identity) < 0;
    return 2 * this.#bytes < bytesMax || (this.#excessOf(account) < 0 && this.#excessOf(identity) < 0);
  }

  /**
   * After how many seconds enough keys have expired for an identity that has no room, unless other identities
   * take that room.
   */
  secondsUntilRoom(identity: Digest, now: number): number {
    const { groups } = this.#open;
    const { first, last } = groups.accountOf(identity);
    const secondsUntil = (at: number): number => Math.max(1, Math.ceil((at - now) / 1_000));
    const secondsOf = ({ expiresAt, keepSeconds }: Group): number =>
      expiresAt === 0 ? keepSeconds + DELAY_SECONDS : secondsUntil(expiresAt);
    // A user who is within the own part waits for the keys of colleagues.
    if (first === 0 || (isUser(identity) && this.#excessOf(identity) < 0))
      return Number.isFinite(this.#earliestExpiry) ? secondsUntil(this.#earliestExpiry) : DELAY_SECONDS;
    let seconds = 0;
    let excess = this.#excessOf(identity);
    for (let number = first, count = 0; number > 0 && count < FORECAST_GROUPS_MAX; count += 1) {
      const group = groups.get(number);
      seconds = Math.max(seconds, secondsOf(group));
      excess -= 2 * group.bytes;
      if (excess < 0) return seconds;
      number = group.next;
    }
    return Math.max(seconds, secondsOf(groups.get(last)));
  }

  /** The time from which {@link advance} has work, if the last round has given the time `now`. */
  dueTime(now: number): number {
    if (this.#mustShrink || this.#hasSparesAbove(1)) return now;
    const earliest = Math.min(this.#earliestExpiry, this.#open.spares.earliest);
    if (this.#dated === this.#created) return earliest;
    const hasBacklog = this.#dated < this.#closed && now !== this.#closedAt;
    return Math.min(earliest, hasBacklog ? now : nextSecond(now));
  }

  /**
   * To be called when a round has agreed on a time. Dates and closes groups, and deletes a bounded number of
   * keys that have expired or exceed a lowered retention.
   */
  advance(now: number): void {
    if (this.#keys === 0) return;
    const { heap, spares } = this.#open;
    if (now !== this.#closedAt) this.#dateClosedGroups(now);
    if (this.#dated === this.#closed && nextSecond(now) !== nextSecond(this.#closedAt)) {
      this.#closed = this.#created;
      this.#closedAt = now;
    }
    const { deletedPerRoundMax } = KEY_LIMITS;
    let cost = 0;
    while (cost < deletedPerRoundMax && (heap.earliest <= now || this.#mustShrink))
      cost += this.#expire(heap.pop(), now);
    while (cost < deletedPerRoundMax && (spares.earliest <= now || this.#hasSparesAbove(SPARE_FILL)))
      cost += this.#deleteKeys(spares.removeOldest());
    this.#earliestExpiry = heap.earliest;
  }

  /** Deletes a group, or makes it a spare one. Returns the cost. */
  #expire(number: number, now: number): number {
    const { groups, spares } = this.#open;
    const group = groups.remove(number);
    this.#bytes -= group.bytes;
    if (!group.staysAsSpare || group.expiresAt > now) return this.#deleteKeys(group, group.keepSeconds);

    const expiresAt = Math.min(group.expiresAt + 1_000 * KEY_LIMITS.spareSeconds, COUNTER_MAX);
    spares.append(number, { ...group, expiresAt });
    // An account that has more than its part loses its own oldest keys, and not those of others.
    const account = accountOf(group.identity);
    let cost = GROUP_COST;
    while (cost < KEY_LIMITS.deletedPerRoundMax && this.#hasTooManySpares(account))
      cost += this.#deleteKeys(spares.removeOldest(account));
    return cost;
  }

  /** Whether an account has more spare keys than stays free, or than its share has room for. */
  #hasTooManySpares(account: Digest): boolean {
    const own = this.#open.spares.bytesOf(account);
    const share = this.#shares.of(account) ?? Number.POSITIVE_INFINITY;
    return own > 0 && (own > this.#spareRoom - this.spareBytes || own + this.bytesOf(account) > share);
  }

  #hasSparesAbove(fill: number): boolean {
    return this.spareBytes > 0 && this.spareBytes > fill * this.#spareRoom;
  }

  get #spareRoom(): number {
    return Math.min(2 * this.#shareBytes - this.#bytes, this.#room.spareBytesMax());
  }

  /**
   * Only a lowered retention deletes records early. A last record may exceed a retention that was met before,
   * and a client must not delete the records of others that way.
   */
  get #mustShrink(): boolean {
    return this.#retention < this.#metRetention && this.#bytes > this.#retention && this.#open.heap.size > 0;
  }

  /** Called when a key has found room, so that the records are within the retention. */
  #noteRetention(): void {
    if (this.#metRetention === this.#retention) return;
    const { entries } = this.#open;
    this.#metRetention = this.#retention;
    if (Number.isFinite(this.#retention))
      entries.put(RETENTION_KEY, new Writer(6).u48(this.#retention).finish());
    else entries.delete(RETENTION_KEY);
  }

  #dateClosedGroups(now: number): void {
    const { groups, heap } = this.#open;
    for (let count = 0; count < DATED_PER_ROUND_MAX && this.#dated < this.#closed; count += 1) {
      this.#dated += 1;
      const expiresAt = Math.min(nextSecond(now) + 1_000 * groups.get(this.#dated).keepSeconds, COUNTER_MAX);
      groups.update(this.#dated, { expiresAt });
      heap.push({ at: expiresAt, group: this.#dated });
    }
  }

  /** Returns the cost. */
  #deleteKeys({ identity, keys }: SpareGroup, keepSeconds = 0): number {
    for (let at = 0; at < keys.length; at += KEY_DIGEST_BYTES)
      this.#open.entries.delete(
        entryKeyOf({ identity, key: keys.subarray(at, at + KEY_DIGEST_BYTES) }, keepSeconds),
      );
    const count = keys.length / KEY_DIGEST_BYTES;
    this.#keys -= count;
    return GROUP_COST + count;
  }

  /**
   * By how much the identity holds more than stays free, as in `isWithinQuota`. Each byte that it frees lowers
   * that excess by two, so the excess over its own share counts twice. A user has half of the limits.
   */
  #excessOf(identity: Digest): number {
    const own = this.bytesOf(identity);
    const share = this.#shares.of(accountOf(identity)) ?? Number.POSITIVE_INFINITY;
    const free = 2 * this.#shareBytes - this.#bytes;
    if (isUser(identity)) return Math.max((USER_WEIGHT * own - free) / 2, 2 * own - share);
    return Math.max(own - free, 2 * (own - share));
  }

  get #shareBytes(): number {
    return Math.min(this.#shareBytesMax, this.#room.totalBytesMax() / 2);
  }

  get #open() {
    return present(this.#stored, "an open table of keys");
  }
}

function entryKeyOf(owned: OwnedKey, keepSeconds: number): Uint8Array {
  return keepSeconds === KEY_LIMITS.noteSeconds ? noteKey(owned.key) : recordKey(owned);
}

function takesKey(group: Group, { keepSeconds, staysAsSpare = false }: Keeping): boolean {
  const isAlike = group.keepSeconds === keepSeconds && group.staysAsSpare === staysAsSpare;
  return isAlike && group.keys.length < GROUP_KEYS_MAX * KEY_DIGEST_BYTES;
}

function nextSecond(millis: number): number {
  return millis - (millis % 1_000) + 1_000;
}
