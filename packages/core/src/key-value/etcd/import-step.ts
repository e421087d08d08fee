import { MalformedOperation } from "../../service/interface/service.ts";
import type { Entries } from "../../state-tree/state-tree.ts";
import { DecodeError, Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { ALL_KEYS, readChoice } from "../bytes.ts";
import { RecordKind, recordKey } from "../pending-writes.ts";
import { StoreRefusal } from "../refusal.ts";
import type { RequestContext } from "../run-request.ts";
import { decodeEtcdRequest, ETCD_TAG, type EtcdRequest, isEtcdRequest } from "./requests.ts";
import { runEtcdRequest } from "./run-request.ts";

/** The second byte of a step. No request has this number. */
const STEP_TAG = 255;
const PHASES = ["check", "begin", "copy", "end"] as const;

/** The key of the record with the id of the unfinished import. */
export const IMPORT_KEY: Uint8Array = recordKey(RecordKind.Import);

/**
 * `check` runs whether the store is open or closed. `begin` closes the store, and takes the place of an
 * earlier import. `copy` and `end` run only for the import that began last, and `end` opens the store.
 */
export type ImportPhase = (typeof PHASES)[number];

/** A request of the import with the id `id`. */
export interface ImportStep {
  readonly phase: ImportPhase;
  readonly id: number;
  readonly request: EtcdRequest;
}

/** Whether the first bytes of an operation mark it as an {@link ImportStep}. */
export function isImportStep(operation: Uint8Array): boolean {
  return isEtcdRequest(operation) && operation[1] === STEP_TAG;
}

/** Wraps an encoded request of etcd's API. */
export function encodeImportStep(phase: ImportPhase, id: number, request: Uint8Array): Uint8Array {
  const out = new Writer(9 + request.length).u8(ETCD_TAG).u8(STEP_TAG);
  return out.u8(PHASES.indexOf(phase)).u48(id).raw(request).finish();
}

/** Throws {@link DecodeError}. */
export function decodeImportStep(operation: Uint8Array): ImportStep {
  const input = new Reader(operation.subarray(2));
  const phase = readChoice(input, PHASES);
  const id = input.u48();
  const request = input.raw(input.remaining);
  if (!isEtcdRequest(request)) throw new DecodeError("an unknown operation");
  return { phase, id, request: decodeEtcdRequest(request) };
}

/** Executes a step, which needs the right to write all keys. Returns the encoded result of its request. */
export function runImportStep(
  entries: Entries,
  { phase, id, request }: ImportStep,
  context: RequestContext,
): Uint8Array {
  context.rights.checkInterval("write", ALL_KEYS);
  if (context.isQuery && (phase === "begin" || phase === "end"))
    throw new MalformedOperation("a question that would change the state");
  const record = entries.get(IMPORT_KEY);
  if ((phase === "copy" || phase === "end") && (record === undefined || new Reader(record).u48() !== id))
    throw new StoreRefusal("UNSUPPORTED", "another import has taken the place of this one");

  const result = runEtcdRequest(entries, request, context);
  if (phase === "begin") entries.put(IMPORT_KEY, new Writer(6).u48(id).finish());
  if (phase === "end") entries.delete(IMPORT_KEY);
  return result;
}
