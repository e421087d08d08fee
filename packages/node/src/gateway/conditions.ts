import type { IncomingMessage } from "node:http";
import { HttpError } from "./http-error.ts";

/**
 * Throws an {@link HttpError} if a request has a condition, or writes a part of a value. The store has neither entity tags nor dates,
 * and a request that is executed without its condition could overwrite what its sender wanted to keep.
 */
export function refuseConditions({ method, headers }: IncomingMessage): void {
  const reads = method === "GET" || method === "HEAD";
  for (const [name, value] of Object.entries(headers)) {
    if (reads ? isConditionOfRead(name, value) : isConditionOfWrite(name)) {
      throw new HttpError(
        400,
        "unsupported-condition",
        `The gateway does not support the header ${name}, and has executed nothing. For a conditional write, define a service with such a command.`,
      );
    }
  }
}

function isCondition(name: string): boolean {
  return name === "if" || name.startsWith("if-");
}

function isConditionOfWrite(name: string): boolean {
  return isCondition(name) || name === "content-range" || name === "range";
}

/**
 * Whether a header of a read is an unsupported condition. Cache validation headers are allowed: no cached
 * copy is ever known to be current, so a full response satisfies them.
 */
function isConditionOfRead(name: string, value: unknown): boolean {
  if (name === "if-none-match") return value === "*";
  return isCondition(name) && name !== "if-modified-since" && name !== "if-range";
}
