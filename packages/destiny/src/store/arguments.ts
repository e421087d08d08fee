import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import { checkedRangeStepOf, deleteRangeStepOf } from "@destiny/core/service/key-value/range-steps";
import {
  type Comparison,
  type DeleteRangeStep,
  OPERATORS,
  type Operator,
  type RangeStep,
  type Step,
  type TransactionRequest,
} from "@destiny/core/service/key-value/requests";
import { fromHex } from "@destiny/core/wire/hex";
import { encodeUtf8, isWellFormed } from "@destiny/core/wire/utf8";
import { DestinyError } from "../errors.ts";
import type { CallOptions } from "../transport.ts";
import { COMPARISON_MEMBERS, DELETION_NAMES, QUERY_NAMES, TRANSACTION_MEMBERS } from "./option-names.ts";
import type {
  Conditions,
  RangeDeletion,
  RangeQuery,
  ReadOptions,
  Transaction,
  TransactionStep,
  Value,
} from "./types.ts";

const TARGETS = ["value", "digest", "exists", "version", "createRevision", "modRevision", "lease"] as const;
const STEPS = ["get", "range", "put", "delete", "deleteRange"] as const;

const OPERATOR_NAMES: OptionNames<Record<Operator, unknown>> = {
  "=": true,
  "!=": true,
  "<": true,
  ">": true,
};

export function badArgument(message: string): DestinyError {
  return new DestinyError("BAD_ARGUMENT", `${message}. Nothing was sent`);
}

/** Refuses an object with other members than these: a condition that is ignored would let a write happen that its caller did not want. */
export function checkNames(what: string, given: unknown, names: Readonly<Record<string, true>>): void {
  checkOptionNames(given, names, (message) => badArgument(`${what}: ${message}`));
  const { as = "text" } = (given ?? {}) as ReadOptions;
  if (as !== "text" && as !== "bytes") throw badArgument(`${what}: the option "as" is "text" or "bytes"`);
}

/** The options that every call has. */
export function callOptionsOf(options: CallOptions | undefined): CallOptions {
  const { timeoutMillis, signal } = options ?? {};
  return { ...(timeoutMillis !== undefined && { timeoutMillis }), ...(signal !== undefined && { signal }) };
}

export function bytesOf(value: Value): Uint8Array {
  if (value instanceof Uint8Array) return value;
  if (typeof value !== "string") throw badArgument(`a value is text or a Uint8Array, not ${typeof value}`);
  if (!isWellFormed(value))
    throw badArgument("the value has half of a surrogate pair: it is no text in UTF-8");
  return encodeUtf8(value);
}

/** A transaction of these steps, without comparisons. */
export function requestOf(...success: Step[]): TransactionRequest {
  return { type: "transaction", withRevisions: true, compare: [], success, failure: [] };
}

export function transactionOf(transaction: Transaction, withRevisions = true): TransactionRequest {
  checkNames("a transaction", transaction ?? null, TRANSACTION_MEMBERS);
  const compare = listOf("compare", transaction.compare).flatMap((each) => {
    checkNames("a comparison", each ?? null, COMPARISON_MEMBERS);
    const { key, ...conditions } = each;
    return comparisonsOf(key, conditions);
  });
  return {
    type: "transaction",
    withRevisions: flagOf("revisions", withRevisions),
    compare,
    success: listOf("success", transaction.success).map(stepOf),
    failure: listOf("failure", transaction.failure).map(stepOf),
  };
}

export function rangeOf(query: RangeQuery = {}): RangeStep {
  const { reverse = false, keysOnly = false } = query;
  const flags = { reverse: flagOf("reverse", reverse), keysOnly: flagOf("keysOnly", keysOnly) };
  return checkedRangeStepOf({ ...query, ...flags }, badArgument);
}

export function deletionOf(deletion: RangeDeletion = {}): DeleteRangeStep {
  const { limit } = deletion;
  const step = deleteRangeStepOf(deletion);
  if (step === null) {
    throw badArgument('deleteRange needs a prefix, from or to. To delete all keys, pass the prefix ""');
  }
  if (limit !== undefined && !(limit >= 1)) throw badArgument("the limit of deleteRange is at least 1");
  return step;
}

/** A condition that is present but undefined is an error. Leaving it out would make the comparison hold more often. */
function comparisonsOf(key: string, conditions: Conditions): Comparison[] {
  const targets = TARGETS.filter((target) => target in conditions);
  if (targets.length === 0) throw badArgument(`a comparison needs one of ${TARGETS.join(", ")}`);
  return targets.flatMap((target) =>
    operandsOf(target, conditions[target]).map(([operator, given]): Comparison => {
      if (target === "value") return { key, operator, target, operand: bytesOf(given as Value) };
      if (target === "digest") return { key, operator, target, operand: digestOf(given) };
      const operand = target === "exists" ? Number(flagOf(target, given)) : (given as number);
      return { key, operator, target, operand };
    }),
  );
}

function operandsOf(target: string, condition: unknown): [Operator, unknown][] {
  if (typeof condition !== "object" || condition === null || condition instanceof Uint8Array)
    return [["=", condition]];
  checkNames(`the condition on ${target}`, condition, OPERATOR_NAMES);
  const operators = OPERATORS.filter((operator) => operator in condition);
  if (operators.length === 0)
    throw badArgument(`the condition on ${target} needs one of ${OPERATORS.join(" ")}`);
  return operators.map((operator) => [operator, (condition as Record<Operator, unknown>)[operator]]);
}

function digestOf(hex: unknown): Uint8Array {
  if (typeof hex !== "string" || !/^[0-9a-f]{64}$/i.test(hex)) {
    throw badArgument("a digest is the SHA-256 of a value, as 64 hexadecimal digits");
  }
  return fromHex(hex);
}

function stepOf(step: TransactionStep): Step {
  const type = typeof step === "object" && step !== null ? STEPS.find((name) => name in step) : undefined;
  if (type === undefined) throw badArgument(`a step of a transaction has one of ${STEPS.join(", ")}`);
  checkNames(
    `a step with ${type}`,
    step,
    type === "put" ? { put: true, value: true, lease: true } : { [type]: true },
  );
  if ("get" in step) return { type: "get", key: step.get };
  if ("delete" in step) return { type: "delete", key: step.delete };
  if ("put" in step)
    return { type: "put", key: step.put, value: bytesOf(step.value), lease: step.lease ?? 0 };
  if ("range" in step) {
    checkNames("range", step.range, QUERY_NAMES);
    return rangeOf(step.range);
  }
  checkNames("deleteRange", step.deleteRange, DELETION_NAMES);
  return deletionOf(step.deleteRange);
}

function listOf<T>(name: string, list: readonly T[] = []): readonly T[] {
  if (Array.isArray(list)) return list;
  throw badArgument(`"${name}" of a transaction is a list`);
}

function flagOf(name: string, flag: unknown): boolean {
  if (typeof flag === "boolean") return flag;
  throw badArgument(`${name} is true or false, not ${typeof flag}`);
}
