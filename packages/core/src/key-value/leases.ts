import { joinBytes } from "../kernel/bytes.ts";
import type { Digest } from "../kernel/ids.ts";
import { isWithinQuota } from "../kernel/quotas.ts";
import { isUser, USER_WEIGHT } from "../wire/clients/accounts.ts";
import { accountOf } from "../wire/clients/user-id.ts";
import { toHex } from "../wire/hex.ts";
import { fromDigest, Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import type { Rights } from "./access.ts";
import { ALL_KEYS, type Interval, NO_BYTES } from "./bytes.ts";
import { CHOSEN_BASE, CHOSEN_ID_BYTES, type EtcdLeaseId, readChosenId, writeChosenId } from "./lease-id.ts";
import { LEASE_LIMITS, STORE_LIMITS } from "./limits.ts";
import type { OpenMap, OrderedMap } from "./ordered-map.ts";
import { type PendingWrites, RecordKind, recordKey } from "./pending-writes.ts";
import { StoreRefusal } from "./refusal.ts";

export interface Lease {
  readonly id: number;
  /** The client that was granted the lease. */
  readonly owner: Digest;
  readonly ttlMillis: number;
  /**
   * When the lease was granted, in milliseconds of the time that the store reads. `expiresAt` has the same
   * unit.
   */
  readonly grantedAt: number;
  readonly expiresAt: number;
  readonly keys: number;
  readonly keyBytes: number;
  /** The id that a client of etcd has chosen. */
  readonly chosen?: EtcdLeaseId | undefined;
  /** The number of the lease's scheduled check. A lease that was stored before feature level 5 lacks it. */
  readonly check?: number | undefined;
}

/** The ids of some listed leases, and the store's id at which the list continues, or 0 at its end. */
export interface LeasePage {
  readonly leases: readonly EtcdLeaseId[];
  readonly next: number;
}

/** Some keys of a lease, and the key at which the list continues. */
export interface LeaseKeys {
  readonly keys: readonly Uint8Array[];
  readonly next: Uint8Array | null;
}

const ID_BYTES = 6;
const AFTER_ALL_IDS = new Uint8Array(ID_BYTES + 1).fill(0xff);
/**
 * The names of two global counters. They cannot collide with a client's counter, whose name is its key of 32
 * bytes.
 */
const ALL_LEASES = Uint8Array.of(0);
const LAST_ID = Uint8Array.of(1);

/**
 * The stored leases, and which keys are attached to each. Methods throw a {@link StoreRefusal} at a limit.
 */
export class Leases {
  readonly #writes: PendingWrites;
  /** An ordered set with one member for each attached key: the id of the key's lease, followed by the key. */
  readonly #attachedKeys: OrderedMap;
  /** The ids of the leases that were granted through etcd's API, each with its chosen id or no bytes. */
  readonly #listed: OrderedMap;
  readonly #restoreMark: number;

  constructor(writes: PendingWrites, openMap: OpenMap, restoreMark: number) {
    this.#restoreMark = restoreMark;
    this.#writes = writes;
    this.#attachedKeys = openMap(RecordKind.LeaseKey, writes);
    this.#listed = openMap(RecordKind.ListedLease, writes);
  }

  find(id: number): Lease | undefined {
    const bytes = this.#writes.get(recordKey(RecordKind.Lease, bytesOf(id)));
    if (bytes === undefined) return undefined;
    const input = new Reader(bytes);
    const owner = input.digest();
    const ttlMillis = input.u48();
    const grantedAt = input.u48();
    const expiresAt = input.u48();
    const keys = input.u32();
    const keyBytes = input.u32();
    const chosen = id >= CHOSEN_BASE ? readChosenId(input) : undefined;
    const check = input.remaining > 0 ? input.u48() : undefined;
    return { id, owner, ttlMillis, grantedAt, expiresAt, keys, keyBytes, chosen, check };
  }

  /**
   * The store's id for an id of etcd's API. If there is no such lease, the result is an id that no lease has.
   */
  resolve(id: EtcdLeaseId): number {
    const stored = this.#writes.get(keyOfChosen(id));
    if (stored !== undefined) return new Reader(stored).u48();
    return typeof id === "number" ? id : CHOSEN_BASE;
  }

  /**
   * Returns a lease. Throws a `StoreRefusal` if the lease does not exist or was granted before a restore, or
   * if `owner` is given and does not own it.
   */
  get(id: number, owner?: Digest): Lease {
    // The exported cluster may have ended the lease after the export, so the lease can only run out.
    if (this.#isBeforeRestore(id)) {
      const reason = `the lease ${id} is from before the cluster was restored: take a new lease`;
      throw new StoreRefusal("LEASE_NOT_FOUND", reason);
    }
    const lease = this.find(id);
    if (lease === undefined) throw leaseNotFound(id);
    if (owner === undefined || owner === lease.owner) return lease;
    const granted = `the lease ${id} was granted to the client ${toHex(lease.owner)}`;
    throw new StoreRefusal(
      "ACCESS_DENIED",
      `${granted}: no other client may renew it, revoke it or attach keys`,
    );
  }

  /** A chosen id must be free. A lease of etcd's API appears in {@link listed} until it ends. */
  create(fields: Omit<Lease, "id" | "keys" | "keyBytes">, isOfEtcd: boolean): Lease {
    const { owner, chosen } = fields;
    this.#checkRoom(owner, this.#addToOwner(owner, 1), this.#addToCounter(ALL_LEASES, 1));
    const id = chosen === undefined ? this.#freeId(isOfEtcd) : CHOSEN_BASE + this.#takeSerial();
    if (chosen !== undefined) this.#writes.set(keyOfChosen(chosen), bytesOf(id));
    if (isOfEtcd) this.#listed.set(bytesOf(id), chosen === undefined ? NO_BYTES : bytesOfChosen(chosen));
    const lease = { ...fields, id, keys: 0, keyBytes: 0 };
    this.save(lease);
    return lease;
  }

  save({ id, owner, ttlMillis, grantedAt, expiresAt, keys, keyBytes, chosen, check }: Lease): void {
    const out = new Writer(72)
      .digest(owner)
      .u48(ttlMillis)
      .u48(grantedAt)
      .u48(expiresAt)
      .u32(keys)
      .u32(keyBytes);
    if (chosen !== undefined) writeChosenId(out, chosen);
    if (check !== undefined) out.u48(check);
    this.#writes.set(recordKey(RecordKind.Lease, bytesOf(id)), out.finish());
  }

  /** Removes a lease whose keys are deleted. */
  remove({ id, owner, chosen }: Lease): void {
    this.#writes.set(recordKey(RecordKind.Lease, bytesOf(id)), undefined);
    this.#addToOwner(owner, -1);
    this.#addToCounter(ALL_LEASES, -1);
    this.#listed.delete(bytesOf(id));
    if (chosen !== undefined) this.#writes.set(keyOfChosen(chosen), undefined);
  }

  /** The listed leases from the store's id `from` on, without those from before a restore. */
  listed(from: number): LeasePage {
    const { pageMax } = LEASE_LIMITS;
    const found = this.#listed
      .list({ start: bytesOf(from), end: AFTER_ALL_IDS }, pageMax + 1)
      .map(({ key, value }) => ({ id: new Reader(key).u48(), value }));
    const leases = found
      .slice(0, pageMax)
      .filter(({ id }) => !this.#isBeforeRestore(id))
      .map(({ id, value }) => (value.length === 0 ? id : readChosenId(new Reader(value))));
    return { leases, next: found[pageMax]?.id ?? 0 };
  }

  /** The first `count` keys of a lease. */
  keysOf(lease: Pick<Lease, "id">, count: number = Number.POSITIVE_INFINITY): Uint8Array[] {
    return this.#keysWithin(lease, ALL_KEYS, count);
  }

  /** As many keys of a lease from `from` on as fit into a result, of those that the client may read. */
  pageOfKeys(lease: Lease, rights: Rights, from: Uint8Array = NO_BYTES): LeaseKeys {
    const { leaseKeysMax, leaseKeyBytesMax } = STORE_LIMITS;
    const keys: Uint8Array[] = [];
    let bytes = 0;
    for (const readable of rights.intervalsFrom("read", from)) {
      for (const key of this.#keysWithin(lease, readable, leaseKeysMax + 1 - keys.length)) {
        bytes += key.length;
        if (keys.length === leaseKeysMax || bytes > leaseKeyBytesMax) return { keys, next: key };
        keys.push(key);
      }
    }
    return { keys, next: null };
  }

  /**
   * Whether the lease has a key that the client may not write. Only the gaps between the client's prefixes
   * are searched.
   */
  hasForbiddenKey(lease: Lease, rights: Rights): boolean {
    let start = NO_BYTES;
    for (const writable of rights.intervalsFrom("write", NO_BYTES)) {
      if (this.#keysWithin(lease, { start, end: writable.start }, 1).length > 0) return true;
      start = writable.end;
    }
    return this.#keysWithin(lease, { ...ALL_KEYS, start }, 1).length > 0;
  }

  attach(id: number, key: Uint8Array): void {
    const { keysMax, keyBytesMax } = LEASE_LIMITS;
    const lease = this.get(id);
    const keys = lease.keys + 1;
    const keyBytes = lease.keyBytes + key.length;
    if (keys > keysMax || keyBytes > keyBytesMax) {
      const limit = `a lease may have ${keysMax} keys of ${keyBytesMax} bytes together`;
      throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}, and the lease ${id} is full: take another lease`);
    }
    this.save({ ...lease, keys, keyBytes });
    this.#attachedKeys.set(joinBytes(bytesOf(id), key), NO_BYTES);
  }

  detach(id: number, keys: readonly Uint8Array[]): void {
    // The steps of a deletion detach keys from a lease that has ended.
    const lease = this.find(id);
    if (lease !== undefined) {
      const keyBytes = keys.reduce((left, key) => left - key.length, lease.keyBytes);
      this.save({ ...lease, keys: lease.keys - keys.length, keyBytes });
    }
    const prefix = bytesOf(id);
    this.#attachedKeys.takeAll(keys.map((key) => joinBytes(prefix, key)));
  }

  #isBeforeRestore(id: number): boolean {
    const serial = id % CHOSEN_BASE;
    return serial > 0 && serial <= this.#restoreMark;
  }

  #keysWithin({ id }: Pick<Lease, "id">, { start, end }: Interval, count: number): Uint8Array[] {
    const prefix = bytesOf(id);
    const members = { start: joinBytes(prefix, start), end: joinBytes(prefix, end) };
    return this.#attachedKeys.list(members, count).map(({ key }) => key.slice(ID_BYTES));
  }

  /** Changes the counts of an owner and its organisation. Returns the number that must be within a quota. */
  #addToOwner(owner: Digest, addend: number): number {
    const own = this.#addToCounter(fromDigest(owner), addend);
    if (!isUser(owner)) return own;
    return Math.max(USER_WEIGHT * own, this.#addToCounter(fromDigest(accountOf(owner)), addend));
  }

  /** The counts include the new lease. */
  #checkRoom(owner: Digest, own: number, total: number): void {
    if (isWithinQuota(own, total, 2 * LEASE_LIMITS.perClientMax)) return;
    const limit = isUser(owner)
      ? "this user or its organisation has used up its share of the leases"
      : `this client has used up its share of the leases, with ${own - 1} of them`;
    throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: revoke some`);
  }

  /**
   * An id that no client has chosen. etcd's locks write ids in hexadecimal and the store's own locks in
   * decimal, so an id for etcd's API needs a letter: two leases could otherwise contend under one key.
   */
  #freeId(isOfEtcd: boolean): number {
    for (;;) {
      const id = this.#takeSerial();
      if ((!isOfEtcd || /[a-f]/.test(id.toString(16))) && this.resolve(id) === id) return id;
    }
  }

  #takeSerial(): number {
    const id = this.#addToCounter(LAST_ID, 1);
    return id > this.#restoreMark ? id : this.#addToCounter(LAST_ID, this.#restoreMark + 1 - id);
  }

  /** Adds to a counter and returns the sum. A counter of 0 has no entry. */
  #addToCounter(name: Uint8Array, addend: number): number {
    const key = recordKey(RecordKind.LeaseCount, name);
    const before = this.#writes.get(key);
    const count = (before === undefined ? 0 : new Reader(before).u48()) + addend;
    this.#writes.set(key, count === 0 ? undefined : bytesOf(count));
    return count;
  }
}

export function leaseNotFound(id: number): StoreRefusal {
  return new StoreRefusal(
    "LEASE_NOT_FOUND",
    `the lease ${id} has expired, was revoked, or was never granted`,
  );
}

function bytesOf(id: number): Uint8Array {
  return new Writer(ID_BYTES).u48(id).finish();
}

function bytesOfChosen(id: EtcdLeaseId): Uint8Array {
  return writeChosenId(new Writer(CHOSEN_ID_BYTES), id).finish();
}

function keyOfChosen(id: EtcdLeaseId): Uint8Array {
  return recordKey(RecordKind.ChosenLeaseId, bytesOfChosen(id));
}
