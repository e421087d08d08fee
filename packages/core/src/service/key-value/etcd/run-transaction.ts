import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { LIMITS } from "../../../wire/limits.ts";
import type { Rights } from "../access.ts";
import { compareBytes, NO_BYTES } from "../bytes.ts";
import type { ChangeHistory } from "../change-history.ts";
import { ETCD_LIMITS, KEY_BYTES_MAX, STORE_LIMITS } from "../limits.ts";
import { StoreRefusal } from "../refusal.ts";
import { satisfies } from "../requests.ts";
import { LISTED_BYTES, type Listed } from "../results.ts";
import type { StoreDraft } from "../store-draft.ts";
import { KeyReader } from "./key-reader.ts";
import {
  type EtcdComparison,
  type EtcdDelete,
  type EtcdPut,
  type EtcdRange,
  type EtcdStep,
  type EtcdTransaction,
  isEtcdQuery,
} from "./requests.ts";
import type { BranchResult, EtcdFailure, KeysResult } from "./results.ts";

/** Upper bounds on the overhead in a result: for the transaction with the key at which a range continues, and for each step. */
const HEAD_BYTES = 16 + KEY_BYTES_MAX;
const STEP_BYTES = 20;

type KeyStep = Exclude<EtcdStep, EtcdTransaction>;

/** The branch that a transaction takes, with the branches of its nested transactions. */
interface Branch {
  readonly type: "branch";
  readonly succeeded: boolean;
  readonly steps: readonly (KeyStep | Branch)[];
}

/** Checks the caller's rights for all branches, so that a refusal does not depend on the data. */
export function checkEtcdAccess({ compare, success, failure }: EtcdTransaction, rights: Rights): void {
  for (const { keys } of compare) rights.checkInterval("read", keys);
  for (const step of [...success, ...failure]) {
    if (step.type === "transaction") checkEtcdAccess(step, rights);
    else if (step.type === "put") rights.checkKey("write", step.key);
    else rights.checkInterval(step.type === "range" ? "read" : "write", step.keys);
  }
}

/**
 * Runs one transaction in etcd's order: all comparisons, also the nested ones, then the checks of the chosen steps, and then the steps.
 * Methods throw a {@link StoreRefusal}.
 */
export class EtcdTransactionRun {
  readonly #draft: StoreDraft;
  readonly #history: ChangeHistory;
  readonly #reader: KeyReader;
  readonly #request: EtcdTransaction;
  /** The chosen steps in their order, without the nesting. */
  readonly #steps: KeyStep[] = [];
  #bytesLeft: number = LIMITS.resultBytesMax - HEAD_BYTES;
  #keptBytes = 0;

  constructor(draft: StoreDraft, history: ChangeHistory, request: EtcdTransaction) {
    this.#draft = draft;
    this.#history = history;
    this.#reader = new KeyReader(draft, history);
    this.#request = request;
  }

  run(caller: Digest): BranchResult | EtcdFailure {
    const branch = this.#choose(this.#request);
    return this.#failureOfPuts(caller) ?? this.#failureOfRanges() ?? this.#runBranch(branch);
  }

  #choose({ compare, success, failure }: EtcdTransaction): Branch {
    const succeeded = compare.every((comparison) => this.#holds(comparison));
    const steps = (succeeded ? success : failure).map((step) => {
      this.#bytesLeft -= STEP_BYTES;
      if (step.type === "transaction") return this.#choose(step);
      this.#steps.push(step);
      return step;
    });
    return { type: "branch", succeeded, steps };
  }

  /** An interval without keys fails every comparison of values, and has 0 for all its numbers. */
  #holds({ keys, operator, target, operand }: EtcdComparison): boolean {
    this.#draft.checkWork();
    let isEmpty = true;
    for (const visited of this.#reader.keysAt(keys)) {
      if (!this.#reader.mayVisit()) throw tooMuch();
      isEmpty = false;
      if (target === "value") this.#draft.countScanned(operand.length);
      const order =
        target === "value"
          ? compareBytes(this.#reader.valueOf(visited), operand)
          : visited.revisions[target] - operand;
      if (!satisfies(operator, order)) return false;
    }
    return !isEmpty || (target !== "value" && satisfies(operator, 0 - operand));
  }

  #failureOfPuts(caller: Digest): EtcdFailure | null {
    for (const step of this.#steps) {
      if (step.type !== "put") continue;
      this.#draft.checkWork();
      if (keepsPart(step) && this.#draft.value(step.key) === undefined) return "key not found";
      const lease = step.lease ?? this.#draft.get(step.key)?.revisions.lease ?? 0;
      if (lease !== 0) this.#draft.leases.get(lease, caller);
    }
    return null;
  }

  #failureOfRanges(): EtcdFailure | null {
    for (const step of this.#steps) {
      if (step.type !== "range" || step.revision === 0) continue;
      if (step.revision > this.#history.revision) return "future revision";
      if (step.revision < this.#history.compacted) return "compacted";
    }
    return null;
  }

  #runBranch({ succeeded, steps }: Branch): BranchResult {
    const results = steps.map((step) => {
      this.#draft.checkWork();
      if (step.type === "branch") return this.#runBranch(step);
      if (step.type === "range") return this.#range(step);
      return step.type === "put" ? this.#put(step) : this.#delete(step);
    });
    return { type: "transaction", succeeded, results };
  }

  #put(step: EtcdPut): KeysResult {
    const { key, value, lease, withPrevious } = step;
    const before = withPrevious || keepsPart(step) ? this.#draft.get(key) : null;
    if (before === null && keepsPart(step)) {
      throw new StoreRefusal(
        "UNSUPPORTED",
        "a transaction cannot keep the value or the lease of a key that it has deleted",
      );
    }
    const entries =
      withPrevious && before !== null ? [{ key, revisions: before.etcdRevisions, value: before.value }] : [];
    if (!entries.every((entry) => this.#takeRoom(entry))) throw tooMuch();
    this.#draft.put(
      key,
      value ?? this.#copyOfKept(present(before, "a kept value").value),
      lease ?? before?.revisions.lease ?? 0,
    );
    return { type: "put", revision: this.#history.revision, count: 0, entries, next: null };
  }

  /** The draft checks its limit on bytes only at the end, and the size of a request does not bound the values that its puts keep. */
  #copyOfKept(value: Uint8Array): Uint8Array {
    this.#keptBytes += value.length;
    if (this.#keptBytes <= STORE_LIMITS.changeBytesMax) return new Uint8Array(value);
    const limit = `the puts of one transaction may keep ${STORE_LIMITS.changeBytesMax} bytes of values`;
    throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: divide the transaction`);
  }

  #delete({ keys, withPrevious }: EtcdDelete): KeysResult {
    // One key more than an operation may change, so that the draft refuses too large a range.
    const found = this.#draft.list(keys, STORE_LIMITS.changesMax + 1);
    const entries: Listed[] = [];
    for (const { key, etcdRevisions: revisions, copy } of found) {
      if (withPrevious) {
        const entry = { key, revisions, value: this.#reader.valueOf({ key, revisions, copy }) };
        if (!this.#takeRoom(entry)) throw tooMuch();
        entries.push(entry);
      }
      this.#draft.delete(key.slice());
    }
    return { type: "delete", revision: this.#history.revision, count: found.length, entries, next: null };
  }

  #range({ keys, revision: wanted, take, withValues }: EtcdRange): KeysResult {
    const entries: Listed[] = [];
    let count = 0;
    for (const visited of this.#reader.keysAt(keys, wanted)) {
      const { key, revisions } = visited;
      if (!this.#reader.mayVisit()) return this.#partOfRange(count, entries, key);
      if (count < take) {
        const entry = { key, revisions, value: withValues ? this.#reader.valueOf(visited) : NO_BYTES };
        if (!this.#takeRoom(entry)) return this.#partOfRange(count, entries, key);
        entries.push(entry);
      }
      count += 1;
    }
    return { type: "range", revision: this.#history.revision, count, entries, next: null };
  }

  /**
   * The result of a range that ends early. The caller reads the rest at the same revision, which is not possible for a range between
   * writes. A result has room for one key to continue at, so a range among other steps begins anew.
   */
  #partOfRange(count: number, entries: readonly Listed[], next: Uint8Array): KeysResult {
    const { revision } = this.#history;
    const isAlone = this.#steps.length === 1 && this.#request.compare.length === 0;
    if (!isEtcdQuery(this.#request) || (isAlone && count === 0)) throw tooMuch();
    if (isAlone) return { type: "range", revision, count, entries, next };
    return { type: "range", revision, count: 0, entries: [], next: NO_BYTES };
  }

  #takeRoom({ key, value }: Listed): boolean {
    const bytes = LISTED_BYTES + key.length + value.length;
    if (bytes > this.#bytesLeft) return false;
    this.#bytesLeft -= bytes;
    return true;
  }
}

function keepsPart({ value, lease }: EtcdPut): boolean {
  return value === null || lease === null;
}

function tooMuch(): StoreRefusal {
  const limit = `${ETCD_LIMITS.visitedKeysMax} keys and return ${ETCD_LIMITS.entryBytesMax} bytes`;
  return new StoreRefusal(
    "LIMIT_EXCEEDED",
    `one operation may visit ${limit}: read large ranges in calls of their own`,
  );
}
