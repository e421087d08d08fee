// The types of the messages in schema.ts. In a decoded request, a field that was not sent has its default.
import { NUMBER_MAX } from "@destiny/core/key-value/etcd/requests";
import { fromStoredKey } from "@destiny/core/key-value/etcd/stored-key";
import { type EtcdLeaseId, etcdLeaseIdOf } from "@destiny/core/key-value/lease-id";
import type { Listed, Revisions } from "@destiny/core/key-value/results";

/** A decoded integer of 64 bits. A response may contain the object, which keeps all bits. */
export interface Int64 {
  toNumber(): number;
  toString(): string;
}

export interface Header {
  readonly clusterId: number;
  readonly memberId: number;
  readonly revision: number;
  readonly raftTerm: number;
}

export interface KeyValue extends Omit<Revisions, "lease" | "chosenLease"> {
  readonly lease: number | string;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * One key if `rangeEnd` is empty, all keys from `key` on if it is a zero byte, and otherwise the keys up to
 * `rangeEnd`.
 */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export interface RangeRequest extends KeyRange {
  readonly limit: Int64;
  readonly revision: Int64;
  readonly sortOrder: number;
  readonly sortTarget: number;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: Int64;
  readonly maxModRevision: Int64;
  readonly minCreateRevision: Int64;
  readonly maxCreateRevision: Int64;
}

export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: Int64;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export interface DeleteRequest extends KeyRange {
  readonly prevKv: boolean;
}

export interface Compare extends KeyRange, Readonly<Record<keyof Revisions, Int64>> {
  readonly result: number;
  readonly target: number;
  readonly value: Uint8Array;
}

export interface RequestOp {
  readonly range?: RangeRequest | null;
  readonly put?: PutRequest | null;
  readonly delete?: DeleteRequest | null;
  readonly txn?: TxnRequest | null;
}

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

export interface WatchCreate extends KeyRange {
  readonly startRevision: Int64;
  readonly progressNotify: boolean;
  /** The types of the events to leave out. */
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  readonly watchId: Int64;
  readonly fragment: boolean;
}

export interface WatchRequest {
  readonly create: WatchCreate | null;
  readonly cancel: { readonly watchId: Int64 } | null;
  readonly progress: object | null;
}

export interface WatchEvent {
  /** 0 for a put, 1 for a delete. */
  readonly type: number;
  readonly kv: KeyValue;
  readonly prevKv: KeyValue | null;
}

export interface LeaseRequest {
  readonly id: Int64;
  readonly keys: boolean;
}

/**
 * An integer within the store's range: -1 stands for every negative integer, and `NUMBER_MAX` for every
 * larger one.
 */
export function numberOf(integer: Int64): number {
  return Math.max(-1, Math.min(integer.toNumber(), NUMBER_MAX));
}

/** A lease's id with all its bits. */
export function leaseIdOf(id: Int64): EtcdLeaseId {
  return etcdLeaseIdOf(BigInt(id.toString()));
}

/** A lease's id for a response. The encoders take a large integer as decimal text. */
export function leaseFieldOf(id: EtcdLeaseId): number | string {
  return typeof id === "number" ? id : String(id);
}

/** An entry of the store, with the client's form of its key. */
export function keyValueOf({ key, value, revisions }: Listed): KeyValue {
  const { createRevision, modRevision, version, chosenLease } = revisions;
  const lease = chosenLease === undefined ? revisions.lease : leaseFieldOf(chosenLease);
  return { key: fromStoredKey(key), value, createRevision, modRevision, version, lease };
}
