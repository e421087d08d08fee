// V8 hashes numbers without a seed, and long texts by their length alone. So a client can choose keys that collide,
// and each access then compares its key with all of them.
import { meter } from "../../metering/meter.ts";
import { wordsOf } from "./big-integers.ts";
import { DeletedEntries } from "./deleted-entries.ts";
import { read } from "./joined-texts.ts";
import { chargeEngine, chargeSize, lengthOf, perCall, STEPS } from "./sizes.ts";

/** What an access has learnt of its key. */
export type Outcome = "absent" | "found" | "deleted";

/** What a call with `skipsEngineWork` knows of a table. */
interface Deletions {
  readonly count: number;
  readonly lastKey: unknown;
  /** How often each key has been added right after its deletion. */
  readonly renewals: Map<unknown, number>;
}

/** V8's `String::kMaxHashCalcLength`. */
const HASHED_LENGTH_MAX = 16_383;
const BUCKETS = 1_024;
/** In a smaller table, collisions cost little. */
const SMALL_TABLE = 64;
/** Passing a deleted entry. */
const DELETED_STEPS = 0.3;

const longKeys = perCall(() => new Map<number, Set<string>>());
/** For each large map or set, how many numbers it has taken into each bucket. */
const bucketsByTable = new WeakMap<object, Uint32Array>();
const deletedByTable = new WeakMap<object, DeletedEntries>();
const deletionsByTable = new WeakMap<object, Deletions>();
const bits = new DataView(new ArrayBuffer(8));

/** A text that is looked up in any hash table, such as the members of an object. */
export function chargeTextKey(key: string): void {
  const { length } = read(key);
  if (length <= HASHED_LENGTH_MAX) return chargeSize(8 + length / 4);
  const others = longKeys().get(length) ?? new Set();
  chargeSize((others.size + 1) * STEPS.comparedCharacter * length);
  const { size } = others;
  longKeys().set(length, others.add(key));
  // V8 copies a text that becomes the name of a member.
  if (others.size > size) chargeSize(STEPS.character * length);
}

/** An access to a map or set, which had `sizeBefore` entries and now has `size`. */
export function chargeKey(table: object, key: unknown, sizeBefore: number, size: number): void {
  const added = size - sizeBefore;
  if (added > 0) chargeSize(STEPS.entry);
  if (added !== 0 && size >= SMALL_TABLE && meter.limits.skipsEngineWork) noteChange(table, size, key, added);
  if (typeof key === "string") return chargeTextKey(key);
  if (typeof key !== "number" && typeof key !== "bigint") return;
  const compared = typeof key === "number" ? 1 : 2 + wordsOf(key) / 4;
  chargeSize(compared * (size < SMALL_TABLE ? 1 + size / 8 : collisions(table, size, key, added)));
}

/** Entering these different keys in an empty table. */
export function chargeKeys(keys: Iterable<unknown>, table: object = {}): void {
  let size = 0;
  for (const key of keys) chargeKey(table, key, size, ++size);
}

/** Passing the deleted entries of a table that has `size` entries after the access. */
export function chargeDeleted(table: object, key: unknown, size: number, outcome: Outcome): void {
  if (size < SMALL_TABLE) return;
  let deleted = deletedByTable.get(table);
  if (deleted === undefined) {
    if (outcome !== "deleted") return;
    deleted = new DeletedEntries();
    deletedByTable.set(table, deleted);
  }
  const bucket = bucketOf(key);
  // Numbers that do not collide are spread over all buckets, of which a large table has more than this model.
  const spread =
    typeof bucket === "number" && bucket >= 0 ? Math.min(2 * deleted.total, 12 * size) / BUCKETS : 0;
  chargeEngine(DELETED_STEPS * (deleted.passedBy(bucket, key, size, outcome !== "absent") - spread));
  if (outcome !== "deleted") return;
  chargeEngine(STEPS.entry + STEPS.object);
  deleted.add(bucket, key, size);
}

/** A name for all keys that a client can put into one bucket with this key. */
function bucketOf(key: unknown): unknown {
  if (typeof key === "number" || typeof key === "bigint") return hashOf(key) & (BUCKETS - 1);
  return typeof key === "string" && key.length > HASHED_LENGTH_MAX ? -key.length : key;
}

/** Sees the deleted entries of a key only if no other key is deleted before it is added again. */
function noteChange(table: object, size: number, key: unknown, added: number): void {
  const deletions = deletionsByTable.get(table);
  if (added < 0) {
    chargeSize(STEPS.object);
    const { count = 0, renewals = new Map() } = deletions ?? {};
    deletionsByTable.set(table, { count: count + 1, lastKey: key, renewals });
  } else if (deletions !== undefined && deletions.lastKey === key) {
    // Numbers could collide in this map too.
    const name = typeof key === "number" || typeof key === "bigint" ? `#${hashOf(key)}` : key;
    const renewals = (deletions.renewals.get(name) ?? 0) + 1;
    deletions.renewals.set(name, renewals);
    chargeSize(STEPS.entry + Math.min(renewals, size) / 3);
  }
}

/** Skipping the deleted entries at the beginning of a map or set. */
export function skippingSteps(table: unknown): number {
  const count = meter.limits.skipsEngineWork
    ? deletionsByTable.get(table as object)?.count
    : deletedByTable.get(table as object)?.total;
  return Math.min(count ?? 0, lengthOf(table)) / 6;
}

function collisions(table: object, size: number, key: number | bigint, added: number): number {
  let buckets = bucketsByTable.get(table);
  if (buckets === undefined) {
    chargeSize(STEPS.byte * 4 * BUCKETS);
    buckets = new Uint32Array(BUCKETS);
    bucketsByTable.set(table, buckets);
  }
  const bucket = hashOf(key) & (BUCKETS - 1);
  const count = Math.min(size, Math.max(0, (buckets[bucket] as number) + added));
  buckets[bucket] = count;
  return Math.max(4, count - (2 * size) / BUCKETS);
}

/** To be called when a map or set has been emptied. */
export function forgetKeys(table: object): void {
  bucketsByTable.delete(table);
  deletionsByTable.delete(table);
  deletedByTable.delete(table);
}

/** Thomas Wang's functions for 32 and for 64 bits, which V8 uses. */
function hashOf(key: number | bigint): number {
  if (typeof key === "bigint") bits.setBigUint64(0, key < 0n ? -key : key);
  else if ((key | 0) !== key) bits.setFloat64(0, Number.isNaN(key) ? 0 : key);
  else {
    let hash = Math.imul(key, 32_767) - 1;
    hash = Math.imul(hash ^ (hash >>> 12), 5);
    hash = Math.imul(hash ^ (hash >>> 4), 2_057);
    return hash ^ (hash >>> 16);
  }
  mixBits(262_143, -1, 31);
  mixBits(21, 0, 11);
  mixBits(65, 0, 22);
  return bits.getInt32(4);
}

/** `bits = bits * factor + addend; bits ^= bits >>> shift`, in two halves. */
function mixBits(factor: number, addend: number, shift: number): void {
  const low = bits.getUint32(4) * factor + addend;
  const high = (bits.getUint32(0) * factor + Math.floor(low / 0x1_0000_0000)) | 0;
  bits.setInt32(0, high ^ (high >>> shift));
  bits.setInt32(4, low ^ ((low >>> shift) | (high << (32 - shift))));
}
