import type { Step, TransactionRequest } from "@destiny/core/key-value/requests";
import type { Stored, StepResult as StoredStep, StoreResult } from "@destiny/core/key-value/results";
import { quoted } from "@destiny/core/service/storage/entries";
import { DecodeError, unlessMalformed } from "@destiny/core/wire/reader";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { DestinyError } from "../errors.ts";
import type { Entry, Lease, ReadOptions, StepResult, TransactionResult } from "./types.ts";

/** The result as the type that the request has. Throws `DecodeError`. */
export function expected<Result extends { readonly type: string }, Type extends Result["type"]>(
  result: Result | undefined,
  type: Type,
): Result & { readonly type: Type } {
  if (result?.type !== type) throw new DecodeError("the result of another operation");
  return result as Result & { readonly type: Type };
}

/**
 * A value as the options ask for it. Bytes are copied, because a view would keep the whole reply in memory.
 */
export function entryOf<V>(
  key: string,
  { value, revisions }: Stored,
  options: ReadOptions | undefined,
): Entry<V> {
  const shown = options?.as === "bytes" ? value.slice() : unlessMalformed(() => decodeUtf8(value));
  if (shown !== null) return { key, value: shown as V, ...revisions };
  throw new DestinyError("NOT_TEXT", `the value of ${quoted(key)} is no text in UTF-8: pass { as: "bytes" }`);
}

export function transactionResultOf<V>(
  result: StoreResult,
  request: TransactionRequest,
  options?: ReadOptions,
): TransactionResult<V> {
  const { succeeded, revision, results } = expected(result, "transaction");
  const steps = succeeded ? request.success : request.failure;
  return {
    succeeded,
    revision,
    results: steps.map((step, index) => stepResultOf<V>(step, results[index], options)),
  };
}

export function leaseOf(result: StoreResult): Lease {
  const { lease, ttlMillis, remainingMillis } = expected(result, "lease");
  return { id: lease, ttlMillis, remainingMillis };
}

function stepResultOf<V>(
  step: Step,
  result: StoredStep | undefined,
  options: ReadOptions | undefined,
): StepResult<V> {
  if (step.type === "get") {
    const { stored } = expected(result, "get");
    return { type: "get", entry: stored === null ? undefined : entryOf<V>(step.key, stored, options) };
  }
  if (step.type !== "range") return expected(result, step.type);
  const { entries: listed, more } = expected(result, "range");
  const entries = listed.map((each) => {
    const key = decodeUtf8(each.key);
    return step.keysOnly ? { key, value: undefined as V, ...each.revisions } : entryOf<V>(key, each, options);
  });
  return { type: "range", entries, more, next: more ? entries.at(-1)?.key : undefined };
}
