import { compareBytes } from "../kernel/bytes.ts";
import { LIMITS } from "../wire/limits.ts";
import { fromDigest } from "../wire/reader.ts";
import { encodeUtf8 } from "../wire/utf8.ts";
import type { Rights } from "./access.ts";
import type { Interval } from "./bytes.ts";
import type { EtcdComparison, EtcdTransaction, WithValues } from "./etcd/requests.ts";
import { KeyReader } from "./key-reader.ts";
import { deleteInterval } from "./large-deletions.ts";
import { CHOSEN_ID_BYTES } from "./lease-id.ts";
import { ETCD_LIMITS, STORE_LIMITS } from "./limits.ts";
import { StoreRefusal } from "./refusal.ts";
import type { Comparison, Operator, TransactionRequest } from "./requests.ts";
import { LISTED_BYTES, type Listed } from "./results.ts";
import type { VisitedKey } from "./revisions/past-keys.ts";
import type { StoreDraft } from "./store-draft.ts";

/** A transaction of either API. */
interface Transaction<Step> {
  readonly compare: readonly (Comparison | EtcdComparison)[];
  readonly success: readonly (Step | Transaction<Step>)[];
  readonly failure: readonly (Step | Transaction<Step>)[];
}

/** The branch that a transaction takes, with the branches of its nested transactions. */
export interface Branch<Step> {
  readonly type: "branch";
  readonly succeeded: boolean;
  readonly steps: readonly (Step | Branch<Step>)[];
}

/**
 * How many keys a step has visited or deleted, those for its result, and the key before which the step has
 * ended early.
 */
type Keys = { readonly count: number; readonly entries: Listed[]; readonly next: Uint8Array | null };

/** What a result may have beyond its usual size: nothing, one large value alone, or any values. */
type Excess = "none" | "one value" | "any";

/** Checks the caller's rights for all branches, so that a refusal does not depend on the data. */
export function checkTransaction(request: TransactionRequest | EtcdTransaction, rights: Rights): void {
  for (const part of [...request.compare, ...request.success, ...request.failure]) {
    const right = isRead(part) ? "read" : "write";
    if ("compare" in part) checkTransaction(part, rights);
    else if ("keys" in part) rights.checkInterval(right, part.keys);
    else if ("prefix" in part) rights.checkSelection(right, part);
    else if (typeof part.key === "string") rights.checkKey(right, encodeUtf8(part.key));
    else rights.checkKey(right, part.key);
  }
}

/**
 * Compares, lists and deletes for one transaction of either API, within the size of a result. Methods throw a
 * {@link StoreRefusal}.
 */
export class Evaluator<Step extends { readonly type: string }> {
  readonly reader: KeyReader;
  /** The chosen steps in their order, without the nesting. */
  readonly steps: Step[] = [];
  readonly #draft: StoreDraft;
  readonly #stepBytes: number;
  #bytesLeft: number;
  #excess: Excess;

  /**
   * `headBytes` and `stepBytes` bound the overhead of the API's result: for the transaction, and for each
   * step.
   */
  constructor(
    draft: StoreDraft,
    bounds: { headBytes: number; stepBytes: number; visitsMax: number },
    excess: Excess,
  ) {
    this.#excess = excess;
    this.reader = new KeyReader(draft, bounds.visitsMax);
    this.#draft = draft;
    this.#stepBytes = bounds.stepBytes;
    this.#bytesLeft = LIMITS.resultBytesMax - bounds.headBytes;
  }

  /** Evaluates the comparisons, also the nested ones, before any step runs. */
  choose({ compare, success, failure }: Transaction<Step>): Branch<Step> {
    const succeeded = compare.every((comparison) => this.#holds(comparison));
    const steps = (succeeded ? success : failure).map((step) => {
      this.#bytesLeft -= this.#stepBytes;
      if ("compare" in step) return this.choose(step);
      this.steps.push(step);
      return step;
    });
    return { type: "branch", succeeded, steps };
  }

  /**
   * Counts keys and lists the first `take`, until the result is full or the transaction may visit no more
   * keys.
   */
  list(keys: Iterable<VisitedKey>, take: number, withValues: WithValues): Keys {
    const entries: Listed[] = [];
    let count = 0;
    for (const visited of keys) {
      const { key, revisions } = visited;
      if (!this.reader.mayVisit()) return { count, entries, next: key };
      if (count < take) {
        const entry = { key, revisions, value: this.reader.listedOf(visited, withValues) };
        if (!this.takeRoomFor(entry)) return { count, entries, next: key };
        entries.push(entry);
      }
      count += 1;
    }
    return { count, entries, next: null };
  }

  /**
   * Deletes the first `limit` keys of an interval, or all with the limit 0. Previous values have etcd
   * revisions.
   */
  delete(keys: Interval, limit: number, withPrevious: boolean): Keys {
    // Without a limit, the draft refuses the key beyond those that an operation may change.
    const found = this.#draft.list(keys, (limit || STORE_LIMITS.changesMax) + 1);
    const entries: Listed[] = [];
    let count = 0;
    for (const each of found) {
      if (limit > 0 && count === limit) return { count, entries, next: each.key };
      if (withPrevious) {
        const entry = { key: each.key, revisions: each.etcdRevisions, value: this.reader.valueOf(each) };
        if (!this.takeRoomFor(entry)) throw tooMuch();
        entries.push(entry);
      }
      this.#draft.delete(each.key.slice());
      count += 1;
    }
    return { count, entries, next: null };
  }

  /**
   * Deletes all keys of an interval, of which steps may remove a part later. `entries` is null if not all
   * previous values can be listed.
   */
  deleteAll(keys: Interval, withPrevious: boolean): { count: number; entries: Listed[] | null } {
    const entries: Listed[] = [];
    const puts = this.steps.filter(({ type }) => type === "put").length;
    const count = deleteInterval(this.#draft, keys, puts, (each) => {
      if (withPrevious)
        entries.push({ key: each.key, revisions: each.etcdRevisions, value: this.reader.valueOf(each) });
    });
    const bytes = entries.reduce((sum, entry) => sum + sizeOf(entry), 0);
    const isListed = !withPrevious || (entries.length === count && this.#takeRoom(bytes));
    return { count, entries: isListed ? entries : null };
  }

  /**
   * Reserves room in the result for a value, and for its key if that is listed. Returns false if there is too
   * little.
   */
  takeRoomFor(entry: Sized): boolean {
    return this.#takeRoom(sizeOf(entry));
  }

  #takeRoom(bytes: number): boolean {
    if (bytes > this.#bytesLeft) this.#enlargeFor(bytes);
    if (bytes > this.#bytesLeft) return false;
    this.#bytesLeft -= bytes;
    if (this.#excess === "one value") this.#excess = "none";
    return true;
  }

  #enlargeFor(bytes: number): void {
    if (this.#excess === "none") return;
    this.#draft.checkIsAlone();
    const room = this.#bytesLeft + LIMITS.largeBytesMax - LIMITS.resultBytesMax;
    this.#bytesLeft = this.#excess === "any" ? room : Math.min(room, bytes);
    this.#excess = "none";
  }

  /**
   * As in etcd, an absent key or an empty interval fails every comparison of values, and has 0 for all its
   * numbers.
   */
  #holds(comparison: Comparison | EtcdComparison): boolean {
    const { operator, operand } = comparison;
    this.#draft.checkWork();
    const keys = "key" in comparison ? this.#find(comparison.key) : this.reader.keysAt(comparison.keys);
    let isEmpty = true;
    for (const visited of keys) {
      if (!this.reader.mayVisit()) throw tooMuch();
      if (!satisfies(operator, this.#orderOf(visited, comparison))) return false;
      isEmpty = false;
    }
    return !isEmpty || (typeof operand !== "object" && satisfies(operator, 0 - Number(operand)));
  }

  /** One key with the store's own revisions. The index may be incomplete. */
  #find(name: string): VisitedKey[] {
    const key = encodeUtf8(name);
    const found = this.#draft.get(key);
    return found === null ? [] : [{ key, revisions: found.revisions, copy: found.value }];
  }

  #orderOf(visited: VisitedKey, { target, operand }: Comparison | EtcdComparison): number {
    if (target === "lease")
      return Number(BigInt(visited.revisions.chosenLease ?? visited.revisions.lease) - BigInt(operand));
    if (target !== "value" && target !== "digest")
      return (target === "exists" ? 1 : visited.revisions[target]) - (operand as number);
    const value = this.reader.valueOf(visited);
    this.#draft.countScanned(value.length);
    return compareBytes(target === "value" ? value : fromDigest(this.#draft.tree.hash(value)), operand);
  }
}

type Sized = Partial<Listed> & Pick<Listed, "value">;

function sizeOf({ key, value, revisions }: Sized): number {
  const idBytes = revisions?.chosenLease === undefined ? 0 : CHOSEN_ID_BYTES;
  return (key === undefined ? 0 : LISTED_BYTES + idBytes + key.length) + value.length;
}

function isRead(part: { readonly target: string } | { readonly type: string }): boolean {
  return "target" in part || part.type === "get" || part.type === "range";
}

/** Whether an operator holds between two things, of which the first is lower if `order` is negative. */
function satisfies(operator: Operator, order: number): boolean {
  return { "=": order === 0, "!=": order !== 0, "<": order < 0, ">": order > 0 }[operator];
}

/** The refusal of a transaction of etcd's API that visits or returns too much. */
export function tooMuch(): StoreRefusal {
  const limit = `${ETCD_LIMITS.visitedKeysMax} keys and return ${LIMITS.largeBytesMax} bytes`;
  return new StoreRefusal(
    "LIMIT_EXCEEDED",
    `one operation may visit ${limit}: read large ranges in calls of their own`,
  );
}
