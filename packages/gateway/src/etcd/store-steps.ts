// Checks etcd's requests as etcd does, and translates them into steps of the store. Every function throws a `GrpcError`.

import { joinBytes } from "@destiny/core/kernel/bytes";
import { contains, type Interval, NO_BYTES } from "@destiny/core/key-value/bytes";
import {
  type EtcdComparison,
  type EtcdPut,
  type EtcdRange,
  type EtcdStep,
  type EtcdTransaction,
  NUMBER_MAX,
} from "@destiny/core/key-value/etcd/requests";
import { toStoredKey } from "@destiny/core/key-value/etcd/stored-key";
import { ETCD_LIMITS, LARGE_VALUE_BYTES_MAX, STORE_LIMITS } from "@destiny/core/key-value/limits";
import { KEY_BYTES_MAX, RESERVED } from "@destiny/core/service/storage/entries";
import { etcdError, GrpcError, Status } from "./errors.ts";
import {
  type Compare,
  type KeyRange,
  leaseIdOf,
  numberOf,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from "./messages.ts";

/** The values of etcd's enums, by their numbers. */
const OPERATORS = ["=", ">", "<", "!="] as const;
const COMPARE_TARGETS = ["version", "createRevision", "modRevision", "value", "lease"] as const;
export const SORT_ORDERS = ["none", "ascending", "descending"] as const;
export const SORT_TARGETS = ["key", "version", "createRevision", "modRevision", "value"] as const;

/** The lowest bytes above all keys of the store. */
const END = Uint8Array.of(RESERVED);

/** The keys that a branch puts, and the ranges that it deletes. */
interface Writes {
  readonly puts: Set<string>;
  readonly deletes: Interval[];
}

/** The stored keys of a client's range. */
export function intervalOfRange(range: KeyRange): Interval {
  const start = storedKeyOf(range.key);
  const { end } = literalIntervalOf(range);
  if (end.length > KEY_BYTES_MAX + 1) throw longKeyError();
  if (end.length === 1 && end[0] === 0) return { start, end: END };
  // No key is long enough for further bytes of the end to matter.
  return { start, end: toStoredKey(end).subarray(0, KEY_BYTES_MAX + 1) };
}

export function stepOf(operation: RequestOp): EtcdStep {
  if (operation.put) return putOf(operation.put);
  if (operation.range) return rangeOf(operation.range);
  if (operation.txn) return branchesOf(operation.txn);
  if (!operation.delete) throw etcdError("key not found");
  return { type: "delete", keys: intervalOfRange(operation.delete), withPrevious: operation.delete.prevKv };
}

export function transactionOf(request: TxnRequest): EtcdTransaction {
  if (countParts(request, STORE_LIMITS.stepsMax, 0) > ETCD_LIMITS.partsMax)
    throw etcdError("too many operations");
  const transaction = branchesOf(request);
  for (const branch of [request.success, request.failure]) writesOf(branch);
  return transaction;
}

export function rangeOf(request: RangeRequest): EtcdRange {
  const keys = intervalOfRange(request);
  const order = SORT_ORDERS[request.sortOrder];
  const target = SORT_TARGETS[request.sortTarget];
  if (order === undefined || target === undefined) throw etcdError("invalid sort");
  const { keysOnly, countOnly } = request;
  // Without an order, etcd 3.7 sorts only the first keys by the target. One more key than the limit shows whether there are more.
  const needsAll =
    isFiltered(request) || order === "descending" || (order === "ascending" && target !== "key");
  const limit = numberOf(request.limit);
  const take = needsAll || limit <= 0 ? NUMBER_MAX : limit + 1;
  const revision = Math.max(0, numberOf(request.revision));
  return {
    type: "range",
    keys,
    revision,
    take: countOnly ? 0 : take,
    withValues: !keysOnly || target === "value",
  };
}

/** As {@link rangeOf}, for the method `RangeStream`. */
export function streamedRangeOf(request: RangeRequest): EtcdRange {
  const range = rangeOf(request);
  const isSorted =
    SORT_TARGETS[request.sortTarget] !== "key" || SORT_ORDERS[request.sortOrder] === "descending";
  if (isSorted || isFiltered(request))
    throw new GrpcError(
      Status.Unimplemented,
      "RangeStream sends keys in ascending order, without filters by revision: use Range",
    );
  return range;
}

function isFiltered(request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some(
    (each) => numberOf(each) !== 0,
  );
}

export function putOf({ key, value, lease, prevKv, ignoreValue, ignoreLease }: PutRequest): EtcdPut {
  const storedKey = storedKeyOf(key);
  const hasLease = numberOf(lease) !== 0;
  if (ignoreValue && value.length > 0) throw etcdError("value provided");
  if (ignoreLease && hasLease) throw etcdError("lease provided");
  if (value.length > LARGE_VALUE_BYTES_MAX) throw etcdError("too large");
  const id = hasLease ? leaseIdOf(lease) : 0;
  return {
    type: "put",
    key: storedKey,
    value: ignoreValue ? null : bytesOf(value),
    lease: ignoreLease ? null : id,
    withPrevious: prevKv,
  };
}

function branchesOf({ compare, success, failure }: TxnRequest): EtcdTransaction {
  return {
    type: "transaction",
    compare: compare.map(comparisonOf),
    success: success.map(stepOf),
    failure: failure.map(stepOf),
  };
}

function comparisonOf(compare: Compare): EtcdComparison {
  const keys = intervalOfRange(compare);
  const operator = OPERATORS[compare.result];
  const target = COMPARE_TARGETS[compare.target];
  if (operator === undefined || target === undefined) {
    throw new GrpcError(Status.InvalidArgument, "a comparison has an unknown result or target");
  }
  if (target === "lease") return { keys, operator, target, operand: leaseIdOf(compare.lease) };
  if (target !== "value") return { keys, operator, target, operand: numberOf(compare[target]) };
  if (compare.value.length > LARGE_VALUE_BYTES_MAX) throw etcdError("too large");
  return { keys, operator, target, operand: bytesOf(compare.value) };
}

/**
 * Counts comparisons and steps at all depths. As in etcd, a nested transaction gets the room that its
 * parent's longest list leaves.
 */
function countParts({ compare, success, failure }: TxnRequest, room: number, depth: number): number {
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > room || depth > ETCD_LIMITS.depthMax) throw etcdError("too many operations");
  const nested = [...success, ...failure].map(({ txn }) =>
    txn ? countParts(txn, room - longest, depth + 1) : 0,
  );
  return nested.reduce((sum, parts) => sum + 1 + parts, compare.length);
}

/**
 * Refuses a branch that puts a key twice, or puts a key that it deletes. The two branches of a nested
 * transaction exclude each other.
 */
function writesOf(branch: readonly RequestOp[]): Writes {
  const puts = new Set<string>();
  const deletes = branch.flatMap((operation) =>
    operation.delete ? [literalIntervalOf(operation.delete)] : [],
  );
  const add = (name: string): void => {
    const key = Buffer.from(name, "latin1");
    if (puts.has(name) || deletes.some((keys) => contains(keys, key))) throw etcdError("duplicate key");
    puts.add(name);
  };
  for (const { txn } of branch) {
    if (!txn) continue;
    const success = writesOf(txn.success);
    const failure = writesOf(txn.failure);
    for (const name of new Set([...success.puts, ...failure.puts])) add(name);
    deletes.push(...success.deletes, ...failure.deletes);
  }
  for (const { put } of branch) if (put) add(Buffer.from(put.key).toString("latin1"));
  return { puts, deletes };
}

/** Gives a zero byte as the end of a range no special meaning, like etcd's search for duplicates. */
function literalIntervalOf({ key, rangeEnd }: KeyRange): Interval {
  return { start: key, end: rangeEnd.length === 0 ? joinBytes(key, [0]) : rangeEnd };
}

export function checkedKeyToPut<Key extends Uint8Array>(key: Key): Key {
  storedKeyOf(key);
  return key;
}

function storedKeyOf(key: Uint8Array): Uint8Array {
  if (key.length === 0) throw etcdError("empty key");
  if (key.length > KEY_BYTES_MAX) throw longKeyError();
  const stored = toStoredKey(key);
  if (stored.length > KEY_BYTES_MAX) throw longKeyError(", of which 0xfe and 0xff count twice");
  return stored;
}

function longKeyError(detail = ""): GrpcError {
  return etcdError("too large", `a key may have ${KEY_BYTES_MAX} bytes${detail}`);
}

/** The decoder gives an empty array for bytes that were not sent. */
function bytesOf(field: Uint8Array): Uint8Array {
  return field.length === 0 ? NO_BYTES : field;
}
