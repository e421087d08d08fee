import type { Invocation } from "../service/interface/invocation.ts";
import { MalformedOperation } from "../service/interface/service.ts";
import { VALUE_BYTES_MAX } from "../service/storage/entries.ts";
import type { Entries } from "../state-tree/state-tree.ts";
import { isUtf8 } from "../wire/utf8.ts";
import { deleteKeysOf } from "./large-deletions.ts";
import { type Lease, leaseNotFound } from "./leases.ts";
import { StoreRefusal } from "./refusal.ts";
import { encodeRequest, isLeaseCheck, type LeaseCheck, onlyReads, type StoreRequest } from "./requests.ts";
import { encodeResult, type LeaseResult, type StepResult, type Stored, type StoreResult } from "./results.ts";
import { type RequestCaller, runTransaction } from "./run-transaction.ts";
import { StoreDraft } from "./store-draft.ts";

/** The context of one request: the caller, its rights and the replica's invocation. */
export interface RequestContext extends RequestCaller {
  readonly invocation: Invocation;
}

/** Executes a request atomically, and returns its encoded result. */
export function runRequest(entries: Entries, request: StoreRequest, context: RequestContext): Uint8Array {
  const { invocation, isQuery } = context;
  if (isQuery && !onlyReads(request)) throw new MalformedOperation("a question that would change the state");
  if (isLeaseCheck(request) !== invocation.isScheduled) {
    throw new MalformedOperation("an operation that only the store may schedule");
  }
  return atomically(entries, invocation, expectedChanges(request), (draft) => {
    const result = runOnDraft(draft, request, context);
    if (invocation.isForOldLibrary) checkOldLibraryReads(result);
    // The keys of this API are text, and a lease may also have binary keys of etcd's API.
    return encodeResult(result.type === "lease" ? { ...result, keys: result.keys.filter(isUtf8) } : result);
  });
}

/**
 * Runs `change` on a draft and commits the draft. The revision of the changes depends on their number, so
 * `change` runs a second time if `expected` was wrong.
 */
export function atomically<T>(
  entries: Entries,
  invocation: Invocation,
  expected: number,
  change: (draft: StoreDraft) => T,
): T {
  let draft = new StoreDraft(entries, expected, invocation);
  let result = change(draft);
  if (draft.changes !== expected && draft.revision !== 0) {
    draft = new StoreDraft(entries, draft.changes, invocation);
    result = change(draft);
  }
  draft.commit(invocation);
  return result;
}

/**
 * Guesses how many keys the request changes, for {@link atomically}. A request that schedules a command
 * changes no key, so the guess 0 is right and the command is not scheduled twice.
 */
function expectedChanges(request: StoreRequest): number {
  if (request.type !== "transaction") return 0;
  return request.success.filter(({ type }) => type === "put" || type === "delete").length;
}

/** Runs a request on a draft. Throws a `StoreRefusal`. */
export function runOnDraft(draft: StoreDraft, request: StoreRequest, context: RequestContext): StoreResult {
  if (request.type === "revoke" || request.type === "timeToLive") draft.awaitDeletion();
  switch (request.type) {
    case "transaction":
      return runTransaction(draft, request, context);
    case "grant":
      return grant(draft, request.ttlMillis, context);
    case "keepAlive":
      return keepAlive(draft, draft.leases.get(request.lease, context.caller), context.invocation.now());
    case "revoke": {
      const lease = draft.leases.get(request.lease, context.caller);
      if (lease.check !== undefined) context.invocation.cancel?.(lease.check);
      return revoke(draft, lease);
    }
    case "timeToLive":
      return timeToLive(draft, request.lease, context);
    case "expire":
    case "expireNow":
    case "expireIfForbidden":
      return expire(draft, request, context);
  }
}

/** Grants a lease. `etcd` is present for a request of etcd's API. */
export function grant(
  draft: StoreDraft,
  ttlMillis: number,
  { caller, rights, invocation }: RequestContext,
  etcd?: Pick<Lease, "chosen">,
): StoreResult {
  rights.checkAny("write", "take a lease");
  const now = invocation.now();
  draft.keepRevisions();
  const fields = { owner: caller, ttlMillis, grantedAt: now, expiresAt: now + ttlMillis, ...etcd };
  const lease = draft.leases.create(fields, etcd !== undefined);
  scheduleExpiry(draft, lease, invocation);
  return resultOf(lease, now);
}

/**
 * Renews a lease without scheduling anything. The pending `expire` finds the lease renewed, and schedules
 * itself again.
 */
function keepAlive(draft: StoreDraft, lease: Lease, now: number): StoreResult {
  if (now >= lease.expiresAt) throw leaseNotFound(lease.id);
  const renewed = { ...lease, expiresAt: now + lease.ttlMillis };
  draft.leases.save(renewed);
  return resultOf(renewed, now);
}

function revoke(draft: StoreDraft, lease: Lease): StoreResult {
  if (draft.mayPostpone) deleteKeysOf(draft, lease);
  else for (const key of draft.leases.keysOf(lease)) draft.delete(key);
  draft.leases.remove(lease);
  return { type: "revoked", revision: draft.revision, deleted: lease.keys };
}

function timeToLive(draft: StoreDraft, id: number, { rights, invocation }: RequestContext): StoreResult {
  rights.checkAny("read", "look at a lease");
  const lease = draft.leases.get(id);
  return { ...resultOf(lease, invocation.now()), keys: draft.leases.pageOfKeys(lease, rights).keys };
}

function expire(
  draft: StoreDraft,
  { type, lease: id }: LeaseCheck,
  { rights, invocation }: RequestContext,
): StoreResult {
  const lease = draft.leases.find(id);
  if (lease === undefined) return { type: "revoked", revision: draft.revision, deleted: 0 };
  const now = invocation.now();
  const isForbidden = type === "expireIfForbidden" && draft.leases.hasForbiddenKey(lease, rights);
  if (now >= lease.expiresAt || type === "expireNow" || isForbidden) return revoke(draft, lease);
  scheduleExpiry(draft, lease, invocation);
  return resultOf(lease, now);
}

/** Schedules the next check of a lease's expiry, and notes its number, by which a revocation cancels it. */
function scheduleExpiry(draft: StoreDraft, lease: Lease, invocation: Invocation): void {
  const check = invocation.schedule(lease.expiresAt, encodeRequest({ type: "expire", lease: lease.id }));
  if (typeof check === "number") draft.leases.save({ ...lease, check });
}

function resultOf({ id, ttlMillis, expiresAt }: Lease, now: number): LeaseResult {
  return { type: "lease", lease: id, ttlMillis, remainingMillis: Math.max(0, expiresAt - now), keys: [] };
}

/** Throws a {@link StoreRefusal} if a library before 0.5.0 cannot decode the result. */
function checkOldLibraryReads(result: StoreResult): void {
  if (result.type !== "transaction") return;
  const large = result.results.flatMap(storedIn).find(({ value }) => value.length > VALUE_BYTES_MAX);
  if (large === undefined) return;
  throw new StoreRefusal(
    "LIMIT_EXCEEDED",
    `a value has ${large.value.length} bytes, and this version of Destiny reads at most ${VALUE_BYTES_MAX}: ` +
      "upgrade the library or gateway to 0.5.0 or later",
  );
}

function storedIn(step: StepResult): readonly Stored[] {
  if (step.type === "range") return step.entries;
  return step.type === "get" && step.stored !== null ? [step.stored] : [];
}
