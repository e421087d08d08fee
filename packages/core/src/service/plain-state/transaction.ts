import type { Invocation } from "../interface/invocation.ts";
import type { StateObserver } from "../interface/state-observer.ts";
import { type Json, PlainDataError, type Step } from "../values/canonical-json.ts";
import { checkData, copyOf } from "../values/checked-data.ts";
import { StateOutsideCommandError } from "../values/data-errors.ts";
import { freezeData } from "../values/freeze-data.ts";
import { countAccess, countSize } from "../values/function-guard.ts";
import { countJson } from "../values/json-writer.ts";
import { encodeData, withPath } from "../values/plain-data.ts";
import { ACCESS_STEPS, SIZE_STEPS } from "../values/work.ts";
import type { Draft, DraftOwner, Location } from "./draft.ts";
import { Growth } from "./growth.ts";
import { ListDraft } from "./list-draft.ts";
import { ObjectDraft } from "./object-draft.ts";

/**
 * One command or query on a tree of plain data. The function sees the stored objects through proxies that
 * keep an undo log, and sees the objects that it creates as they are, so references behave as they do on
 * plain objects. When a command returns, the values that it assigned are checked and copied. The stored state
 * is therefore always a tree that shares nothing with the service's variables. A transaction is used once.
 * The cost depends on what the function touches, not on the size of the state.
 */
export class Transaction implements DraftOwner {
  readonly growth: Growth | undefined;
  readonly observer: StateObserver | undefined;
  queryObserver: StateObserver | undefined;
  readonly #reserve: Invocation["reserve"];
  /** The draft of each stored object that was read. Both the object and its proxy are keys for the draft. */
  readonly #drafts = new Map<object, Draft>();
  readonly #changed = new Set<Draft>();
  /**
   * The objects that the command assigned: new objects, and stored objects that it moved or put in a second
   * place.
   */
  readonly #assignedObjects = new Set<unknown>();
  readonly #undoSteps: (() => void)[] = [];
  #mode: "write" | "read" | "ended" = "read";

  /** `reserve` is that of the invocation. */
  constructor(observer?: StateObserver, reserve?: Invocation["reserve"]) {
    this.observer = observer;
    this.#reserve = reserve;
    this.growth = reserve && new Growth((value) => this.unwrap(value));
  }

  /**
   * Runs a command. If the command throws, or leaves anything but plain data in the state, all its changes
   * are undone. The objects that the command has made and stored are frozen.
   */
  change<Result>(root: object, run: (state: object) => Result): Result {
    try {
      this.#mode = "write";
      const result = run(this.#createDraft(root, null));
      this.#mode = "read";
      this.#commit();
      return result;
    } catch (error) {
      for (const undo of this.#undoSteps.reverse()) undo();
      throw error;
    } finally {
      this.#mode = "ended";
      if (this.#assignedObjects.size > 0) freezeData(this.#assignedObjects, this.#drafts);
    }
  }

  /** Runs a query. A change throws a {@link PlainDataError}. */
  read<Result>(root: object, run: (state: object) => Result): Result {
    this.queryObserver = this.observer;
    try {
      return run(this.#createDraft(root, null));
    } finally {
      this.#mode = "ended";
    }
  }

  /** The keys and the values that the running command has assigned, as JSON. */
  assigned(): Uint8Array[] {
    return [...this.#changed]
      .filter((draft) => draft.isInPlace())
      .flatMap((draft) =>
        [...draft.changedKeys()].flatMap((key) =>
          [key, (draft.target as Record<Step, unknown>)[key] ?? null].map((each) =>
            encodeData(each, [...draft.path, key]),
          ),
        ),
      );
  }

  checkReadable(): void {
    if (this.#mode === "ended") throw new StateOutsideCommandError();
    countAccess(ACCESS_STEPS.member);
    countSize(SIZE_STEPS.access);
  }

  checkWritable(): void {
    this.checkReadable();
    if (this.#mode === "read") throw new PlainDataError("a query does not change the state");
    countAccess(ACCESS_STEPS.change);
    countSize(SIZE_STEPS.change);
  }

  expose(value: unknown, parent: Draft, key: string): unknown {
    if (typeof value !== "object" || value === null) return value;
    const draft = this.#drafts.get(value);
    if (draft !== undefined) return draft.proxy;
    return this.#assignedObjects.has(value) ? value : this.#createDraft(value, { parent, key });
  }

  unwrap(value: unknown): unknown {
    return typeof value === "object" && value !== null ? (this.#drafts.get(value)?.target ?? value) : value;
  }

  record(draft: Draft, values: readonly unknown[], undo: () => void): void {
    for (const value of values)
      if (typeof value === "object" && value !== null) this.#assignedObjects.add(value);
    this.#changed.add(draft);
    this.#undoSteps.push(undo);
    if (this.observer !== undefined) draft.reportChange(this.observer);
    for (const value of values)
      if (typeof value === "string") countAccess(value.length * ACCESS_STEPS.character);
  }

  #createDraft(target: object, location: Location | null): object {
    countAccess(ACCESS_STEPS.object);
    const draft = Array.isArray(target)
      ? new ListDraft(this, target, location)
      : new ObjectDraft(this, target as Record<string, unknown>, location);
    this.#drafts.set(target, draft).set(draft.proxy, draft);
    return draft.proxy;
  }

  /**
   * Validates the values that the command assigned, replaces assigned objects by copies, and deletes members
   * that are undefined. All values are checked before the first is stored, because the undo log does not
   * cover these writes.
   */
  #commit(): void {
    const replacements: Replacement[] = [];
    for (const draft of this.#changed) {
      // An object that was moved or removed is skipped. If it is still in the state, it is copied at its new
      // position.
      if (!draft.isInPlace()) continue;
      for (const key of draft.changedKeys()) this.#check(draft, key, replacements);
    }
    if (this.growth !== undefined) this.#reserve?.(this.growth.total(this.#changed), true);
    for (const [target, key, copy] of replacements) {
      if (copy === undefined) delete target[key];
      else target[key] = copy;
    }
  }

  #check(draft: Draft, key: Step, replacements: Replacement[]): void {
    const target = draft.target as Record<string, unknown>;
    const value = target[key];
    const reading = { dropsUndefined: true, isCounted: true };
    try {
      if (value === undefined && !Array.isArray(target)) {
        replacements.push([target, key, undefined]);
      } else if (typeof value !== "object") {
        checkData(value, reading);
      } else if (this.#assignedObjects.has(value)) {
        const reveal = (each: object): object => {
          countSize(SIZE_STEPS.container);
          return this.unwrap(each) as object;
        };
        const data = checkData(value, { ...reading, reveal }, draft.depth + 1);
        countJson(data);
        replacements.push([target, key, copyOf(data)]);
      }
    } catch (error) {
      throw withPath(PlainDataError.within(key, error), draft.path);
    }
  }
}

/** A value that a commit stores. Undefined deletes the member. */
type Replacement = readonly [target: Record<string, unknown>, key: Step, copy: Json | undefined];
