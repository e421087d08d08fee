import { STORE_LIMITS } from "@destiny/core/service/key-value/limits";
import {
  checkedRangeStepOf,
  deleteRangeStepOf,
  type GivenRange,
} from "@destiny/core/service/key-value/range-steps";
import {
  type Comparison,
  type DeleteRangeStep,
  OPERATORS,
  type RangeStep,
  type Step,
  type TransactionRequest,
} from "@destiny/core/service/key-value/requests";
import { fromHex } from "@destiny/core/wire/hex";
import { isWellFormed } from "@destiny/core/wire/utf8";
import { z } from "zod";
import { HttpError } from "../http/http-error.ts";

const COMPARISON_TARGETS = [
  "value",
  "valueBase64",
  "digest",
  "exists",
  "version",
  "createRevision",
  "modRevision",
  "lease",
] as const;

const textShape = z.string().refine(isWellFormed, "Half of a surrogate pair is no text");
const countShape = z.int().min(0);
const conditionShape = <T extends z.ZodType>(operand: T) =>
  z.union([operand, z.partialRecord(z.enum(OPERATORS), operand)]).optional();

const comparisonShape = z.strictObject({
  key: textShape,
  value: conditionShape(textShape),
  valueBase64: conditionShape(z.base64()),
  digest: conditionShape(z.string().regex(/^[0-9a-fA-F]{64}$/)),
  exists: z.boolean().optional(),
  version: conditionShape(countShape),
  createRevision: conditionShape(countShape),
  modRevision: conditionShape(countShape),
  lease: conditionShape(countShape),
});
const deletionShape = z
  .strictObject({ prefix: textShape, from: textShape, to: textShape, limit: z.int().min(1) })
  .partial();
const rangeShape = deletionShape
  .extend({ after: textShape, reverse: z.boolean(), keysOnly: z.boolean() })
  .partial();
const stepShape = z
  .strictObject({
    ...{ get: textShape, range: rangeShape, delete: textShape, deleteRange: deletionShape },
    ...{ put: textShape, value: textShape, valueBase64: z.base64(), lease: countShape },
  })
  .partial()
  .describe(
    "One of get, range, put, delete and deleteRange. A put has value or valueBase64, and may have a lease.",
  );
const stepsShape = z.array(stepShape).max(STORE_LIMITS.stepsMax);
const transactionShape = z
  .strictObject({
    compare: z.array(comparisonShape).max(STORE_LIMITS.stepsMax),
    success: stepsShape,
    failure: stepsShape,
  })
  .partial();

/** The JSON Schema of the body of `POST /txn`. */
export function transactionJsonSchema(): object {
  const { $schema: _, ...schema } = z.toJSONSchema(transactionShape);
  return schema;
}

/**
 * Reads a transaction in the form that the library takes, with `valueBase64` for bytes. Throws an
 * {@link HttpError}.
 */
export function transactionOf(body: unknown): Pick<TransactionRequest, "compare" | "success" | "failure"> {
  const { data, error } = transactionShape.safeParse(body);
  if (data === undefined) {
    const [issue] = error.issues;
    throw invalidTransactionError(
      `${issue?.path.join(".") || "The transaction"}: ${issue?.message.slice(0, 256)}.`,
    );
  }
  const { compare = [], success = [], failure = [] } = data;
  return {
    compare: compare.flatMap(comparisonsOf),
    success: success.map(stepOf),
    failure: failure.map(stepOf),
  };
}

/** The step that reads a page of a range. Throws an {@link HttpError} if `after` is of another range. */
export function pageStepOf(range: GivenRange): RangeStep {
  return checkedRangeStepOf(range, (message) => invalidTransactionError(`${message}.`));
}

/** The step that deletes a range. Throws an {@link HttpError} if the range has no bound. */
export function deletionStepOf(range: GivenRange): DeleteRangeStep {
  const step = deleteRangeStepOf(range);
  if (step === null) {
    throw invalidTransactionError(
      "Deleting a range needs prefix, from or to. To delete all keys, give an empty prefix.",
    );
  }
  if (range.limit === 0) throw invalidTransactionError("The limit is at least 1.");
  return step;
}

function comparisonsOf(given: z.infer<typeof comparisonShape>): Comparison[] {
  const targets = COMPARISON_TARGETS.filter((target) => given[target] !== undefined);
  if (targets.length === 0)
    throw invalidTransactionError(`A comparison needs one of ${COMPARISON_TARGETS.join(", ")}.`);
  return targets.flatMap((target) => {
    const each = given[target];
    const operands = typeof each === "object" ? Object.entries(each) : [["=", each] as const];
    if (operands.length === 0)
      throw invalidTransactionError(`The condition on ${target} needs one of ${OPERATORS.join(" ")}.`);
    return operands.map(
      ([operator, operand]) => ({ key: given.key, operator, ...operandOf(target, operand) }) as Comparison,
    );
  });
}

function operandOf(
  target: (typeof COMPARISON_TARGETS)[number],
  operand: unknown,
): Pick<Comparison, "target" | "operand"> {
  if (typeof operand !== "string")
    return { target: target as Comparison["target"], operand: Number(operand) };
  if (target === "digest") return { target, operand: fromHex(operand) };
  return { target: "value", operand: Buffer.from(operand, target === "value" ? "utf8" : "base64") };
}

function stepOf(step: z.infer<typeof stepShape>): Step {
  if (step.put !== undefined) return putStepOf(step.put, step);
  if (Object.keys(step).length !== 1) throw invalidStepError();
  if (step.get !== undefined) return { type: "get", key: step.get };
  if (step.delete !== undefined) return { type: "delete", key: step.delete };
  if (step.range !== undefined) return pageStepOf(step.range);
  if (step.deleteRange !== undefined) return deletionStepOf(step.deleteRange);
  throw invalidStepError();
}

function putStepOf(key: string, { put: _, lease = 0, ...rest }: z.infer<typeof stepShape>): Step {
  const given = rest.value ?? rest.valueBase64;
  if (given === undefined || Object.keys(rest).length !== 1) throw invalidStepError();
  return { type: "put", key, value: Buffer.from(given, rest.value === undefined ? "base64" : "utf8"), lease };
}

function invalidStepError(): HttpError {
  return invalidTransactionError(`A step is invalid. ${stepShape.description}`);
}

function invalidTransactionError(message: string): HttpError {
  return new HttpError(400, "bad-argument", message);
}
