import { STORE_LIMITS } from "@destiny/core/service/key-value/limits";
import { deleteRangeStepOf, type GivenRange, rangeStepOf } from "@destiny/core/service/key-value/range-steps";
import {
  type Comparison,
  type DeleteRangeStep,
  OPERATORS,
  type Step,
  type TransactionRequest,
} from "@destiny/core/service/key-value/requests";
import { isWellFormed } from "@destiny/core/wire/utf8";
import { z } from "zod";
import { HttpError } from "../http-error.ts";

const TARGETS = [
  "value",
  "valueBase64",
  "digest",
  "exists",
  "version",
  "createRevision",
  "modRevision",
  "lease",
] as const;

const text = z.string().refine(isWellFormed, "Half of a surrogate pair is no text");
const count = z.int().min(0);
const condition = <T extends z.ZodType>(operand: T) =>
  z.union([operand, z.partialRecord(z.enum(OPERATORS), operand)]).optional();

const COMPARISON = z.strictObject({
  key: text,
  value: condition(text),
  valueBase64: condition(z.base64()),
  digest: condition(z.string().regex(/^[0-9a-fA-F]{64}$/)),
  exists: z.boolean().optional(),
  version: condition(count),
  createRevision: condition(count),
  modRevision: condition(count),
  lease: condition(count),
});
const DELETION = z.strictObject({ prefix: text, from: text, to: text, limit: z.int().min(1) }).partial();
const RANGE = DELETION.extend({ after: text, reverse: z.boolean(), keysOnly: z.boolean() }).partial();
const STEP = z
  .strictObject({
    ...{ get: text, range: RANGE, delete: text, deleteRange: DELETION },
    ...{ put: text, value: text, valueBase64: z.base64(), lease: count },
  })
  .partial()
  .describe(
    "One of get, range, put, delete and deleteRange. A put has value or valueBase64, and may have a lease.",
  );
const STEPS = z.array(STEP).max(STORE_LIMITS.stepsMax);
const TRANSACTION = z
  .strictObject({ compare: z.array(COMPARISON).max(STORE_LIMITS.stepsMax), success: STEPS, failure: STEPS })
  .partial();

/** The JSON Schema of the body of `POST /txn`. */
export function transactionJsonSchema(): object {
  const { $schema: _, ...schema } = z.toJSONSchema(TRANSACTION);
  return schema;
}

/**
 * Reads a transaction in the form that the library takes, with `valueBase64` for bytes. Throws an
 * {@link HttpError}.
 */
export function transactionOf(body: unknown): Pick<TransactionRequest, "compare" | "success" | "failure"> {
  const { data, error } = TRANSACTION.safeParse(body);
  if (data === undefined) {
    const [issue] = error.issues;
    throw invalid(`${issue?.path.join(".") || "The transaction"}: ${issue?.message.slice(0, 256)}.`);
  }
  const { compare = [], success = [], failure = [] } = data;
  return {
    compare: compare.flatMap(comparisonsOf),
    success: success.map(stepOf),
    failure: failure.map(stepOf),
  };
}

/** The step that deletes a range. Throws an {@link HttpError} if the range has no bound. */
export function deletionStepOf(range: GivenRange): DeleteRangeStep {
  const step = deleteRangeStepOf(range);
  if (step === null) {
    throw invalid("Deleting a range needs prefix, from or to. To delete all keys, give an empty prefix.");
  }
  if (range.limit === 0) throw invalid("The limit is at least 1.");
  return step;
}

function comparisonsOf(given: z.infer<typeof COMPARISON>): Comparison[] {
  const targets = TARGETS.filter((target) => given[target] !== undefined);
  if (targets.length === 0) throw invalid(`A comparison needs one of ${TARGETS.join(", ")}.`);
  return targets.flatMap((target) => {
    const each = given[target];
    const operands = typeof each === "object" ? Object.entries(each) : [["=", each] as const];
    if (operands.length === 0)
      throw invalid(`The condition on ${target} needs one of ${OPERATORS.join(" ")}.`);
    return operands.map(
      ([operator, operand]) => ({ key: given.key, operator, ...operandOf(target, operand) }) as Comparison,
    );
  });
}

function operandOf(
  target: (typeof TARGETS)[number],
  operand: unknown,
): Pick<Comparison, "target" | "operand"> {
  if (typeof operand !== "string")
    return { target: target as Comparison["target"], operand: Number(operand) };
  if (target === "digest") return { target, operand: Buffer.from(operand, "hex") };
  return { target: "value", operand: Buffer.from(operand, target === "value" ? "utf8" : "base64") };
}

function stepOf(step: z.infer<typeof STEP>): Step {
  if (step.put !== undefined) return putOf(step.put, step);
  if (Object.keys(step).length !== 1) throw invalidStep();
  if (step.get !== undefined) return { type: "get", key: step.get };
  if (step.delete !== undefined) return { type: "delete", key: step.delete };
  if (step.range !== undefined) return rangeStepOf(step.range);
  if (step.deleteRange !== undefined) return deletionStepOf(step.deleteRange);
  throw invalidStep();
}

function putOf(key: string, { put: _, lease = 0, ...rest }: z.infer<typeof STEP>): Step {
  const given = rest.value ?? rest.valueBase64;
  if (given === undefined || Object.keys(rest).length !== 1) throw invalidStep();
  return { type: "put", key, value: Buffer.from(given, rest.value === undefined ? "base64" : "utf8"), lease };
}

function invalidStep(): HttpError {
  return invalid(`A step is invalid. ${STEP.description}`);
}

function invalid(message: string): HttpError {
  return new HttpError(400, "bad-argument", message);
}
