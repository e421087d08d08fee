// The collections of level 9 check their entries as `CheckedData`, which compiled code does not take.
import type { CheckedContainer, CheckedData } from "../../checked-data.ts";
import { countSize, countsSizes } from "../../function-guard.ts";
import type { StandardSchema } from "../../standard-schema.ts";
import { SIZE_STEPS } from "../../work.ts";
import { constraintOf } from "../compiled-check.ts";
import { type Constraint, hasFormat, hasLength, isWithin, type Member } from "../constraint.ts";

/** Whether the schema is known to accept the data as it is. */
export function fitsDirectly(schema: StandardSchema, data: CheckedData): boolean {
  const constraint = countsSizes() ? constraintOf(schema) : null;
  return constraint !== null && satisfies(constraint, data);
}

/** If true, the schema would give an equal value. If false, only the schema can decide. */
export function satisfies(constraint: Constraint, data: CheckedData): boolean {
  switch (constraint.kind) {
    case "number":
      return typeof data === "number" && isWithin(constraint.bounds, data);
    case "text":
      return typeof data === "string" && hasLength(constraint.bounds, data);
    case "listed":
      return constraint.values.has(data);
    case "format":
      return typeof data === "string" && hasFormat(constraint.schema, data);
    case "nullable":
      return data === null || satisfies(constraint.inner, data);
    case "union":
      countSize(SIZE_STEPS.member * constraint.parts.length);
      return constraint.parts.some((part) => satisfies(part, data));
    case "any":
      return true;
    default:
      return typeof data === "object" && data !== null && hasParts(constraint, data);
  }
}

function hasParts(constraint: Constraint, { keys, members }: CheckedContainer): boolean {
  if (constraint.kind === "object") return keys !== null && hasMembers(constraint.sorted, keys, members);
  if (constraint.kind === "list")
    return (
      keys === null && isWithin(constraint.bounds, members.length) && allSatisfy(constraint.item, members)
    );
  // Zod tells a record from an instance by the member `constructor`.
  if (constraint.kind === "record")
    return (
      keys?.includes("constructor") === false &&
      allSatisfy(constraint.key, keys) &&
      allSatisfy(constraint.item, members)
    );
  if (constraint.kind !== "tuple" || keys !== null || members.length !== constraint.parts.length)
    return false;
  countSize(SIZE_STEPS.member * members.length);
  return constraint.parts.every((part, at) => satisfies(part, members[at] as CheckedData));
}

function allSatisfy(constraint: Constraint, items: readonly CheckedData[]): boolean {
  countSize(SIZE_STEPS.item * items.length);
  for (const item of items) if (!satisfies(constraint, item)) return false;
  return true;
}

function hasMembers(
  sorted: readonly Member[],
  keys: readonly string[],
  members: readonly CheckedData[],
): boolean {
  countSize(SIZE_STEPS.member * sorted.length);
  let at = 0;
  for (const { key, constraint, isOptional } of sorted) {
    const isPresent = at < keys.length && keys[at] === key;
    if (isPresent ? !satisfies(constraint, members[at++] as CheckedData) : !isOptional) return false;
  }
  return at === keys.length;
}
