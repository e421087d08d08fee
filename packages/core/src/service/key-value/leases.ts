import type { Digest } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { toHex } from "../../wire/hex.ts";
import { fromDigest, Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { intervalOfPrefix, joinBytes, NO_BYTES } from "./bytes.ts";
import { STORE_LIMITS } from "./limits.ts";
import { OrderedKeys } from "./ordered-keys.ts";
import { type PendingWrites, RecordKind, recordKey } from "./pending-writes.ts";
import { StoreRefusal } from "./refusal.ts";

export interface Lease {
  readonly id: number;
  /** The client that was granted the lease. */
  readonly owner: Digest;
  readonly ttlMillis: number;
  /**
   * When the lease was granted, in milliseconds of the elapsed time, or of the agreed time below feature level 4. `expiresAt` has the
   * same unit.
   */
  readonly grantedAt: number;
  readonly expiresAt: number;
  readonly keys: number;
  readonly keyBytes: number;
}

const ID_BYTES = 6;
const AFTER_ALL_IDS = new Uint8Array(ID_BYTES + 1).fill(0xff);
/**
 * The names of two global counters. They cannot collide with a client's counter, whose name is its key of 32
 * bytes.
 */
const ALL_LEASES = Uint8Array.of(0);
const LAST_ID = Uint8Array.of(1);

/** The stored leases, and which keys are attached to each. Methods throw a {@link StoreRefusal} at a limit. */
export class Leases {
  readonly #writes: PendingWrites;
  /** An ordered set with one member for each attached key: the id of the key's lease, followed by the key. */
  readonly #attachedKeys: OrderedKeys;
  /** An ordered set of the ids of the leases that were granted through etcd's API. */
  readonly #listed: OrderedKeys;
  readonly #restoreMark: number;

  /** The leases with ids up to `restoreMark` were granted before a restore. */
  constructor(writes: PendingWrites, restoreMark: number) {
    this.#restoreMark = restoreMark;
    this.#writes = writes;
    this.#attachedKeys = new OrderedKeys(writes, RecordKind.LeaseKeysNode);
    this.#listed = new OrderedKeys(writes, RecordKind.ListedLeasesNode);
  }

  find(id: number): Lease | undefined {
    const bytes = this.#writes.get(recordKey(RecordKind.Lease, bytesOf(id)));
    if (bytes === undefined) return undefined;
    const input = new Reader(bytes);
    const [owner, ttlMillis, grantedAt, expiresAt] = [input.digest(), input.u48(), input.u48(), input.u48()];
    return { id, owner, ttlMillis, grantedAt, expiresAt, keys: input.u32(), keyBytes: input.u32() };
  }

  /**
   * Returns a lease. Throws a `StoreRefusal` if the lease does not exist or was granted before a restore, or if
   * `owner` is given and does not own it.
   */
  get(id: number, owner?: Digest): Lease {
    // The exported cluster may have ended the lease after the export, so the lease can only run out.
    if (id <= this.#restoreMark && id > 0) {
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

  create(fields: Pick<Lease, "owner" | "ttlMillis" | "grantedAt" | "expiresAt">): Lease {
    const { leasesMax, leasesPerClientMax } = STORE_LIMITS;
    if (this.#addToCounter(fromDigest(fields.owner), 1) > leasesPerClientMax)
      throw new StoreRefusal("LIMIT_EXCEEDED", `a client may have ${leasesPerClientMax} leases: revoke some`);
    if (this.#addToCounter(ALL_LEASES, 1) > leasesMax)
      throw new StoreRefusal("LIMIT_EXCEEDED", `the store may have ${leasesMax} leases: revoke some`);
    const lease = { ...fields, id: this.#nextId(), keys: 0, keyBytes: 0 };
    this.save(lease);
    return lease;
  }

  save({ id, owner, ttlMillis, grantedAt, expiresAt, keys, keyBytes }: Lease): void {
    const out = new Writer(58)
      .digest(owner)
      .u48(ttlMillis)
      .u48(grantedAt)
      .u48(expiresAt)
      .u32(keys)
      .u32(keyBytes);
    this.#writes.set(recordKey(RecordKind.Lease, bytesOf(id)), out.finish());
  }

  /** Removes a lease that has no keys. */
  remove({ id, owner }: Lease): void {
    this.#writes.set(recordKey(RecordKind.Lease, bytesOf(id)), undefined);
    this.#addToCounter(fromDigest(owner), -1);
    this.#addToCounter(ALL_LEASES, -1);
    this.#listed.delete(bytesOf(id));
  }

  /** Makes a lease appear in {@link listed} until the lease ends. */
  addToList(id: number): void {
    this.#listed.set(bytesOf(id), NO_BYTES);
  }

  /** The ids of the listed leases, without those from before a restore. */
  listed(): number[] {
    const all = this.#listed.list({ start: NO_BYTES, end: AFTER_ALL_IDS }, STORE_LIMITS.leasesMax);
    return all.map(({ key }) => new Reader(key).u48()).filter((id) => id > this.#restoreMark);
  }

  keysOf({ id, keys }: Lease): Uint8Array[] {
    return this.#attachedKeys.list(intervalOfPrefix(bytesOf(id)), keys).map(({ key }) => key.slice(ID_BYTES));
  }

  attach(id: number, key: Uint8Array): void {
    const { leaseKeysMax, leaseKeyBytesMax } = STORE_LIMITS;
    const lease = this.get(id);
    const [keys, keyBytes] = [lease.keys + 1, lease.keyBytes + key.length];
    if (keys > leaseKeysMax || keyBytes > leaseKeyBytesMax) {
      const limit = `a lease may have ${leaseKeysMax} keys of ${leaseKeyBytesMax} bytes together`;
      throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}, and the lease ${id} is full: take another lease`);
    }
    this.save({ ...lease, keys, keyBytes });
    this.#attachedKeys.set(joinBytes(bytesOf(id), key), NO_BYTES);
  }

  detach(id: number, key: Uint8Array): void {
    const lease = present(this.find(id), "the lease of a key");
    this.save({ ...lease, keys: lease.keys - 1, keyBytes: lease.keyBytes - key.length });
    this.#attachedKeys.delete(joinBytes(bytesOf(id), key));
  }

  #nextId(): number {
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
