import { KEY_BYTES_MAX } from "../../service/storage/entries.ts";
import { DecodeError, Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { type Interval, readChoice } from "../bytes.ts";
import { type EtcdLeaseId, readChosenId, writeChosenId } from "../lease-id.ts";
import { ETCD_LIMITS, LARGE_VALUE_BYTES_MAX } from "../limits.ts";
import {
  decodeRequest,
  encodeRequest,
  isLeaseCheck,
  OPERATORS,
  type Operator,
  type StoreRequest,
} from "../requests.ts";
import { checkStoredKey } from "./stored-key.ts";

/** The first byte of every request of etcd's API. The tags below it are for the store's own requests. */
export const ETCD_TAG = 32;
const REQUESTS = [
  "transaction",
  "lease",
  "leases",
  "compact",
  "locate",
  "changes",
  "puts",
  "size",
  "feed",
  "page",
  "chosenLease",
  "leasePage",
  "leaseKeys",
  "skip",
  "largeFeed",
] as const;
const STEPS = ["range", "put", "delete", "transaction"] as const;
const WITH_VALUES = [false, true, "sizes"] as const;
/** The bit for `withCuts`, beside the index in `WITH_VALUES`. */
const WITH_CUTS = 4;
const TARGETS = ["value", "version", "createRevision", "modRevision", "lease"] as const;
/** This value in place of a comparison's target or of a put's flag says that a lease's id of 64 bits follows. */
const WIDE_LEASE = 255;
/** An interval's end has one byte more than the longest key, if the interval holds only that key. */
const BOUND_BYTES_MAX = KEY_BYTES_MAX + 1;
/** The size of an encoded {@link BlindPut} without its key and value. */
const BLIND_PUT_BYTES = 14;
/** The highest revision that can be skipped. Most of the 48 bits remain for later writes and restores. */
const SKIPPED_MAX = 2 ** 46;

/** The highest number in a request. No revision, version or lease id reaches this number. */
export const NUMBER_MAX: number = 2 ** 48 - 2;

/**
 * A condition on all keys of an interval. A numeric operand may be -1, which stands for every negative
 * number.
 */
export type EtcdComparison = { readonly keys: Interval; readonly operator: Operator } & (
  | { readonly target: "value"; readonly operand: Uint8Array }
  | { readonly target: Exclude<(typeof TARGETS)[number], "value" | "lease">; readonly operand: number }
  | { readonly target: "lease"; readonly operand: EtcdLeaseId }
);

/** Whether a range lists values. With `"sizes"`, it lists each value's size in four bytes instead. */
export type WithValues = (typeof WITH_VALUES)[number];

/** Counts the keys of an interval, and lists the first `take` keys in ascending order. */
export interface EtcdRange {
  readonly type: "range";
  readonly keys: Interval;
  /** The revision to read; 0 for the newest. */
  readonly revision: number;
  readonly take: number;
  /** Only the request `page` may ask for sizes. */
  readonly withValues: WithValues;
  /** Whether a request's only step names the cuts of its rest, if it ends early. */
  readonly withCuts?: boolean;
}

export interface EtcdPut {
  readonly type: "put";
  readonly key: Uint8Array;
  /** Null to keep the key's value. */
  readonly value: Uint8Array | null;
  /** 0 for no lease; null to keep the key's lease. */
  readonly lease: EtcdLeaseId | null;
  readonly withPrevious: boolean;
}

/** A put that neither keeps nor returns a part of what it replaces. */
export interface BlindPut {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** 0 for no lease. */
  readonly lease: number;
}

export interface EtcdDelete {
  readonly type: "delete";
  readonly keys: Interval;
  readonly withPrevious: boolean;
}

export interface EtcdTransaction {
  readonly type: "transaction";
  readonly compare: readonly EtcdComparison[];
  readonly success: readonly EtcdStep[];
  readonly failure: readonly EtcdStep[];
}

export type EtcdStep = EtcdRange | EtcdPut | EtcdDelete | EtcdTransaction;

/** One of the store's own requests about a lease. */
export type LeaseRequest = Exclude<StoreRequest, { readonly type: "transaction" }>;

/** A request of etcd's API to the store. All revisions in requests and results are etcd revisions. */
export type EtcdRequest =
  | EtcdTransaction
  /**
   * Executes each put at a revision of its own, the last at the result's revision. If one put is refused,
   * none executes.
   */
  | { readonly type: "puts"; readonly puts: readonly BlindPut[] }
  /** `chosen` is the id of a new lease, or takes the place of the request's id. */
  | { readonly type: "lease"; readonly request: LeaseRequest; readonly chosen?: EtcdLeaseId }
  /** Lists the leases if they fit into one page. */
  | { readonly type: "leases" }
  /** A page of the leases, or of one lease's keys. `from` is 0 or empty, or the `next` of a page. */
  | { readonly type: "leasePage"; readonly from: number }
  | { readonly type: "leaseKeys"; readonly lease: EtcdLeaseId; readonly from: Uint8Array }
  /** Asks for the size of the state. */
  | { readonly type: "size" }
  | { readonly type: "compact"; readonly revision: number }
  /** Continues at an unused revision above `revision`, and compacts up to there. */
  | { readonly type: "skip"; readonly revision: number }
  /**
   * Asks after which event a watch of `keys` from `revision` begins. The revision 0 stands for the next
   * change.
   */
  | { readonly type: "locate"; readonly keys: Interval; readonly revision: number }
  /** Continues a range with a large result, also at a stored compacted revision. */
  | (Omit<EtcdRange, "type"> & { readonly type: "page" })
  /** Asks for the changes of `keys` after the event with the number `after`. A feed adds the keys and new values. */
  | {
      /** A large feed fills a large result. */
      readonly type: "changes" | "feed" | "largeFeed";
      readonly keys: Interval;
      readonly after: number;
      readonly withValues: boolean;
    };

/** Whether an operation's first byte marks it as an {@link EtcdRequest}. */
export function isEtcdRequest(operation: Uint8Array): boolean {
  return operation[0] === ETCD_TAG;
}

/** The type of an encoded request of etcd's API; undefined for any other operation of the store. */
export function etcdTypeOf(operation: Uint8Array): EtcdRequest["type"] | undefined {
  const type = isEtcdRequest(operation) ? REQUESTS[operation[1] ?? -1] : undefined;
  return type === "chosenLease" ? "lease" : type;
}

/** Whether `test` holds for a step of either branch, at any depth. */
function hasStep({ success, failure }: EtcdTransaction, test: (step: EtcdStep) => boolean): boolean {
  const holds = (step: EtcdStep): boolean =>
    test(step) || (step.type === "transaction" && hasStep(step, test));
  return success.some(holds) || failure.some(holds);
}

/** Whether the request changes nothing, so that it may be sent as a query. */
export function isEtcdQuery(request: EtcdRequest): boolean {
  if (request.type === "transaction")
    return !hasStep(request, ({ type }) => type === "put" || type === "delete");
  if (request.type === "lease") return request.request.type === "timeToLive";
  return request.type !== "compact" && request.type !== "skip" && request.type !== "puts";
}

/**
 * Encodes a request. The caller must keep the limits, as the store takes a request above them as malformed.
 */
export function encodeEtcdRequest(request: EtcdRequest): Uint8Array {
  const chosen = request.type === "lease" ? request.chosen : undefined;
  const out = Writer.pooled(1024)
    .u8(ETCD_TAG)
    .u8(REQUESTS.indexOf(chosen === undefined ? request.type : "chosenLease"));
  if (chosen !== undefined) writeChosenId(out, chosen);
  if (request.type === "transaction") writeTransaction(out, request);
  else if (request.type === "puts") writePuts(out, request.puts);
  else if (request.type === "lease") out.raw(encodeRequest(request.request));
  else if (request.type === "leasePage") out.u48(request.from);
  else if (request.type === "leaseKeys") writeChosenId(out, request.lease).bytes(request.from);
  else if (request.type === "locate") writeInterval(out, request.keys).u48(request.revision);
  else if (request.type === "page") writeStep(out, { ...request, type: "range" });
  else if ("revision" in request) out.u48(request.revision);
  else if ("after" in request)
    writeInterval(out, request.keys).u48(request.after).u8(Number(request.withValues));
  return out.finish();
}

/** Decodes a request. Keys and values are views of `bytes`. Throws {@link DecodeError}. */
export function decodeEtcdRequest(bytes: Uint8Array): EtcdRequest {
  const input = new Reader(bytes.subarray(1));
  const request = readRequest(input);
  input.end();
  return request;
}

function writeTransaction(out: Writer, { compare, success, failure }: EtcdTransaction): void {
  out.u32(compare.length);
  for (const { keys, operator, target, operand } of compare) {
    writeInterval(out, keys).u8(OPERATORS.indexOf(operator));
    if (typeof operand === "bigint") writeChosenId(out.u8(WIDE_LEASE), operand);
    else if (typeof operand === "number") out.u8(TARGETS.indexOf(target)).u48(operand + 1);
    else out.u8(TARGETS.indexOf(target)).bytes(operand);
  }
  for (const steps of [success, failure]) {
    out.u32(steps.length);
    for (const step of steps) writeStep(out.u8(STEPS.indexOf(step.type)), step);
  }
}

function writePuts(out: Writer, puts: readonly BlindPut[]): void {
  out.reserve(puts.reduce((sum, { key, value }) => sum + BLIND_PUT_BYTES + key.length + value.length, 4));
  out.u32(puts.length);
  for (const { key, value, lease } of puts) out.bytes(key).bytes(value).u48(lease);
}

function writeStep(out: Writer, step: EtcdStep): void {
  if (step.type === "transaction") writeTransaction(out, step);
  else if (step.type === "delete") writeInterval(out, step.keys).u8(Number(step.withPrevious));
  else if (step.type === "range") {
    const form = WITH_VALUES.indexOf(step.withValues) | (step.withCuts ? WITH_CUTS : 0);
    writeInterval(out, step.keys).u48(step.revision).u48(step.take).u8(form);
  } else {
    out.bytes(step.key).u8(Number(step.withPrevious));
    if (typeof step.lease === "bigint") writeChosenId(out.u8(WIDE_LEASE), step.lease);
    else if (step.lease === null) out.u8(0);
    else out.u8(1).u48(step.lease);
    out.u8(Number(step.value !== null));
    if (step.value !== null) out.bytes(step.value);
  }
}

function writeInterval(out: Writer, { start, end }: Interval): Writer {
  return out.bytes(start).bytes(end);
}

function readRequest(input: Reader): EtcdRequest {
  const type = readChoice(input, REQUESTS);
  switch (type) {
    case "transaction":
      return readTransaction(input, { parts: ETCD_LIMITS.partsMax }, 0);
    case "puts": {
      const length = input.count(ETCD_LIMITS.putsMax, BLIND_PUT_BYTES);
      return { type, puts: Array.from({ length }, () => readBlindPut(input)) };
    }
    case "lease":
      return { type, request: readLeaseRequest(input) };
    case "chosenLease":
      return { type: "lease", chosen: readLeaseId(input), request: readLeaseRequest(input) };
    case "leasePage":
      return { type, from: input.u48() };
    case "leaseKeys":
      return { type, lease: readChosenId(input), from: input.bytes(KEY_BYTES_MAX) };
    case "size":
    case "leases":
      return { type };
    case "compact":
      return { type, revision: input.u48() };
    case "skip":
      return { type, revision: readSkipped(input) };
    case "locate":
      return { type, keys: readInterval(input), revision: input.u48() };
    case "page":
      return { ...readRange(input, true), type };
    case "feed":
    case "largeFeed":
    case "changes":
      return { type, keys: readInterval(input), after: input.u48(), withValues: input.flag() };
  }
}

function readRange(input: Reader, isPage: boolean): EtcdRange {
  const keys = readInterval(input);
  const revision = input.u48();
  const take = input.u48();
  const form = input.u8();
  const withCuts = form >= WITH_CUTS;
  const withValues = WITH_VALUES[withCuts ? form - WITH_CUTS : form];
  if (withValues === undefined || (withValues === "sizes" && !isPage))
    throw new DecodeError("an unknown operation");
  return { type: "range", keys, revision, take, withValues, withCuts };
}

function readLeaseRequest(input: Reader): LeaseRequest {
  const request = decodeRequest(input.raw(input.remaining));
  if (request.type === "transaction" || isLeaseCheck(request)) throw new DecodeError("an unknown operation");
  return request;
}

function readLeaseId(input: Reader): EtcdLeaseId {
  const id = readChosenId(input);
  if (id === 0) throw new DecodeError("a lease with the id 0");
  return id;
}

function readSkipped(input: Reader): number {
  const revision = input.u48();
  if (revision > SKIPPED_MAX) throw new DecodeError("a revision above 2^46");
  return revision;
}

function readTransaction(input: Reader, left: { parts: number }, depth: number): EtcdTransaction {
  if (depth > ETCD_LIMITS.depthMax) throw new DecodeError("transactions that are nested too deeply");
  const list = <T>(read: () => T): T[] => {
    const count = input.count(left.parts, 1);
    left.parts -= count;
    const items: T[] = [];
    while (items.length < count) items.push(read());
    return items;
  };
  const readStep = (): EtcdStep => {
    const type = readChoice(input, STEPS);
    if (type === "transaction") return readTransaction(input, left, depth + 1);
    if (type === "put") return readPut(input);
    if (type === "range") return readRange(input, false);
    return { type, keys: readInterval(input), withPrevious: input.flag() };
  };
  const compare = list(() => readComparison(input));
  return { type: "transaction", compare, success: list(readStep), failure: list(readStep) };
}

function readComparison(input: Reader): EtcdComparison {
  const keys = readInterval(input);
  const operator = readChoice(input, OPERATORS);
  const choice = input.u8();
  if (choice === WIDE_LEASE) return { keys, operator, target: "lease", operand: readChosenId(input) };
  const target = TARGETS[choice];
  if (target === undefined) throw new DecodeError("an unknown operation");
  if (target === "value") return { keys, operator, target, operand: readValue(input) };
  return { keys, operator, target, operand: input.u48() - 1 };
}

function readPut(input: Reader): EtcdPut {
  const key = readKey(input);
  const withPrevious = input.flag();
  const lease = readLeaseOfPut(input);
  const value = input.flag() ? readValue(input) : null;
  return { type: "put", key, value, lease, withPrevious };
}

function readLeaseOfPut(input: Reader): EtcdLeaseId | null {
  const form = input.u8();
  if (form === WIDE_LEASE) return readLeaseId(input);
  if (form > 1) throw new DecodeError("an unknown operation");
  return form === 1 ? input.u48() : null;
}

function readBlindPut(input: Reader): BlindPut {
  const key = readKey(input);
  return { key, value: readValue(input), lease: input.u48() };
}

function readKey(input: Reader): Uint8Array {
  const key = input.bytes(KEY_BYTES_MAX);
  checkStoredKey(key);
  return key;
}

function readValue(input: Reader): Uint8Array {
  return input.bytes(LARGE_VALUE_BYTES_MAX);
}

function readInterval(input: Reader): Interval {
  return { start: input.bytes(KEY_BYTES_MAX), end: input.bytes(BOUND_BYTES_MAX) };
}
