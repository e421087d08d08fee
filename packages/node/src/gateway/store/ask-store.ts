import { present } from "@destiny/core/kernel/invariant";
import {
  encodeRequest,
  onlyReads,
  type Step,
  type StoreRequest,
  type TransactionRequest,
} from "@destiny/core/service/key-value/requests";
import {
  decodeResult,
  type StepResult,
  type StoreResult,
  type TransactionResult,
} from "@destiny/core/service/key-value/results";
import { OperationKind } from "@destiny/core/service/operation";
import type { RouteContext } from "../backend.ts";
import { execute, needApplications, sharingDeadline } from "../execute.ts";

/** A result of the store, and the headers of its response. */
export interface Asked<Result> {
  readonly result: Result;
  readonly headers: Readonly<Record<string, string>>;
}

/** Has a request of the store executed. While the store builds its index, the request is repeated as a command, which adds to the index. */
export async function askStore<Type extends StoreResult["type"]>(
  request: StoreRequest,
  type: Type,
  context: RouteContext,
): Promise<Asked<StoreResult & { readonly type: Type }>> {
  needApplications(context, "Ranges, revisions, transactions, watches, leases and locks");
  const body = encodeRequest(request);
  const remaining = sharingDeadline(context);
  for (let isQuery = onlyReads(request); ; isQuery = false) {
    const executed = await execute(isQuery ? OperationKind.Query : OperationKind.Command, body, remaining());
    const result = decodeResult(executed.result);
    if (result.type !== "indexing")
      return { result: ofType<StoreResult, Type>(result, type), headers: executed.headers };
  }
}

/** Has a transaction executed. Parts that are not given are empty, and the store keeps revisions. */
export function transact(
  parts: Partial<TransactionRequest>,
  context: RouteContext,
): Promise<Asked<TransactionResult>> {
  const empty = { type: "transaction", withRevisions: true, compare: [], success: [], failure: [] } as const;
  return askStore({ ...empty, ...parts }, "transaction", context);
}

/** Has one step executed, and gives its result with the store's revision. */
export async function runStep<One extends Step>(
  step: One,
  context: RouteContext,
): Promise<Asked<StepResult & { readonly type: One["type"] }> & { readonly revision: number }> {
  const { result, headers } = await transact({ success: [step] }, context);
  return { result: ofType(result.results[0], step.type as One["type"]), revision: result.revision, headers };
}

/** A verified result has the type that its request asks for. */
export function ofType<Result extends { readonly type: string }, Type extends Result["type"]>(
  result: Result | undefined,
  type: Type,
): Result & { readonly type: Type } {
  return present(result?.type === type ? result : undefined, `a result of the type ${type}`) as never;
}
