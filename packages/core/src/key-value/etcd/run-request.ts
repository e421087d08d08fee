import { MalformedOperation } from "../../service/interface/service.ts";
import type { Entries } from "../../state-tree/state-tree.ts";
import { LIMITS } from "../../wire/limits.ts";
import type { Rights } from "../access.ts";
import { ALL_KEYS } from "../bytes.ts";
import { checkTransaction } from "../evaluator.ts";
import type { RevisionLog } from "../revisions/revision-log.ts";
import { atomically, type RequestContext } from "../run-request.ts";
import type { StoreDraft } from "../store-draft.ts";
import { runLeaseRequest } from "./lease-requests.ts";
import { type BlindPut, type EtcdRequest, isEtcdQuery } from "./requests.ts";
import { type EtcdAnswer, type EtcdFailure, encodeEtcdResult } from "./results.ts";
import { locate, readChanges } from "./revision-requests.ts";
import { EtcdTransactionRun } from "./run-transaction.ts";

/** These requests could see a part of a pending deletion without reading one of its keys. */
const AWAIT_DELETION = new Set<EtcdRequest["type"]>([
  "compact",
  "skip",
  "locate",
  "changes",
  "feed",
  "largeFeed",
  "leaseKeys",
]);

/**
 * Executes a request of etcd's API atomically, and returns its encoded result. The first command turns on the
 * index and the revision log.
 */
export function runEtcdRequest(entries: Entries, request: EtcdRequest, context: RequestContext): Uint8Array {
  if (context.isQuery && !isEtcdQuery(request))
    throw new MalformedOperation("a question that would change the state");
  checkAccess(request, context.rights);
  return atomically(entries, context.invocation, expectedChanges(request), (draft) => {
    draft.changeBytesMax = LIMITS.largeBytesMax;
    if (draft.revisionLog === null && !context.isQuery) prepare(draft);
    const { revisionLog } = draft;
    if (revisionLog === null) return encodeEtcdResult({ revision: 0, answer: { type: "indexing" } });
    const outcome = run(draft, revisionLog, request, context);
    const answer: EtcdAnswer =
      typeof outcome === "string"
        ? { type: "failed", failure: outcome, compacted: revisionLog.compacted }
        : outcome;
    return encodeEtcdResult({ revision: revisionLog.revision, answer });
  });
}

/** Guesses how many keys change at one revision. */
function expectedChanges(request: EtcdRequest): number {
  if (request.type === "puts") return Math.min(request.puts.length, 1);
  return request.type === "transaction" ? request.success.filter(({ type }) => type === "put").length : 0;
}

function checkAccess(request: EtcdRequest, rights: Rights): void {
  if (request.type === "transaction") checkTransaction(request, rights);
  else if (request.type === "puts") for (const { key } of request.puts) rights.checkKey("write", key);
  else if (request.type === "compact" || request.type === "skip") rights.checkInterval("write", ALL_KEYS);
  else if ("keys" in request) rights.checkInterval("read", request.keys);
  rights.checkAny("read", "read the store's revision");
}

function prepare(draft: StoreDraft): void {
  draft.keepRevisions();
  draft.extendIndex();
  if (draft.isIndexed) draft.keepRevisionLog();
}

function run(
  draft: StoreDraft,
  revisionLog: RevisionLog,
  request: EtcdRequest,
  context: RequestContext,
): EtcdAnswer | EtcdFailure {
  if (AWAIT_DELETION.has(request.type)) draft.awaitDeletion();
  switch (request.type) {
    case "transaction":
      return new EtcdTransactionRun(draft, revisionLog, request).run(context.caller);
    case "puts":
      return putEach(draft, request.puts, context);
    case "lease":
    case "leases":
    case "leasePage":
    case "leaseKeys":
      return runLeaseRequest(draft, request, context);
    case "size":
      return measure(context);
    case "compact":
      if (request.revision <= revisionLog.compacted) return "compacted";
      if (request.revision > revisionLog.revision) return "future revision";
      draft.compact(request.revision);
      return { type: "done" };
    case "skip":
      revisionLog.skipPast(Math.max(request.revision, revisionLog.revision));
      draft.compact(revisionLog.revision);
      return { type: "done" };
    case "locate":
      return locate(revisionLog, request.revision, draft.revision);
    case "page": {
      revisionLog.allowCompacted();
      const success = [{ ...request, type: "range" }] as const;
      const transaction = { type: "transaction", compare: [], success, failure: [] } as const;
      return new EtcdTransactionRun(draft, revisionLog, transaction, true).run(context.caller);
    }
    case "feed":
    case "largeFeed":
    case "changes":
      return readChanges(revisionLog, request, draft);
  }
}

function measure({ invocation }: RequestContext): EtcdAnswer {
  const size = invocation.stateSize?.();
  if (size === undefined) throw new MalformedOperation("a question for the size outside the order");
  return { type: "size", size };
}

function putEach(draft: StoreDraft, puts: readonly BlindPut[], { caller }: RequestContext): EtcdAnswer {
  for (const { key, value, lease } of puts) {
    const id = lease === 0 ? 0 : draft.leases.get(draft.leases.resolve(lease), caller).id;
    draft.beginRevision();
    draft.put(key, value, id);
  }
  return { type: "done" };
}
