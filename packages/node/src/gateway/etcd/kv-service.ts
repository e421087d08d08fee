import { present } from "@destiny/core/kernel/invariant";
import type { BranchResult, KeysResult } from "@destiny/core/service/key-value/etcd/results";
import type { EtcdStore } from "./etcd-store.ts";
import type { GrpcCall } from "./grpc-call.ts";
import {
  type DeleteRequest,
  type Int64,
  keyValueOf,
  leaseIdOf,
  numberOf,
  type PutRequest,
  type RangeRequest,
  type TxnRequest,
} from "./messages.ts";
import { PutBatcher } from "./put-batcher.ts";
import { RangeResponses } from "./range-response.ts";
import { openEmptyEnds, putOf, stepOf, transactionOf } from "./store-steps.ts";

/** The methods of etcd's service `KV`. Every read is linearizable, also if the client would take a serializable one. */
export class KvService {
  readonly #store: EtcdStore;
  readonly #puts: PutBatcher;

  constructor(store: EtcdStore) {
    this.#store = store;
    this.#puts = new PutBatcher(store);
  }

  async range(range: RangeRequest, call: GrpcCall): Promise<object> {
    openEmptyEnds([range]);
    const result = await this.#store.runAlone(stepOf({ range }));
    const response = await new RangeResponses(this.#store, call).complete(range, result);
    return { ...response, header: this.#store.header(result.revision) };
  }

  async put(put: PutRequest): Promise<object> {
    // Outside a transaction, etcd reports a missing lease before a missing key.
    if (put.ignoreValue && numberOf(put.lease) !== 0) {
      await this.#store.ask(
        { type: "lease", request: { type: "timeToLive", lease: leaseIdOf(put.lease) } },
        "lease",
      );
    }
    const step = putOf(put);
    const { key, value, lease, withPrevious } = step;
    if (value !== null && lease !== null && !withPrevious)
      return { header: this.#store.header(await this.#puts.put({ key, value, lease })) };
    const result = await this.#store.runAlone(step);
    return writeResponseOf(result, this.#store.header(result.revision));
  }

  async deleteRange(request: DeleteRequest): Promise<object> {
    const result = await this.#store.runAlone(stepOf({ delete: request }));
    return writeResponseOf(result, this.#store.header(result.revision));
  }

  async txn(request: TxnRequest, call: GrpcCall): Promise<object> {
    const ranges = [...request.success, ...request.failure].map(({ range }) => range ?? null);
    if (ranges.every((range) => range !== null)) openEmptyEnds([...request.compare, ...ranges]);
    const { revision, answer } = await this.#store.ask(transactionOf(request), "transaction");
    const response = await branchResponseOf(request, answer, new RangeResponses(this.#store, call));
    return { ...response, header: this.#store.header(revision) };
  }

  async compact(request: { readonly revision: Int64 }): Promise<object> {
    const revision = Math.max(0, numberOf(request.revision));
    return {
      header: this.#store.header((await this.#store.ask({ type: "compact", revision }, "done")).revision),
    };
  }
}

function writeResponseOf({ type, count, entries }: KeysResult, header: object): object {
  const previous = entries.map(keyValueOf);
  return type === "put" ? { header, prevKv: previous[0] } : { header, deleted: count, prevKvs: previous };
}

/** As in etcd, the header of a step has only the revision, and that of a nested transaction is empty. */
async function branchResponseOf(
  request: TxnRequest,
  { succeeded, results }: BranchResult,
  ranges: RangeResponses,
): Promise<object> {
  const responses: object[] = [];
  for (const [index, { range, txn }] of (succeeded ? request.success : request.failure).entries()) {
    const result = present(results[index], "a result for each step");
    if (result.type === "transaction") {
      responses.push({
        txn: await branchResponseOf(present(txn ?? undefined, "a nested transaction"), result, ranges),
      });
    } else if (range && result.type === "range")
      responses.push({ range: await ranges.complete(range, result) });
    else responses.push({ [result.type]: writeResponseOf(result, { revision: result.revision }) });
  }
  return { header: {}, succeeded, responses };
}
