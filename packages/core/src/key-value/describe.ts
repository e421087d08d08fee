import type { Json } from "../service/values/canonical-json.ts";
import { toHex } from "../wire/hex.ts";
import { unlessMalformed } from "../wire/reader.ts";
import { decodeUtf8 } from "../wire/utf8.ts";
import { decodeImportStep, isImportStep } from "./etcd/import-step.ts";
import { decodeEtcdRequest, isEtcdRequest } from "./etcd/requests.ts";
import { decodeEtcdResult } from "./etcd/results.ts";
import { decodeExisted, decodePlain, decodeValue, PlainTag } from "./plain-operations.ts";
import { type Comparison, decodeRequest, isStoreRequest, type Step } from "./requests.ts";
import { decodeResult, type StepResult, type Stored } from "./results.ts";

/**
 * An operation in readable form, for output and receipts. A value is shown as text, or as `{ hex }` if it is
 * not UTF-8.
 */
export interface DescribedOperation {
  readonly name: string;
  readonly args: Json;
}

/**
 * Describes an encoded command or query of the store. A transaction of one step is named after that step.
 * Throws `DecodeError`.
 */
export function describeOperation(operation: Uint8Array): DescribedOperation {
  if (isImportStep(operation)) return { name: "import", args: dataToJson(decodeImportStep(operation)) };
  if (isEtcdRequest(operation)) return { name: "etcd", args: dataToJson(decodeEtcdRequest(operation)) };
  if (!isStoreRequest(operation)) {
    const plain = decodePlain(operation);
    const key = decodeUtf8(plain.key);
    if (plain.tag === PlainTag.Put) return { name: "put", args: { key, value: valueToJson(plain.value) } };
    return { name: plain.tag === PlainTag.Get ? "get" : "delete", args: { key } };
  }
  const request = decodeRequest(operation);
  if (request.type !== "transaction") {
    const { type, ...args } = request;
    return { name: type, args };
  }
  const { compare, success, failure } = request;
  const [only] = success;
  if (only !== undefined && compare.length + success.length + failure.length === 1) return describeStep(only);
  const steps = (list: readonly Step[]): Json =>
    list.map(describeStep).map(({ name, args }) => ({ [name]: args }));
  const args = { compare: compare.map(comparisonToJson), success: steps(success), failure: steps(failure) };
  return { name: "transaction", args };
}

/** The result of an operation as plain data. Throws `DecodeError`. */
export function describeResult(operation: Uint8Array, result: Uint8Array): Json {
  if (isEtcdRequest(operation)) return dataToJson(decodeEtcdResult(result));
  if (isStoreRequest(operation)) return storeResultToJson(result);
  if (operation[0] !== PlainTag.Get) return decodeExisted(result);
  const value = decodeValue(result);
  return value === undefined ? null : valueToJson(value);
}

/** The result of an operation beyond the plain put, get and delete, as plain data. Throws `DecodeError`. */
export function storeResultToJson(bytes: Uint8Array): Json {
  const result = decodeResult(bytes);
  if (result.type === "transaction") return { ...result, results: result.results.map(stepResultToJson) };
  return result.type === "lease" ? { ...result, keys: result.keys.map(decodeUtf8) } : result;
}

function describeStep(step: Step): DescribedOperation {
  if (step.type === "put") {
    return { name: "put", args: { key: step.key, value: valueToJson(step.value), lease: step.lease } };
  }
  const { type, ...args } = step;
  return { name: type, args };
}

function comparisonToJson({ key, target, operator, operand }: Comparison): Json {
  if (typeof operand === "number") return { key, target, operator, operand };
  return { key, target, operator, operand: target === "digest" ? toHex(operand) : valueToJson(operand) };
}

function stepResultToJson(result: StepResult): Json {
  if (result.type === "get") return { type: "get", entry: result.stored && storedToJson(result.stored) };
  if (result.type !== "range") return result;
  return {
    ...result,
    entries: result.entries.map((each) => ({ key: decodeUtf8(each.key), ...storedToJson(each) })),
  };
}

function storedToJson({ value, revisions }: Stored): { readonly [name: string]: Json } {
  const { createRevision, modRevision, version, lease } = revisions;
  return { value: valueToJson(value), createRevision, modRevision, version, lease };
}

function valueToJson(value: Uint8Array): Json {
  return unlessMalformed(() => decodeUtf8(value)) ?? { hex: toHex(value) };
}

/** Converts plain data whose bytes are keys and values. */
function dataToJson(data: unknown): Json {
  if (data instanceof Uint8Array) return valueToJson(data);
  if (typeof data === "bigint") return String(data);
  if (Array.isArray(data)) return data.map(dataToJson);
  if (typeof data !== "object" || data === null) return data as Json;
  return Object.fromEntries(Object.entries(data).map(([name, member]) => [name, dataToJson(member)]));
}
