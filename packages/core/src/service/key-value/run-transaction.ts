import type { Digest } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { LIMITS } from "../../wire/limits.ts";
import { fromDigest } from "../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../wire/utf8.ts";
import type { Rights } from "./access.ts";
import { compareBytes, intervalOf, NO_BYTES, remainderOf } from "./bytes.ts";
import { STORE_LIMITS } from "./limits.ts";
import { quoted, StoreRefusal } from "./refusal.ts";
import {
  type Comparison,
  type DeleteRangeStep,
  needsIndex,
  type RangeStep,
  type Step,
  satisfies,
  type TransactionRequest,
} from "./requests.ts";
import { LISTED_BYTES, type Listed, type StepResult, type StoreResult } from "./results.ts";
import type { StoreDraft } from "./store-draft.ts";

/**
 * The caller of a request, its rights, and whether the request came as a query, which must change nothing.
 */
export interface RequestCaller {
  readonly caller: Digest;
  readonly rights: Rights;
  readonly isQuery: boolean;
}

/**
 * Upper bounds on the overhead in a result, apart from keys and values: for the transaction, and for each
 * step.
 */
const HEAD_BYTES = 16;
const STEP_BYTES = 32;

/** Runs a transaction on a draft. Throws a {@link StoreRefusal}. */
export function runTransaction(
  draft: StoreDraft,
  request: TransactionRequest,
  requester: RequestCaller,
): StoreResult {
  checkAccess(request, requester.rights);
  const lacksRevisions = draft.revision === 0 && needsRevisions(request);
  const lacksIndex = !draft.isIndexed && needsIndex(request);
  if (requester.isQuery && (lacksRevisions || lacksIndex)) return { type: "indexing" };
  if (lacksRevisions) draft.keepRevisions();
  if (lacksIndex) draft.extendIndex();
  if (lacksIndex && !draft.isIndexed) return { type: "indexing" };

  const succeeded = request.compare.every((comparison) => holds(draft, comparison));
  const steps = succeeded ? request.success : request.failure;
  const runner = new StepRunner(draft, requester.caller, steps.length);
  const results = steps.map((step) => runner.run(step));
  return { type: "transaction", revision: draft.revision, succeeded, results };
}

/**
 * Checks the caller's rights for both branches of the transaction, so that a refusal does not depend on the
 * data.
 */
function checkAccess({ compare, success, failure }: TransactionRequest, rights: Rights): void {
  for (const { key } of compare) rights.checkKey("read", encodeUtf8(key));
  for (const step of [...success, ...failure]) {
    const right = step.type === "get" || step.type === "range" ? "read" : "write";
    if ("key" in step) rights.checkKey(right, encodeUtf8(step.key));
    else rights.checkSelection(right, step);
  }
  rights.checkAny("read", "read the store's revision");
}

/**
 * Whether the store must keep revisions for this request. A put with a lease is not tested, because granting
 * the lease has already turned revisions on.
 */
function needsRevisions(request: TransactionRequest): boolean {
  const isOnValue = ({ target }: Comparison): boolean => ["value", "digest", "exists"].includes(target);
  return request.withRevisions || needsIndex(request) || !request.compare.every(isOnValue);
}

/**
 * Evaluates a comparison. As in etcd, an absent key has 0 for all its numbers, and fails every comparison of
 * its value.
 */
function holds(draft: StoreDraft, comparison: Comparison): boolean {
  const order = orderOf(draft, comparison);
  return order !== null && satisfies(comparison.operator, order);
}

function orderOf(draft: StoreDraft, { key, target, operand }: Comparison): number | null {
  draft.checkWork();
  const stored = draft.get(encodeUtf8(key));
  if (target === "value" || target === "digest") draft.countScanned(stored?.value.length ?? 0);
  if (target === "value") return stored && compareBytes(stored.value, operand);
  if (target === "digest") return stored && compareBytes(fromDigest(draft.tree.hash(stored.value)), operand);
  const actual = target === "exists" ? Number(stored !== null) : (stored?.revisions[target] ?? 0);
  return actual - (operand as number);
}

/** Runs the steps of one transaction, and keeps their results within the limit of a result. */
class StepRunner {
  readonly #draft: StoreDraft;
  readonly #caller: Digest;
  #bytesLeft: number;
  #keysLeft: number = STORE_LIMITS.rangeKeysMax;

  constructor(draft: StoreDraft, caller: Digest, steps: number) {
    this.#draft = draft;
    this.#caller = caller;
    this.#bytesLeft = LIMITS.resultBytesMax - HEAD_BYTES - steps * STEP_BYTES;
  }

  run(step: Step): StepResult {
    this.#draft.checkWork();
    switch (step.type) {
      case "get":
        return this.#get(step.key);
      case "range":
        return this.#range(step);
      case "put":
        if (step.lease !== 0) this.#draft.leases.get(step.lease, this.#caller);
        return { type: "put", existed: this.#draft.put(encodeUtf8(step.key), step.value, step.lease) };
      case "delete":
        return { type: "delete", existed: this.#draft.delete(encodeUtf8(step.key)) };
      case "deleteRange":
        return this.#deleteRange(step);
    }
  }

  #get(key: string): StepResult {
    const stored = this.#draft.get(encodeUtf8(key));
    this.#bytesLeft -= stored?.value.length ?? 0;
    if (this.#bytesLeft < 0) throw tooLarge(key);
    return { type: "get", stored };
  }

  /**
   * Lists one page of a range. The page ends early when the result is full. If not even the first key fits,
   * the step is refused, because a client would otherwise ask for the same empty page for ever.
   */
  #range(step: RangeStep): StepResult {
    const { after, reverse, keysOnly } = step;
    const interval =
      after === null ? intervalOf(step) : remainderOf(intervalOf(step), encodeUtf8(after), reverse);
    const limit = Math.min(step.limit, this.#keysLeft);
    const found = this.#draft.list(interval, limit + 1, reverse);
    const entries: Listed[] = [];
    for (const { key, revisions, copy } of found.slice(0, limit)) {
      const value = keysOnly
        ? NO_BYTES
        : present(copy ?? this.#draft.value(key), "a value for each key of the index");
      const bytes = LISTED_BYTES + key.length + value.length;
      if (bytes > this.#bytesLeft) break;
      this.#bytesLeft -= bytes;
      entries.push({ key, revisions, value });
    }
    if (entries.length === 0 && found[0] !== undefined) throw tooLarge(decodeUtf8(found[0].key));
    this.#keysLeft -= entries.length;
    return { type: "range", entries, more: found.length > entries.length };
  }

  #deleteRange(step: DeleteRangeStep): StepResult {
    // A step without a limit tries one key more than an operation may change, so that too large a range is
    // refused.
    const limit = step.limit === 0 ? STORE_LIMITS.changesMax + 1 : step.limit;
    const found = this.#draft.list(intervalOf(step), limit + 1);
    for (const { key } of found.slice(0, limit)) this.#draft.delete(key.slice());
    return { type: "deleteRange", deleted: Math.min(limit, found.length), more: found.length > limit };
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
