import { DIGEST_BYTES } from "../../kernel/ids.ts";
import { Request, SIGNATURE_BYTES } from "../clients/request.ts";
import { LIMITS } from "../limits.ts";
import { DecodeError, Reader, unlessMalformed } from "../reader.ts";
import { type Hash, Value } from "../value.ts";
import { Writer } from "../writer.ts";

/** The parsed requests of a proposed value. A malformed value has no requests and is a no-op (dqbft.md 2). */
class Batch {
  readonly requests: readonly Request[];
  readonly wellFormed: boolean;

  constructor(requests: readonly Request[], wellFormed: boolean) {
    this.requests = requests;
    this.wellFormed = wellFormed;
  }
}

/** A shorter batch has no summary, because hashing the batch itself takes no longer. */
const SUMMARISED_BYTES_MIN = 1_024;
/**
 * The first four bytes of a summary or an escaped value, which a {@link Tag} follows. No batch has this many
 * requests.
 */
const MARK = 0xffff_ffff;
const Tag = { Summary: 0, Escaped: 1 } as const;
const TAG_BYTES = 5;

/** The no-op value, cached per hash function because every instance needs it. */
const NOOPS = new WeakMap<Hash, Value>();

/** The no-op: a value without commands. */
export function noop(hash: Hash): Value {
  let value = NOOPS.get(hash);
  if (value === undefined) {
    value = Value.of(new Uint8Array(0), hash);
    NOOPS.set(hash, value);
  }
  return value;
}

/** The size of the batch of these requests. */
export function batchBytesOf(requests: readonly Request[]): number {
  let size = 4;
  for (const request of requests) size += 4 + request.bytes.length;
  return size;
}

/** Encodes requests as one batch. Unless the batch is dropped soon, the requests become views of it. */
export function encodeBatch(requests: readonly Request[], hash: Hash, isKept = true): Value {
  const bytes = new Uint8Array(batchBytesOf(requests));
  const out = new Writer(bytes).u32(requests.length);
  for (const request of requests) {
    out.bytes(request.bytes);
    if (isKept) request.moveInto(bytes, out.length - request.bytes.length);
  }
  const batch = new Batch(requests, true);
  const value = hash.toValue?.(bytes, batch) ?? Value.of(bytes, hash);
  value.meaning = batch;
  return value;
}

/**
 * Returns `hash` with the digests of values; batches before feature level 4 have the hash of their bytes.
 * The digest of a long batch is the hash of a
 * summary, which lists the digest and the signature of each request. A replica needs the requests' digests
 * anyway, so it hashes the commands once instead of twice.
 *
 * Two values never have the same bytes hashed. A summary determines its batch, because a batch has only one
 * encoding. A value that could be mistaken for a summary is replaced by its hash, after a tag of its own.
 */
export function hashingRequestsOnce(hash: Hash, summarisedBytesMin: number = SUMMARISED_BYTES_MIN): Hash {
  const toValue = (bytes: Uint8Array, meaning?: object): Value => {
    const isLong = bytes.length >= summarisedBytesMin;
    const batch = isLong ? (meaning ?? parse(bytes, hash)) : null;
    if (!(batch instanceof Batch && batch.wellFormed))
      return Value.withDigest(bytes, hash(escaped(bytes, hash)));
    // Certified histories have the plain hash for a batch with a budget, so it has no summary.
    const value = batch.requests.some(({ budget }) => budget !== undefined)
      ? Value.withDigest(bytes, hash(bytes))
      : summarised(bytes, batch.requests, hash);
    value.meaning = batch;
    return value;
  };
  return Object.assign(hash.bind(null), { toValue });
}

/** Makes the value of a batch, with the hash of the batch's summary as its digest. */
function summarised(bytes: Uint8Array, requests: readonly Request[], hash: Hash): Value {
  const out = Writer.pooled(TAG_BYTES + requests.length * (DIGEST_BYTES + SIGNATURE_BYTES));
  out.u32(MARK).u8(Tag.Summary);
  for (const { digest, signature } of requests) out.digest(digest).raw(signature);
  return Value.withDigest(bytes, hash(out.finish()));
}

/** The bytes that are hashed for a value without a summary. They never begin as a summary does. */
function escaped(bytes: Uint8Array, hash: Hash): Uint8Array {
  const isMarked = bytes[0] === 0xff && bytes.length >= TAG_BYTES && new Reader(bytes).u32() === MARK;
  if (!isMarked) return bytes;
  return new Writer(TAG_BYTES + DIGEST_BYTES).u32(MARK).u8(Tag.Escaped).digest(hash(bytes)).finish();
}

/** The requests in a batch, parsed once and cached. A malformed batch has no requests. */
export function requestsOf(value: Value, hash: Hash): readonly Request[] {
  return read(value, hash).requests;
}

/** Whether the bytes are a batch or the no-op, as a correct coordinator proposes them. */
export function isWellFormedBatch(value: Value, hash: Hash): boolean {
  return read(value, hash).wellFormed;
}

function read(value: Value, hash: Hash): Batch {
  if (value.meaning instanceof Batch) return value.meaning;
  const batch = parse(value.bytes, hash);
  value.meaning = batch;
  return batch;
}

function parse(bytes: Uint8Array, hash: Hash): Batch {
  if (bytes.length === 0) return new Batch([], true);
  return (
    unlessMalformed(() => {
      const input = new Reader(bytes);
      const count = input.count(bytes.length, 4);
      if (bytes.length > LIMITS.batchBytesMax) throw new DecodeError("a batch above its limit");
      const requests: Request[] = [];
      for (let i = 0; i < count; i += 1) requests.push(Request.read(input, hash));
      input.end();
      return new Batch(requests, true);
    }) ?? new Batch([], false)
  );
}
