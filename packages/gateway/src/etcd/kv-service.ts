import { present } from "@destiny/core/kernel/invariant";
import type { BranchResult, KeysResult } from "@destiny/core/key-value/etcd/results";
import { AddressQuotas } from "../http/address-quotas.ts";
import type { Call, Send } from "./call.ts";
import { etcdError } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { requestAbout } from "./lease-service.ts";
import { GRPC_LIMITS } from "./limits.ts";
import {
  type DeleteRequest,
  type Int64,
  keyValueOf,
  numberOf,
  type PutRequest,
  type RangeRequest,
  type TxnRequest,
} from "./messages.ts";
import { PutBatcher } from "./put-batcher.ts";
import { firstPageOf, OvertakenError } from "./range-pages.ts";
import { RangeResponses } from "./range-response.ts";
import { putOf, rangeOf, stepOf, streamedRangeOf, transactionOf } from "./store-steps.ts";

/** How often a call begins, if compactions take the revision at which it reads its pages. */
const ATTEMPTS_MAX = 4;

/**
 * The methods of etcd's service `KV`. Every read is linearizable, also if the client would take a
 * serializable one.
 */
export class KvService {
  readonly #store: EtcdStore;
  readonly #puts: PutBatcher;
  readonly #memory = {
    keptBytes: new AddressQuotas(GRPC_LIMITS.keptBytesMax),
    pagesAhead: new AddressQuotas(GRPC_LIMITS.pagesAheadMax),
    pace: { pageMillis: Number.POSITIVE_INFINITY },
  };

  constructor(store: EtcdStore) {
    this.#store = store;
    this.#puts = new PutBatcher(store);
  }

  async range(range: RangeRequest, call: Call): Promise<object> {
    return await this.#withRanges(call, async (responses) => {
      const result = await this.#store.runAlone(firstPageOf(rangeOf(range)));
      return { ...(await responses.complete(range, result)), header: this.#store.header(result.revision) };
    });
  }

  /** The client may have a part of the range, so a stream whose revision is lost cannot begin again. */
  async rangeStream(range: RangeRequest, call: Call, send: Send): Promise<void> {
    const first = await this.#store.runAlone(firstPageOf(streamedRangeOf(range)));
    const responses = new RangeResponses(this.#store, call, this.#memory);
    try {
      await responses.stream(range, first, (rangeResponse) => send({ rangeResponse }));
    } catch (error) {
      throw error instanceof OvertakenError ? etcdError("compacted") : error;
    }
  }

  async put(put: PutRequest): Promise<object> {
    // etcd reports a missing lease before a missing key, and the store does the opposite.
    if (put.ignoreValue && numberOf(put.lease) !== 0) {
      await this.#store.ask(requestAbout(put.lease, "timeToLive"), "lease");
    }
    const step = putOf(put);
    const { key, value, lease, withPrevious } = step;
    if (value !== null && typeof lease === "number" && !withPrevious)
      return { header: this.#store.header(await this.#puts.put({ key, value, lease })) };
    const result = await this.#store.runAlone(step);
    return putResponseOf(result, this.#store.header(result.revision));
  }

  async deleteRange(request: DeleteRequest, call: Call): Promise<object> {
    const result = await this.#store.runAlone(stepOf({ delete: request }));
    const responses = new RangeResponses(this.#store, call, this.#memory);
    const response = await deleteResponseOf(request, result, responses);
    return responses.finish({ ...response, header: this.#store.header(result.revision) });
  }

  async txn(request: TxnRequest, call: Call): Promise<object> {
    return await this.#withRanges(call, async (responses) => {
      const { revision, answer } = await this.#store.ask(transactionOf(request), "transaction");
      return {
        ...(await branchResponseOf(request, answer, responses)),
        header: this.#store.header(revision),
      };
    });
  }

  async compact(request: { readonly revision: Int64 }): Promise<object> {
    const revision = Math.max(0, numberOf(request.revision));
    return {
      header: this.#store.header((await this.#store.ask({ type: "compact", revision }, "done")).revision),
    };
  }

  /** Only a call that cannot write can be overtaken, so no write is repeated. */
  async #withRanges(call: Call, run: (responses: RangeResponses) => Promise<object>): Promise<object> {
    for (let attempt = 1; ; attempt += 1) {
      const responses = new RangeResponses(this.#store, call, this.#memory);
      try {
        return responses.finish(await run(responses));
      } catch (error) {
        if (!(error instanceof OvertakenError) || attempt === ATTEMPTS_MAX) throw error;
      }
    }
  }
}

function putResponseOf({ entries }: KeysResult, header: object): object {
  return { header, prevKv: entries.map(keyValueOf)[0] };
}

async function deleteResponseOf(
  request: DeleteRequest,
  { type, revision, count, entries }: KeysResult,
  ranges: RangeResponses,
): Promise<object> {
  const prevKvs = type === "delete" ? entries.map(keyValueOf) : await ranges.previous(request, revision);
  return { header: { revision }, deleted: count, prevKvs };
}

/** As in etcd, the header of a step has only the revision, and that of a nested transaction is empty. */
async function branchResponseOf(
  request: TxnRequest,
  { succeeded, results }: BranchResult,
  ranges: RangeResponses,
): Promise<object> {
  const responses: object[] = [];
  for (const [index, { range, put, txn, delete: deleted }] of (succeeded
    ? request.success
    : request.failure
  ).entries()) {
    const result = present(results[index], "a result for each step");
    if (result.type === "transaction") {
      responses.push({
        txn: await branchResponseOf(present(txn ?? undefined, "a nested transaction"), result, ranges),
      });
    } else if (range && result.type === "range")
      responses.push({ range: await ranges.complete(range, result) });
    else if (put) responses.push({ put: putResponseOf(result, { revision: result.revision }) });
    else responses.push({ delete: await deleteResponseOf(deleted as DeleteRequest, result, ranges) });
  }
  return { header: {}, succeeded, responses };
}
