import { present } from "@destiny/core/kernel/invariant";
import {
  encodeRequest,
  hasShortResult,
  onlyReads,
  SHORT_RESULT_BYTES,
  type Step,
  type StoreRequest,
  type TransactionRequest,
} from "@destiny/core/key-value/requests";
import {
  decodeResult,
  type StepResult,
  type StoreResult,
  type TransactionResult,
} from "@destiny/core/key-value/results";
import { OperationKind } from "@destiny/core/service/interface/operation";
import type { RouteContext } from "../backend/backend.ts";
import { execute, sharingDeadline } from "../backend/execute.ts";

/** A result of the store, and the headers of its response. */
export interface StoreAnswer<Result> {
  readonly result: Result;
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Submits a request to the key-value store, and returns its result. If the store answers that it is still
 * building its index, the request is repeated as a command, because each such command extends the index.
 */
export async function askStore<Type extends StoreResult["type"]>(
  request: StoreRequest,
  type: Type,
  context: RouteContext,
): Promise<StoreAnswer<StoreResult & { readonly type: Type }>> {
  const body = encodeRequest(request);
  const remaining = sharingDeadline(hasShortResult(request) ? withShortResult(context) : context);
  for (let isQuery = onlyReads(request); ; isQuery = false) {
    const executed = await execute(isQuery ? OperationKind.Query : OperationKind.Command, body, remaining());
    const result = decodeResult(executed.result);
    if (result.type !== "indexing")
      return { result: ofType<StoreResult, Type>(result, type), headers: executed.headers };
  }
}

/** The context for an operation whose result has no keys and values. */
export function withShortResult(context: RouteContext): RouteContext {
  // V8 is slow at adding a new property after a spread.
  return { resultBytesMax: SHORT_RESULT_BYTES, ...context };
}

/** Submits a transaction. Parts that are not given are empty, and `withRevisions` is true unless given. */
export function transact(
  parts: Partial<TransactionRequest>,
  context: RouteContext,
): Promise<StoreAnswer<TransactionResult>> {
  const empty = { type: "transaction", withRevisions: true, compare: [], success: [], failure: [] } as const;
  return askStore({ ...empty, ...parts }, "transaction", context);
}

/** Submits a transaction with this one step, and returns the step's result with the store's revision. */
export async function runStep<One extends Step>(
  step: One,
  context: RouteContext,
): Promise<StoreAnswer<StepResult & { readonly type: One["type"] }> & { readonly revision: number }> {
  const { result, headers } = await transact({ success: [step] }, context);
  return { result: ofType(result.results[0], step.type as One["type"]), revision: result.revision, headers };
}

/**
 * Narrows a result to the expected type. Another type would be a bug, because replicas have certified the
 * result for a request of that type, so it throws.
 */
export function ofType<Result extends { readonly type: string }, Type extends Result["type"]>(
  result: Result | undefined,
  type: Type,
): Result & { readonly type: Type } {
  return present(result?.type === type ? result : undefined, `a result of the type ${type}`) as never;
}
