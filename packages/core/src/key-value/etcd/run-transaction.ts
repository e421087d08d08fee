import type { Digest } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { KEY_BYTES_MAX } from "../../service/storage/entries.ts";
import { contains, type Interval, NO_BYTES } from "../bytes.ts";
import { type Branch, Evaluator, tooMuch } from "../evaluator.ts";
import { KeyReader } from "../key-reader.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { overlap, partsOutside } from "../pending-deletion.ts";
import { StoreRefusal } from "../refusal.ts";
import type { VisitedKey } from "../revisions/past-keys.ts";
import type { RevisionLog } from "../revisions/revision-log.ts";
import type { StoreDraft } from "../store-draft.ts";
import { type Cut, findCuts } from "./range-cuts.ts";
import {
  type EtcdDelete,
  type EtcdPut,
  type EtcdRange,
  type EtcdStep,
  type EtcdTransaction,
  isEtcdQuery,
} from "./requests.ts";
import type { BranchResult, EtcdFailure, EtcdStepResult, KeysResult } from "./results.ts";

/** The head of a result has room for the key at which a range continues. */
const BOUNDS = { headBytes: 16 + KEY_BYTES_MAX, stepBytes: 20, visitsMax: ETCD_LIMITS.visitedKeysMax };
const BOUNDS_WITH_CUTS = { ...BOUNDS, headBytes: (1 + ETCD_LIMITS.cutsMax) * BOUNDS.headBytes };

type KeyStep = Exclude<EtcdStep, EtcdTransaction>;

/**
 * Runs one transaction of etcd's API, which checks all chosen steps before the first one runs. Methods throw
 * a {@link StoreRefusal}.
 */
export class EtcdTransactionRun {
  readonly #draft: StoreDraft;
  readonly #revisionLog: RevisionLog;
  readonly #evaluator: Evaluator<KeyStep>;
  readonly #request: EtcdTransaction;
  readonly #withCuts: boolean;
  #keptBytes = 0;

  constructor(draft: StoreDraft, revisionLog: RevisionLog, request: EtcdTransaction, isPage = false) {
    this.#draft = draft;
    this.#revisionLog = revisionLog;
    // No step may follow cuts, not even an empty transaction, because `setRevision` cannot skip them.
    const only = request.success.length === 1 ? request.success[0] : undefined;
    this.#withCuts = only?.type === "range" && only.withCuts === true;
    const bounds = this.#withCuts ? BOUNDS_WITH_CUTS : BOUNDS;
    this.#evaluator = new Evaluator(draft, bounds, isEtcdQuery(request) && !isPage ? "one value" : "any");
    this.#request = request;
  }

  run(caller: Digest): BranchResult | EtcdFailure {
    const branch = this.#evaluator.choose(this.#request);
    return this.#failureOfPuts(caller) ?? this.#failureOfRanges() ?? this.#runBranch(branch);
  }

  #failureOfPuts(caller: Digest): EtcdFailure | null {
    for (const step of this.#evaluator.steps) {
      if (step.type !== "put") continue;
      this.#draft.checkWork();
      if (keepsPart(step) && this.#draft.value(step.key) === undefined) return "key not found";
      const lease = this.#leaseOf(step) ?? this.#draft.get(step.key)?.revisions.lease ?? 0;
      if (lease !== 0) this.#draft.leases.get(lease, caller);
    }
    return null;
  }

  #failureOfRanges(): EtcdFailure | null {
    for (const step of this.#evaluator.steps) {
      if (step.type !== "range" || step.revision === 0) continue;
      if (step.revision > this.#revisionLog.revision) return "future revision";
      if (step.revision < this.#revisionLog.compacted) return "compacted";
    }
    return null;
  }

  #runBranch({ succeeded, steps }: Branch<KeyStep>): BranchResult {
    const results = steps.map((step): EtcdStepResult => {
      this.#draft.checkWork();
      if (step.type === "branch") return this.#runBranch(step);
      if (step.type === "range") return this.#range(step);
      if (step.type === "put") return this.#put(step);
      return this.#delete(step);
    });
    return { type: "transaction", succeeded, results };
  }

  #delete(step: EtcdDelete): KeysResult {
    const { keys, withPrevious } = step;
    const { count, entries } = this.#draft.mayPostpone
      ? this.#evaluator.deleteAll(keys, withPrevious)
      : this.#evaluator.delete(keys, 0, withPrevious);
    const { revision } = this.#revisionLog;
    if (entries !== null) return { type: "delete", revision, count, entries, next: null };
    // The revision before has the previous values only if no earlier step has changed these keys.
    const { steps } = this.#evaluator;
    if (steps.slice(0, steps.indexOf(step)).some((each) => writesWithin(each, keys))) throw tooMuch();
    return { type: "unlisted delete", revision, count, entries: [], next: null };
  }

  /** The newest keys of an interval, without the intervals that steps must still remove. */
  *#undeletedKeys(reader: KeyReader, keys: Interval): Generator<VisitedKey> {
    for (const part of partsOutside(this.#draft.deletion, keys)) yield* reader.keysAt(part);
  }

  #put(step: EtcdPut): KeysResult {
    const { key, value, withPrevious } = step;
    const before = withPrevious || keepsPart(step) ? this.#draft.get(key) : null;
    if (before === null && keepsPart(step)) {
      throw new StoreRefusal(
        "UNSUPPORTED",
        "a transaction cannot keep the value or the lease of a key that it has deleted",
      );
    }
    const entries =
      withPrevious && before !== null ? [{ key, revisions: before.etcdRevisions, value: before.value }] : [];
    if (!entries.every((entry) => this.#evaluator.takeRoomFor(entry))) throw tooMuch();
    this.#draft.put(
      key,
      value ?? this.#copyOfKept(present(before, "a kept value").value),
      this.#leaseOf(step) ?? before?.revisions.lease ?? 0,
    );
    return { type: "put", revision: this.#revisionLog.revision, count: 0, entries, next: null };
  }

  /** The store's id of a put's lease: 0 for none, and null to keep the key's lease. */
  #leaseOf({ lease }: EtcdPut): number | null {
    return lease === null || lease === 0 ? lease : this.#draft.leases.resolve(lease);
  }

  /**
   * The draft checks its limit on bytes only at the end, and the size of a request does not bound the values
   * that its puts keep.
   */
  #copyOfKept(value: Uint8Array): Uint8Array {
    this.#keptBytes += value.length;
    if (this.#keptBytes <= this.#draft.changeBytesMax) return new Uint8Array(value);
    const limit = `the puts of one transaction may keep ${this.#draft.changeBytesMax} bytes of values`;
    throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: divide the transaction`);
  }

  /**
   * If a range ends early, the caller reads the rest at the same revision, which is not possible for a range
   * between writes. A result has room for one key to continue at, so a range among other steps begins anew.
   */
  #range(step: EtcdRange): KeysResult {
    const { count, entries, next } = this.#list(step);
    const { revision } = this.#revisionLog;
    if (next === null) return { type: "range", revision, count, entries, next };
    const isAlone = this.#evaluator.steps.length === 1 && this.#request.compare.length === 0;
    if (!isEtcdQuery(this.#request)) throw tooMuch();
    if (!isAlone) return { type: "range", revision, count: 0, entries: [], next: NO_BYTES };
    const page = { type: "range", revision, count, entries, next } as const;
    if (!this.#withCuts) return page;
    return {
      ...page,
      cuts: this.#cutsOf({ ...step, keys: { ...step.keys, start: next }, take: step.take - count }),
    };
  }

  /** Lists the keys that a range takes, and counts the others without a visit where the tree can. */
  #list(step: EtcdRange): Pick<KeysResult, "count" | "entries" | "next"> {
    const { keys, take, withValues } = step;
    const { reader } = this.#evaluator;
    const values = withValues === true ? take : 0;
    if (!this.#draft.isSorted || this.#draft.deletion !== null || !this.#isOfNewest(step))
      return this.#evaluator.list(this.#keysOf(step, reader, values), take, withValues);
    const listed = this.#evaluator.list(reader.newestKeys(keys, values, take), take, withValues);
    if (listed.next !== null || listed.count < take) return listed;
    return { ...listed, count: this.#draft.count(keys) };
  }

  #isOfNewest({ revision }: EtcdRange): boolean {
    return revision === 0 || revision === this.#revisionLog.revision;
  }

  #keysOf(step: EtcdRange, reader: KeyReader, values = 0): Iterable<VisitedKey> {
    const { keys, revision } = step;
    const skipsDeleted = this.#draft.deletion !== null && this.#isOfNewest(step);
    return skipsDeleted ? this.#undeletedKeys(reader, keys) : reader.keysAt(keys, revision, values);
  }

  /** Takes the sizes from the index, for as many keys as one more page could visit. */
  #cutsOf(rest: EtcdRange): Cut[] {
    const reader = new KeyReader(this.#draft, BOUNDS.visitsMax);
    return findCuts(this.#keysOf(rest, reader), rest.take, (visited) => {
      if (!reader.mayVisit()) return null;
      return rest.withValues === true ? (visited.size ?? reader.valueOf(visited).length) : 0;
    });
  }
}

function keepsPart({ value, lease }: EtcdPut): boolean {
  return value === null || lease === null;
}

function writesWithin(step: KeyStep, keys: Interval): boolean {
  return step.type === "put" ? contains(keys, step.key) : step.type === "delete" && overlap(step.keys, keys);
}
