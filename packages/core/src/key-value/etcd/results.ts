import type { StateSize } from "../../service/interface/invocation.ts";
import { KEY_BYTES_MAX } from "../../service/storage/entries.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { readChoice, readList } from "../bytes.ts";
import { readChosenId, writeChosenId } from "../lease-id.ts";
import type { LeaseKeys, LeasePage } from "../leases.ts";
import { LARGE_VALUE_BYTES_MAX } from "../limits.ts";
import {
  decodeResult,
  encodeResult,
  type Listed,
  readListed,
  readRevisions,
  type Stored,
  type StoreResult,
  writeListed,
  writeRevisions,
} from "../results.ts";
import { type Replaced, readReplaced, writeReplaced } from "../revisions/revision-records.ts";
import type { Cut } from "./range-cuts.ts";
import { NUMBER_MAX } from "./requests.ts";

const RESULTS = [
  "transaction",
  "lease",
  "leases",
  "done",
  "located",
  "changes",
  "failed",
  "indexing",
  "size",
  "feed",
  "leasePage",
  "leaseKeys",
] as const;
const STEP_RESULTS = ["range", "put", "delete", "transaction", "unlisted delete"] as const;
/** What follows the entries of a step. */
const RESTS = ["nothing", "next", "next and cuts"] as const;
const FAILURES = ["compacted", "future revision", "key not found", "lease exists"] as const;

/** The errors of etcd that depend on the data. A request that fails with one changes no key. */
export type EtcdFailure = (typeof FAILURES)[number];

/** The result of a range, a put or a delete. */
export interface KeysResult {
  /** The caller must read the previous values of an `unlisted delete` at the revision before. */
  readonly type: "range" | "put" | "delete" | "unlisted delete";
  /** The revision directly after the step. */
  readonly revision: number;
  /** The number of keys that a range has visited, or that a delete has removed. */
  readonly count: number;
  /** The listed keys of a range, or the previous values of a put or a delete. */
  readonly entries: readonly Listed[];
  /**
   * Null if the step is complete. Otherwise the range continues at this key, or at its start if the key is
   * empty.
   */
  readonly next: Uint8Array | null;
  /** Where further pages begin behind `next`, if the range has asked. */
  readonly cuts?: readonly Cut[];
}

/** The results of the branch that a transaction has taken. */
export interface BranchResult {
  readonly type: "transaction";
  readonly succeeded: boolean;
  readonly results: readonly EtcdStepResult[];
}

export type EtcdStepResult = KeysResult | BranchResult;

/** A change with its key and its new value, which is null for a deletion. */
export interface WholeChange extends Replaced {
  readonly key: Uint8Array;
  readonly stored: Stored | null;
}

/** A result without the store's revision. */
export type EtcdAnswer =
  | BranchResult
  | { readonly type: "lease"; readonly result: StoreResult }
  | { readonly type: "leases"; readonly leases: readonly number[] }
  | ({ readonly type: "leasePage" } & LeasePage)
  | ({ readonly type: "leaseKeys" } & LeaseKeys)
  | { readonly type: "size"; readonly size: StateSize }
  | { readonly type: "done" | "indexing" }
  /**
   * The request has not run, because of a pending deletion. This answer has the tag of `indexing`, and differs
   * by its revision, which a store that is indexing lacks.
   */
  | { readonly type: "deleting" }
  | { readonly type: "located"; readonly after: number; readonly compacted: number }
  /**
   * `changes` has all selected changes up to the event `last`, and so all selected changes up to the revision
   * `through`.
   */
  | {
      readonly type: "changes";
      readonly changes: readonly Replaced[];
      readonly last: number;
      readonly through: number;
    }
  /** Like `changes`. A previous value is left out if it does not fit beside the new value. */
  | {
      readonly type: "feed";
      readonly changes: readonly WholeChange[];
      readonly last: number;
      readonly through: number;
    }
  | { readonly type: "failed"; readonly failure: EtcdFailure; readonly compacted: number };

/** The result of a request of etcd's API, with the store's etcd revision after the request. */
export interface EtcdResult<Answer extends EtcdAnswer = EtcdAnswer> {
  readonly revision: number;
  readonly answer: Answer;
}

export function encodeEtcdResult({ revision, answer }: EtcdResult): Uint8Array {
  const tag = RESULTS.indexOf(answer.type === "deleting" ? "indexing" : answer.type);
  const out = Writer.pooled(48).u48(revision).u8(tag);
  if (answer.type === "transaction") writeBranch(out, answer);
  else if (answer.type === "lease") out.raw(encodeResult(answer.result));
  else if (answer.type === "leases") writeList(out, answer.leases, (id) => out.u48(id));
  else if (answer.type === "leasePage")
    writeList(out.u48(answer.next), answer.leases, (id) => writeChosenId(out, id));
  else if (answer.type === "leaseKeys") writeLeaseKeys(out, answer);
  else if (answer.type === "size") writeSize(out, answer.size);
  else if (answer.type === "located") out.u48(answer.after).u48(answer.compacted);
  else if (answer.type === "failed") out.u8(FAILURES.indexOf(answer.failure)).u48(answer.compacted);
  else if (answer.type === "feed")
    writeList(out.u48(answer.last).u48(answer.through), answer.changes, (each) => writeWhole(out, each));
  else if (answer.type === "changes") {
    writeList(out.u48(answer.last).u48(answer.through), answer.changes, (each) => writeReplaced(out, each));
  }
  return out.finish();
}

/** Decodes a result. Keys and values are views of `bytes`. Throws `DecodeError`. */
export function decodeEtcdResult(bytes: Uint8Array): EtcdResult {
  const input = new Reader(bytes);
  const revision = input.u48();
  const result = { revision, answer: readAnswer(input, revision) };
  input.end();
  return result;
}

function writeBranch(out: Writer, { succeeded, results }: BranchResult): void {
  writeList(out.u8(Number(succeeded)), results, (result) => {
    out.u8(STEP_RESULTS.indexOf(result.type));
    if (result.type === "transaction") return writeBranch(out, result);
    writeListed(out.u48(result.revision).u32(result.count), result.entries);
    const { next, cuts } = result;
    if (next === null) return void out.u8(RESTS.indexOf("nothing"));
    out.u8(RESTS.indexOf(cuts ? "next and cuts" : "next")).bytes(next);
    if (cuts) writeList(out, cuts, ({ key, take }) => out.bytes(key).u48(take));
  });
}

function readAnswer(input: Reader, revision: number): EtcdAnswer {
  const type = readChoice(input, RESULTS);
  switch (type) {
    case "transaction":
      return readBranch(input);
    case "lease":
      return { type, result: decodeResult(input.raw(input.remaining)) };
    case "leases":
      return { type, leases: readList(input, () => input.u48()) };
    case "leasePage":
      return { type, next: input.u48(), leases: readList(input, readChosenId) };
    case "leaseKeys": {
      const readKey = (): Uint8Array => input.bytes(KEY_BYTES_MAX);
      return { type, keys: readList(input, readKey), next: input.flag() ? readKey() : null };
    }
    case "size":
      return { type, size: readSize(input) };
    case "located":
      return { type, after: input.u48(), compacted: input.u48() };
    case "failed":
      return { type, failure: readChoice(input, FAILURES), compacted: input.u48() };
    case "changes":
      return { type, last: input.u48(), through: input.u48(), changes: readList(input, readReplaced) };
    case "feed":
      return { type, last: input.u48(), through: input.u48(), changes: readList(input, readWhole) };
    case "indexing":
      return { type: revision === 0 ? type : "deleting" };
    default:
      return { type };
  }
}

function readBranch(input: Reader): BranchResult {
  return { type: "transaction", succeeded: input.flag(), results: readList(input, readStepResult) };
}

function readStepResult(input: Reader): EtcdStepResult {
  const type = readChoice(input, STEP_RESULTS);
  if (type === "transaction") return readBranch(input);
  const revision = input.u48();
  const count = input.u32();
  const entries = readList(input, readListed);
  const rest = readChoice(input, RESTS);
  const result = {
    type,
    revision,
    count,
    entries,
    next: rest === "nothing" ? null : input.bytes(KEY_BYTES_MAX),
  };
  if (rest !== "next and cuts") return result;
  return { ...result, cuts: readList(input, () => ({ key: input.bytes(KEY_BYTES_MAX), take: input.u48() })) };
}

export function writeWhole(out: Writer, change: WholeChange): void {
  const { key, stored } = change;
  writeReplaced(out, change)
    .bytes(key)
    .u8(Number(stored !== null));
  if (stored !== null) writeRevisions(out, stored.revisions).bytes(stored.value);
}

export function readWhole(input: Reader): WholeChange {
  return {
    ...readReplaced(input),
    key: input.bytes(KEY_BYTES_MAX),
    stored: input.flag()
      ? { revisions: readRevisions(input), value: input.bytes(LARGE_VALUE_BYTES_MAX) }
      : null,
  };
}

function writeLeaseKeys(out: Writer, { keys, next }: LeaseKeys): void {
  writeList(out, keys, (key) => out.bytes(key));
  out.u8(Number(next !== null));
  if (next !== null) out.bytes(next);
}

function writeSize(out: Writer, { storedBytes, countedBytes, quotaBytes, diskRoomBytes }: StateSize): void {
  out.u48(storedBytes).u48(countedBytes);
  for (const limit of [quotaBytes, diskRoomBytes]) {
    out.u8(Number(limit !== null));
    if (limit !== null) out.u48(Math.min(limit, NUMBER_MAX));
  }
}

function readSize(input: Reader): StateSize {
  const limit = (): number | null => (input.flag() ? input.u48() : null);
  return { storedBytes: input.u48(), countedBytes: input.u48(), quotaBytes: limit(), diskRoomBytes: limit() };
}

function writeList<T>(out: Writer, items: readonly T[], write: (item: T) => void): void {
  out.u32(items.length);
  for (const item of items) write(item);
}
