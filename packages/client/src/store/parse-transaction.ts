// Reads transactions and ranges as users of the library and of the gateway write them. Every function throws
// `MalformedOperation`. Keys and numbers are checked later, by `encodeRequest`.

import { checkOptionNames } from "@destiny/core/kernel/options";
import {
  type Comparison,
  type DeleteRangeStep,
  OPERATORS,
  type Operator,
  type RangeStep,
  STEPS,
  type Step,
  TARGETS,
  type TransactionRequest,
} from "@destiny/core/key-value/requests";
import { MalformedOperation } from "@destiny/core/service/interface/service";
import { fromHex } from "@destiny/core/wire/hex";
import { encodeUtf8, isWellFormed } from "@destiny/core/wire/utf8";

/** The number of keys in a page of a range, unless the caller gives a limit. */
const PAGE_KEYS = 100;

/** A range of keys as a caller of the library or of the gateway gives it. Every field may be left out. */
interface GivenRange {
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | null | undefined;
  readonly after?: string | null | undefined;
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
}

/** The members of a range to delete. */
export const DELETION_NAMES = { prefix: true, from: true, to: true, limit: true } as const;
/** The further members of a range to read. */
export const PAGE_NAMES = { after: true, reverse: true, keysOnly: true } as const;
const COMPARISON_NAMES = Object.fromEntries(["key", ...TARGETS].map((name) => [name, true] as const));
const OPERATOR_NAMES = Object.fromEntries(OPERATORS.map((name) => [name, true] as const));

/** The request for a transaction. */
export function transactionOf(transaction: unknown, withRevisions = true): TransactionRequest {
  const given = membersOf("a transaction", transaction ?? null, {
    compare: true,
    success: true,
    failure: true,
  });
  return {
    type: "transaction",
    compare: listOf("compare", given.compare).flatMap(comparisonsOf),
    withRevisions: flagOf("revisions", withRevisions),
    success: listOf("success", given.success).map(stepOf),
    failure: listOf("failure", given.failure).map(stepOf),
  };
}

/** The step that reads one page of a range. Throws if `after` lacks the prefix of the range. */
export function rangeOf(range: GivenRange = {}): RangeStep {
  const { prefix = "", from = "", to = null, after = null } = range;
  const { limit = PAGE_KEYS, reverse = false, keysOnly = false } = range;
  const flags = { reverse: flagOf("reverse", reverse), keysOnly: flagOf("keysOnly", keysOnly) };
  const step: RangeStep = { type: "range", prefix, from, to, after, limit, ...flags };
  if (after === "" && flags.reverse)
    throw badArgument('with "reverse", no key follows an empty "after": leave it out for the first page');
  // `from` and `to` may have passed the cursor, as the present time does between two pages.
  if (!after || typeof after !== "string" || typeof prefix !== "string" || after.startsWith(prefix))
    return step;
  throw badArgument('"after" lies outside the range: pass the "next" of a page of the same range');
}

/**
 * The step that deletes a range. The range needs a bound, so that a forgotten argument does not delete all
 * keys.
 */
export function deletionOf(range: GivenRange = {}): DeleteRangeStep {
  if (range.prefix === undefined && range.from === undefined && range.to === undefined)
    throw badArgument('deleteRange needs a prefix, from or to. To delete all keys, pass the prefix ""');
  const { prefix = "", from = "", to = null, limit } = range;
  if (limit !== undefined && !(limit >= 1)) throw badArgument("the limit of deleteRange is at least 1");
  return { type: "deleteRange", prefix, from, to, limit: limit ?? 0 };
}

/** The bytes of a value. */
export function bytesOf(value: unknown): Uint8Array {
  if (value instanceof Uint8Array) return value;
  if (typeof value !== "string") throw badArgument(`a value is text or a Uint8Array, not ${typeof value}`);
  if (!isWellFormed(value))
    throw badArgument("the value has half of a surrogate pair: it is no text in UTF-8");
  return encodeUtf8(value);
}

/**
 * A condition that is present but undefined is an error. Leaving it out would make the comparison hold more
 * often.
 */
function comparisonsOf(comparison: unknown): Comparison[] {
  const { key: name, ...conditions } = membersOf("a comparison", comparison ?? null, COMPARISON_NAMES);
  const key = name as string;
  const targets = TARGETS.filter((target) => target in conditions);
  if (targets.length === 0) throw badArgument(`a comparison needs one of ${TARGETS.join(", ")}`);
  return targets.flatMap((target) =>
    operandsOf(target, conditions[target]).map(([operator, given]): Comparison => {
      if (target === "value") return { key, operator, target, operand: bytesOf(given) };
      if (target === "digest") return { key, operator, target, operand: digestOf(given) };
      const operand = target === "exists" ? Number(flagOf(target, given)) : (given as number);
      return { key, operator, target, operand };
    }),
  );
}

function operandsOf(target: string, condition: unknown): [Operator, unknown][] {
  if (typeof condition !== "object" || condition === null || condition instanceof Uint8Array)
    return [["=", condition]];
  const operands = membersOf(`the condition on ${target}`, condition, OPERATOR_NAMES);
  const operators = OPERATORS.filter((operator) => operator in condition);
  if (operators.length === 0)
    throw badArgument(`the condition on ${target} needs one of ${OPERATORS.join(" ")}`);
  return operators.map((operator) => [operator, operands[operator]]);
}

function digestOf(hex: unknown): Uint8Array {
  if (typeof hex !== "string" || !/^[0-9a-f]{64}$/i.test(hex)) {
    throw badArgument("a digest is the SHA-256 of a value, as 64 hexadecimal digits");
  }
  return fromHex(hex);
}

function stepOf(step: unknown): Step {
  const type = typeof step === "object" && step !== null ? STEPS.find((name) => name in step) : undefined;
  if (type === undefined) throw badArgument(`a step of a transaction has one of ${STEPS.join(", ")}`);
  if (type === "put") {
    const { put, value, lease } = membersOf("a step with put", step, { put: true, value: true, lease: true });
    return { type, key: put as string, value: bytesOf(value), lease: (lease ?? 0) as number };
  }
  const given = membersOf<string>(`a step with ${type}`, step, { [type]: true })[type];
  if (type === "get" || type === "delete") return { type, key: given as string };
  if (type === "deleteRange") return deletionOf(membersOf(type, given, DELETION_NAMES) as GivenRange);
  return rangeOf(membersOf(type, given, { ...DELETION_NAMES, ...PAGE_NAMES }) as GivenRange);
}

function listOf(name: string, list: unknown = []): readonly unknown[] {
  if (Array.isArray(list)) return list;
  throw badArgument(`"${name}" of a transaction is a list`);
}

function flagOf(name: string, flag: unknown): boolean {
  if (typeof flag === "boolean") return flag;
  throw badArgument(`${name} is true or false, not ${typeof flag}`);
}

/**
 * Refuses other members than these: a condition that is ignored would let a write happen that its caller did
 * not want.
 */
function membersOf<Name extends string>(what: string, given: unknown, names: Record<Name, true>) {
  checkOptionNames(given, names, (message) => badArgument(`${what}: ${message}`));
  return given as Record<Name, unknown>;
}

function badArgument(message: string): MalformedOperation {
  return new MalformedOperation(`${message}. Nothing was sent`);
}
