import { checkOptionNames } from "@destiny/core/kernel/options";
import type { Step, TransactionRequest } from "@destiny/core/key-value/requests";
import { DestinyError } from "../errors.ts";
import type { CallOptions } from "../transport.ts";
import type { ReadOptions } from "./types.ts";

export function badArgument(message: string): DestinyError {
  return new DestinyError("BAD_ARGUMENT", `${message}. Nothing was sent`);
}

/**
 * Refuses an object with other members than these: a condition that is ignored would let a write happen that
 * its caller did not want.
 */
export function checkNames(what: string, given: unknown, names: Readonly<Record<string, true>>): void {
  checkOptionNames(given, names, (message) => badArgument(`${what}: ${message}`));
  const { as = "text" } = (given ?? {}) as ReadOptions;
  if (as !== "text" && as !== "bytes") throw badArgument(`${what}: the option "as" is "text" or "bytes"`);
}

/** The options that every call has. */
export function callOptionsOf(options: CallOptions | undefined): CallOptions {
  const { timeoutMillis, signal, idempotencyKey } = options ?? {};
  return {
    ...(timeoutMillis !== undefined && { timeoutMillis }),
    ...(signal !== undefined && { signal }),
    ...(idempotencyKey !== undefined && { idempotencyKey }),
  };
}

/** A transaction of these steps, without comparisons. */
export function requestOf(...success: Step[]): TransactionRequest {
  return { type: "transaction", withRevisions: true, compare: [], success, failure: [] };
}
