import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import type { Authenticity } from "../check.ts";
import { LIMITS } from "../limits.ts";
import { DecodeError, Reader } from "../reader.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import { type ClientId, clientIdOf, isUserSession, SESSION_BYTES, sessionOf } from "./client-id.ts";
import { mayBeControl } from "./control-operations.ts";
import {
  EXPECTED_CALLER_BYTES,
  type ExpectedCaller,
  readExpectedCaller,
  writeExpectedCaller,
} from "./expected-caller.ts";
import { budgetOfCode, codeOfBudget, type ResultBudget } from "./result-budget.ts";

/** The size of the signature that ends a request. */
export const SIGNATURE_BYTES = 64;
const HEADER_BYTES = 32 + 6 + 4;
/**
 * One 32-bit word has the number of commands in its low bits, and the distance to the predecessor (0 for
 * none) in the others.
 */
const COUNT_BITS = 13;
/**
 * A request of a client session has 0 or the code of its budget in place of the count, and continues with
 * its real count and its session.
 */
const SESSION_HEADER_BYTES = HEADER_BYTES + 2 + SESSION_BYTES;
/** The most bytes that a request has beside its operations, their lengths and an expected caller. */
export const REQUEST_OVERHEAD_BYTES: number = SESSION_HEADER_BYTES + SIGNATURE_BYTES;

/**
 * The maximum size of a request of several commands, without an expected caller. The session takes no room from
 * the operations.
 */
export const BUNDLE_BYTES_MAX: number = LIMITS.requestBytesMax + SESSION_HEADER_BYTES - HEADER_BYTES;
/** The maximum size of any request. Only a request with a session can have one large operation. */
export const REQUEST_BYTES_MAX: number =
  REQUEST_OVERHEAD_BYTES + 4 + LIMITS.largeBytesMax + EXPECTED_CALLER_BYTES;
/**
 * The largest difference between the timestamps of a request and of its predecessor: 8 seconds of a client's
 * clock.
 */
export const PREDECESSOR_DISTANCE_MAX: number = 2 ** (32 - COUNT_BITS) - 1;

/**
 * The operations from which bundles were created. Simulated replicas share one request, and need not each
 * decode it.
 */
const CREATED_BUNDLES = new WeakMap<Request, readonly Uint8Array[]>();

/**
 * One or more commands that a client has signed together. They execute in order, at most once, and get one
 * reply.
 */
export class Request implements Authenticity {
  /** The sender, to which timestamps, replies and the coordinator belong. */
  readonly client: ClientId;
  /** The Ed25519 public key that signs the request. Leases, access rules and shares belong to it. */
  readonly identity: Digest;
  /** Increases with every request of this client (DQBFT 3.2.6). */
  readonly timestamp: number;
  /**
   * The timestamp of the client's previous request, or 0. This request is skipped until that timestamp is
   * used up (docs/design.md#eviction).
   */
  readonly predecessor: number;
  /** Only a request of a client session can have one. */
  readonly budget: ResultBudget | undefined;
  /** Only a user's request can have one, after its operations. The request is skipped until it holds. */
  readonly expected: ExpectedCaller | undefined;
  /** The number of commands. */
  readonly count: number;
  /** The operation of a request with one command; undefined for a bundle. */
  readonly soleOperation: Uint8Array | undefined;
  /**
   * False if the request is certainly for the service, so that no check for a control operation is needed.
   */
  readonly mayBeControl: boolean;
  /**
   * The first byte of the first operation, which is known without decoding a bundle. Any byte if that
   * operation is empty.
   */
  readonly firstKind: number | undefined;
  signature: Uint8Array;
  /** The digest that the client signs: the SHA-256 of all bytes before the signature. */
  readonly digest: Digest;
  /** The whole encoded request, including the signature, exactly as the client sent it. */
  bytes: Uint8Array;
  valid: boolean | null = null;
  /**
   * The results of the last execution and their Merkle leaf. Simulated replicas share this object, so equal
   * results are hashed only once.
   */
  outcome: { readonly results: readonly Uint8Array[]; readonly leaf: Digest } | null = null;

  private constructor(fields: {
    client: ClientId;
    identity: Digest;
    timestamp: number;
    predecessor: number;
    budget: ResultBudget | undefined;
    expected: ExpectedCaller | undefined;
    count: number;
    soleOperation: Uint8Array | undefined;
    signature: Uint8Array;
    digest: Digest;
    bytes: Uint8Array;
  }) {
    this.client = fields.client;
    this.identity = fields.identity;
    this.timestamp = fields.timestamp;
    this.predecessor = fields.predecessor;
    this.budget = fields.budget;
    this.expected = fields.expected;
    this.count = fields.count;
    this.soleOperation = fields.soleOperation;
    this.mayBeControl = mayBeControl(fields.soleOperation);
    this.firstKind = fields.bytes[(this.client === this.identity ? HEADER_BYTES : SESSION_HEADER_BYTES) + 4];
    this.signature = fields.signature;
    this.digest = fields.digest;
    this.bytes = fields.bytes;
  }

  /**
   * One operation per command, in the order in which they execute. A decoded bundle makes new views of its
   * bytes at each call: a replica keeps a request until the next checkpoint, and the garbage collector would
   * copy and mark a view for each command.
   */
  get operations(): readonly Uint8Array[] {
    if (this.soleOperation !== undefined) return [this.soleOperation];
    const created = CREATED_BUNDLES.get(this);
    if (created !== undefined) return created;
    const body = new Reader(
      this.bytes.subarray(this.client === this.identity ? HEADER_BYTES : SESSION_HEADER_BYTES),
    );
    const operations: Uint8Array[] = [];
    for (let i = 0; i < this.count; i += 1) operations.push(body.raw(body.u32()));
    return operations;
  }

  /**
   * Makes a decoded bundle a view of the copy of its bytes at offset `at` of a batch, so that the client's
   * frame can be freed.
   */
  moveInto(batch: Uint8Array, at: number): void {
    if (this.count === 1 || CREATED_BUNDLES.has(this)) return;
    this.bytes = batch.subarray(at, at + this.bytes.length);
    this.signature = this.bytes.subarray(-SIGNATURE_BYTES);
  }

  /** A copy that names another client. Its bytes and its signature stay those of this request. */
  withClient(client: Digest): Request {
    return Object.assign(new Request({ ...this, client }), { valid: this.valid });
  }

  /** Makes a request. `sign` gets the digest and returns 64 bytes. */
  static create(
    fields: {
      client: ClientId;
      timestamp: number;
      predecessor?: number;
      budget?: ResultBudget | undefined;
      expected?: ExpectedCaller | undefined;
      operations: readonly Uint8Array[];
    },
    hash: Hash,
    sign: (digest: Digest) => Uint8Array,
  ): Request {
    const { client, timestamp, predecessor = 0, budget, expected, operations } = fields;
    const distance = predecessor === 0 ? 0 : timestamp - predecessor;
    invariant(
      predecessor === 0 || (distance > 0 && distance <= PREDECESSOR_DISTANCE_MAX),
      "a predecessor is earlier than its request, and within the largest distance",
    );
    const identity = client.slice(0, DIGEST_BYTES);
    invariant(budget === undefined || client !== identity, "only a client session has budgets");
    let size = (client === identity ? HEADER_BYTES : SESSION_HEADER_BYTES) + SIGNATURE_BYTES;
    for (const operation of operations) size += 4 + operation.length;
    if (expected !== undefined) size += EXPECTED_CALLER_BYTES;
    const out = new Writer(size).digest(identity).u48(timestamp);
    if (client === identity) out.u32(distance * 2 ** COUNT_BITS + operations.length);
    else
      out
        .u32(distance * 2 ** COUNT_BITS + codeOfBudget(budget))
        .u16(operations.length)
        .raw(sessionOf(client));
    for (const operation of operations) out.bytes(operation);
    const digest = hash(writeExpectedCaller(out, expected).finish());
    const signature = sign(digest);
    invariant(signature.length === SIGNATURE_BYTES, "a signature has 64 bytes");
    const bytes = out.raw(signature).finish();
    const count = operations.length;
    const soleOperation = count === 1 ? operations[0] : undefined;
    const request = new Request({
      client,
      identity,
      timestamp,
      predecessor,
      budget,
      expected,
      count,
      soleOperation,
      signature,
      digest,
      bytes,
    });
    if (count > 1) CREATED_BUNDLES.set(request, operations);
    return request;
  }

  /** Reads the next request. Its operations are views into the reader's bytes. Throws {@link DecodeError}. */
  static read(input: Reader, hash: Hash): Request {
    const bytes = input.bytes(REQUEST_BYTES_MAX);
    const body = new Reader(bytes);
    const identity = body.digest();
    const timestamp = body.u48();
    const word = body.u32();
    const code = word % 2 ** COUNT_BITS;
    const budget = code > LIMITS.requestCommandsMax ? budgetOfCode(code) : undefined;
    const hasSession = code === 0 || budget !== undefined;
    const count = hasSession ? body.u16() : code;
    if (count === 0) throw new DecodeError("a request without commands");
    const client = hasSession ? clientIdOf(identity, body.raw(SESSION_BYTES)) : identity;
    if (count > LIMITS.requestCommandsMax) throw new DecodeError("more items than allowed");
    const predecessor = predecessorOf(timestamp, word >>> COUNT_BITS);
    const soleOperation = count === 1 ? body.bytes(LIMITS.largeBytesMax) : undefined;
    if (count > 1) for (let i = 0; i < count; i += 1) body.skipBytes(LIMITS.operationBytesMax);
    const expected = readExpectedOf(client, body);
    if (bytes.length > LIMITS.operationBytesMax) checkSize(bytes.length, client, count, expected);
    const digest = hash(bytes.subarray(0, bytes.length - body.remaining));
    const signature = body.raw(SIGNATURE_BYTES);
    body.end();
    return new Request({
      client,
      identity,
      timestamp,
      predecessor,
      budget,
      expected,
      count,
      soleOperation,
      signature,
      digest,
      bytes,
    });
  }
}

function readExpectedOf(client: ClientId, body: Reader): ExpectedCaller | undefined {
  return body.remaining > SIGNATURE_BYTES && isUserSession(client) ? readExpectedCaller(body) : undefined;
}

function predecessorOf(timestamp: number, distance: number): number {
  if (distance === 0) return 0;
  if (distance >= timestamp) throw new DecodeError("a predecessor below the first timestamp");
  return timestamp - distance;
}

/** Stored batches have requests without a session, so the limits of those never change. */
function checkSize(bytes: number, client: ClientId, count: number, expected?: ExpectedCaller): void {
  const [sole, bundle] =
    client.length === DIGEST_BYTES
      ? [HEADER_BYTES + 4 + LIMITS.operationBytesMax + SIGNATURE_BYTES, LIMITS.requestBytesMax]
      : [REQUEST_BYTES_MAX, BUNDLE_BYTES_MAX];
  const limit = count === 1 ? sole : bundle + (expected === undefined ? 0 : EXPECTED_CALLER_BYTES);
  if (bytes > limit) throw new DecodeError(`a request above its limit of ${limit}`);
}
