import type { Digest } from "../kernel/ids.ts";
import { quoted } from "../service/storage/entries.ts";
import { LIMITS } from "../wire/limits.ts";
import { decodeUtf8, encodeUtf8, isUtf8 } from "../wire/utf8.ts";
import type { Rights } from "./access.ts";
import { type Interval, intervalOf, remainderOf } from "./bytes.ts";
import { checkTransaction, Evaluator } from "./evaluator.ts";
import type { Batch } from "./key-index.ts";
import { STORE_LIMITS } from "./limits.ts";
import { StoreRefusal } from "./refusal.ts";
import {
  type Comparison,
  needsIndex,
  onlyReads,
  type RangeStep,
  type Step,
  type TransactionRequest,
} from "./requests.ts";
import type { StepResult, StoreResult } from "./results.ts";
import type { VisitedKey } from "./revisions/past-keys.ts";
import type { StoreDraft } from "./store-draft.ts";

/**
 * The caller of a request, its rights, and whether the request came as a query, which must change nothing.
 */
export interface RequestCaller {
  readonly caller: Digest;
  readonly rights: Rights;
  readonly isQuery: boolean;
}

/** The limits on steps and on listed keys already bound the visits. */
const BOUNDS = { headBytes: 16, stepBytes: 32, visitsMax: Number.POSITIVE_INFINITY };

/** After a binary key, the index is read in batches of this many keys. */
const BATCH_KEYS = 256;

/** Runs a transaction of the store's own API on a draft. Throws a {@link StoreRefusal}. */
export function runTransaction(
  draft: StoreDraft,
  request: TransactionRequest,
  requester: RequestCaller,
): StoreResult {
  checkTransaction(request, requester.rights);
  requester.rights.checkAny("read", "read the store's revision");
  const lacksRevisions = draft.revision === 0 && needsRevisions(request);
  const lacksIndex = !draft.isIndexed && needsIndex(request);
  if (requester.isQuery && (lacksRevisions || lacksIndex)) return { type: "indexing" };
  if (lacksRevisions) draft.keepRevisions();
  if (lacksIndex) draft.extendIndex();
  if (lacksIndex && !draft.isIndexed) return { type: "indexing" };

  // A write that is repeated in a request of its own would lose its place in its connection's order.
  const evaluator = new Evaluator<Step>(draft, BOUNDS, onlyReads(request) ? "one value" : "none");
  const { succeeded } = evaluator.choose(request);
  const run = { draft, evaluator, caller: requester.caller, keysLeft: STORE_LIMITS.rangeKeysMax };
  const results = evaluator.steps.map((step) => runStep(step, run));
  return { type: "transaction", revision: draft.revision, succeeded, results };
}

/**
 * Whether the store must keep revisions for this request. A put with a lease is not tested, because granting
 * the lease has already turned revisions on.
 */
function needsRevisions(request: TransactionRequest): boolean {
  const isOnValue = ({ target }: Comparison): boolean => ["value", "digest", "exists"].includes(target);
  return request.withRevisions || needsIndex(request) || !request.compare.every(isOnValue);
}

/** What the steps of one transaction share. Its ranges may list `keysLeft` more keys. */
type Run = { draft: StoreDraft; evaluator: Evaluator<Step>; caller: Digest; keysLeft: number };

function runStep(step: Step, run: Run): StepResult {
  const { draft, evaluator } = run;
  draft.checkWork();
  switch (step.type) {
    case "get": {
      const stored = draft.get(encodeUtf8(step.key));
      if (stored !== null && !evaluator.takeRoomFor(stored)) throw tooLarge(step.key);
      return { type: "get", stored };
    }
    case "range":
      return listPage(step, run);
    case "put":
      if (step.lease !== 0) draft.leases.get(step.lease, run.caller);
      return { type: "put", existed: draft.put(encodeUtf8(step.key), step.value, step.lease) };
    case "delete":
      return { type: "delete", existed: draft.delete(encodeUtf8(step.key)) };
    case "deleteRange": {
      const { count, next } = evaluator.delete(intervalOf(step), step.limit, false);
      return { type: "deleteRange", deleted: count, more: next !== null };
    }
  }
}

/**
 * Refuses a page without room for its first key, because a client would ask for the same empty page for ever.
 */
function listPage(step: RangeStep, run: Run): StepResult {
  const { after, reverse, keysOnly } = step;
  const keys = after === null ? intervalOf(step) : remainderOf(intervalOf(step), encodeUtf8(after), reverse);
  const limit = Math.min(step.limit, run.keysLeft);
  const { keys: found, isCut } = listTextKeys(run.draft, keys, limit + 1, reverse);
  if (!keysOnly) run.draft.readAhead(found, limit);
  const { entries } = run.evaluator.list(found, limit, !keysOnly);
  if (entries.length === 0 && found[0] !== undefined) throw tooLarge(decodeUtf8(found[0].key));
  run.keysLeft -= entries.length;
  return { type: "range", entries, more: isCut || found.length > entries.length };
}

/**
 * Up to `count` keys of an interval. The keys of this API are text, so the binary keys of etcd's API are left
 * out.
 */
function listTextKeys(draft: StoreDraft, keys: Interval, count: number, reverse: boolean): Batch<VisitedKey> {
  const found: VisitedKey[] = [];
  for (let rest = keys, wanted = count; ; wanted = BATCH_KEYS) {
    const { keys: batch, isCut } = draft.batch(rest, wanted, reverse);
    for (const each of batch) {
      if (isUtf8(each.key)) found.push(each);
      else draft.countScanned(each.key.length);
    }
    const last = isCut ? batch.at(-1) : batch[wanted - 1];
    if (last === undefined || found.length >= count || (isCut && found.length > 0))
      return { keys: found.slice(0, count), isCut };
    draft.checkWork("the range passes too many binary keys, so choose a narrower range");
    rest = remainderOf(rest, last.key, reverse);
  }
}

function tooLarge(key: string): StoreRefusal {
  const limit = `a result holds ${LIMITS.resultBytesMax} bytes and ${STORE_LIMITS.rangeKeysMax} listed keys`;
  const advice = "read less at once, or list only keys and get this key alone";
  return new StoreRefusal(
    "LIMIT_EXCEEDED",
    `${limit}, and has no room for the key ${quoted(key)}: ${advice}`,
  );
}
