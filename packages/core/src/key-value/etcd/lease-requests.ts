import { StoreRefusal } from "../refusal.ts";
import { grant, type RequestContext, runOnDraft } from "../run-request.ts";
import type { StoreDraft } from "../store-draft.ts";
import type { EtcdRequest } from "./requests.ts";
import type { EtcdAnswer, EtcdFailure } from "./results.ts";

type Request<Type> = Extract<EtcdRequest, { readonly type: Type }>;

/** Runs a request of etcd's API about leases. Throws a {@link StoreRefusal}. */
export function runLeaseRequest(
  draft: StoreDraft,
  request: Request<"lease" | "leases" | "leasePage" | "leaseKeys">,
  context: RequestContext,
): EtcdAnswer | EtcdFailure {
  const { leases } = draft;
  switch (request.type) {
    case "lease":
      return runOnLease(draft, request, context);
    case "leases": {
      const { leases: ids, next } = leases.listed(0);
      if (next === 0 && ids.every((id) => typeof id === "number")) return { type: "leases", leases: ids };
      throw new StoreRefusal(
        "UNSUPPORTED",
        "this gateway cannot list the store's leases: upgrade the gateway",
      );
    }
    case "leasePage":
      return { type: "leasePage", ...leases.listed(request.from) };
    case "leaseKeys": {
      const lease = leases.get(leases.resolve(request.lease));
      return { type: "leaseKeys", ...leases.pageOfKeys(lease, context.rights, request.from) };
    }
  }
}

function runOnLease(
  draft: StoreDraft,
  { request, chosen }: Request<"lease">,
  context: RequestContext,
): EtcdAnswer | EtcdFailure {
  const { leases } = draft;
  if (request.type !== "grant") {
    const lease = leases.resolve(chosen ?? request.lease);
    return { type: "lease", result: runOnDraft(draft, { ...request, lease }, context) };
  }
  if (chosen !== undefined && leases.find(leases.resolve(chosen)) !== undefined) return "lease exists";
  return { type: "lease", result: grant(draft, request.ttlMillis, context, { chosen }) };
}
