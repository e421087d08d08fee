import { NEWEST_FEATURE_LEVEL } from "../kernel/rules.ts";
import { DecodeError } from "../wire/reader.ts";
import { decodeJson, encodeJson } from "./canonical-json.ts";
import type { LayoutRules } from "./collections/layout-rules.ts";
import { ROOT_NAME } from "./draft.ts";
import type { InheritedMembers } from "./inherited-members.ts";
import type { Invocation } from "./invocation.ts";
import { copyData } from "./plain-data.ts";
import { CopyingTree } from "./released/copying-tree.ts";
import type { PagedState } from "./service.ts";
import { type RuleSet, type ServiceRules, serviceRulesOf } from "./service-rules.ts";
import { SnapshotPages, type Snapshotted } from "./snapshot-pages.ts";
import type { StateObserver } from "./state-observer.ts";
import type { StateView } from "./state-view.ts";
import { Transaction } from "./transaction.ts";

/** A service's state, which each command changes atomically. */
export interface HeldState<State> {
  /** The state as pages, for checkpoints. */
  readonly pages: PagedState;
  /** The cluster's rules. Set before the first command. */
  rules: StateRules;
  /** Throws a `ConfigurationError` if the state's declarations need a higher feature level. */
  setFeatureLevel?(featureLevel: number): void;
  /** Takes the key functions, conversions or serialization of an equal definition. */
  useFunctions?(functions: StateFunctions): void;
  /** Runs a command. If it throws, the state is as it was before. */
  change<Result>(
    run: (state: State) => Result,
    invocation?: Invocation,
    inherited?: InheritedMembers,
  ): Result;
  /** Runs a query. */
  read<Result>(run: (state: State) => Result, invocation?: Invocation, inherited?: InheritedMembers): Result;
}

/** The functions of a definition that its state calls. */
export interface StateFunctions {
  readonly rules?: LayoutRules | undefined;
  readonly snapshots?: Snapshots<object>;
}

/** The rules of a state that depend on the version and the feature level. */
export type StateRules = Pick<ServiceRules, "plainReferences" | "checkedOptions" | "undefinedMembers"> &
  Partial<ServiceRules>;

/** The rules for conversions: those of the level, with plain references, and with collections as the named rules have them. */
export function setupRulesAt(featureLevel: number | undefined, named?: RuleSet): StateRules {
  const { listableValues } = serviceRulesOf(featureLevel, named);
  return { ...serviceRulesOf(featureLevel), listableValues, plainReferences: true };
}

/** Serialization and deserialization of a state that is not plain data. */
export interface Snapshots<State> {
  /** Returns newly allocated bytes. Equal states must give equal bytes, regardless of their history. */
  readonly snapshot: (state: State) => Uint8Array;
  /** Deserializes a state. The result must share no memory with `bytes`. */
  readonly restore: (bytes: Uint8Array) => State;
}

/**
 * A state of plain data, whose snapshot is canonical JSON. The cost of a command depends on the data that it
 * touches. A query that tries to change the state throws.
 */
export class PlainState<State extends object> implements HeldState<State>, Snapshotted {
  readonly pages: SnapshotPages = Object.assign(new SnapshotPages(this), {
    view: (): StateView => ({ form: "plain", value: this.#tree.root }),
    observe: (observer: StateObserver | undefined): void => {
      this.#observer = observer;
    },
  });
  rules: StateRules = serviceRulesOf(NEWEST_FEATURE_LEVEL);
  #tree: CopyingTree;
  #observer: StateObserver | undefined;

  constructor(initial: State) {
    this.#tree = new CopyingTree(copyData(initial, ["state"]));
  }

  change<Result>(
    run: (state: State) => Result,
    invocation?: Invocation,
    inherited?: InheritedMembers,
  ): Result {
    const tree = this.#tree;
    const result = this.rules.plainReferences
      ? new Transaction(this.rules.undefinedMembers, invocation?.reserve, inherited, this.#observer).change(
          tree.root,
          (state) => run(state as State),
          this.rules.frozenValues,
        )
      : tree.change(() => run(tree.draft as State));
    if (!this.rules.plainReferences) this.#observer?.wrote(ROOT_NAME);
    this.pages.invalidate();
    return result;
  }

  read<Result>(run: (state: State) => Result, _?: Invocation, inherited?: InheritedMembers): Result {
    const tree = this.#tree;
    if (this.rules.plainReferences)
      return new Transaction(this.rules.undefinedMembers, undefined, inherited, this.#observer).read(
        tree.root,
        (state) => run(state as State),
      );
    this.#observer?.read(ROOT_NAME);
    return tree.read(() => run(tree.draft as State));
  }

  snapshot(): Uint8Array {
    return encodeJson(this.#tree.root);
  }

  restore(bytes: Uint8Array): void {
    const state = decodeJson(bytes);
    if (typeof state !== "object" || state === null) throw new DecodeError("a state is an object or a list");
    checkCanonical(bytes, encodeJson(state));
    this.#tree = new CopyingTree(state);
  }
}

/**
 * A state of any type, with the service's own serialization. A snapshot of the whole state is taken after
 * every command, so that a command that leaves an unserializable state fails, instead of a later checkpoint.
 * With `plainReferences`, every command and query gets a newly restored state, so neither a query nor a
 * retained reference can change the state. Without that feature, the state is restored only after a command
 * throws.
 */
export class CustomState<State> implements HeldState<State>, Snapshotted {
  readonly pages: SnapshotPages = Object.assign(new SnapshotPages(this), {
    view: (): StateView => ({ form: "custom", value: this.#snapshots.restore(copyOf(this.#bytes)) }),
  });
  #snapshots: Snapshots<State>;
  rules: StateRules = serviceRulesOf(NEWEST_FEATURE_LEVEL);
  #bytes: Uint8Array = new Uint8Array(0);
  #state!: State;

  /** Without `initial`, pages must be loaded before the first command or query. */
  constructor(snapshots: Snapshots<State>, initial?: () => State) {
    this.#snapshots = snapshots;
    if (initial === undefined) return;
    this.#bytes = snapshots.snapshot(initial());
    this.#state = snapshots.restore(copyOf(this.#bytes));
  }

  useFunctions({ snapshots }: StateFunctions): void {
    this.#snapshots = snapshots as unknown as Snapshots<State>;
  }

  change<Result>(run: (state: State) => Result, invocation?: Invocation): Result {
    try {
      const result = this.read(run);
      const bytes = this.#snapshots.snapshot(this.#state);
      invocation?.reserve?.(bytes.length - this.#bytes.length);
      this.#bytes = bytes;
      this.pages.invalidate();
      return result;
    } catch (error) {
      this.#state = this.#snapshots.restore(copyOf(this.#bytes));
      throw error;
    }
  }

  read<Result>(run: (state: State) => Result): Result {
    if (this.rules.plainReferences) this.#state = this.#snapshots.restore(copyOf(this.#bytes));
    return run(this.#state);
  }

  snapshot(): Uint8Array {
    return this.#bytes;
  }

  restore(bytes: Uint8Array): void {
    const state = this.#snapshots.restore(copyOf(bytes));
    checkCanonical(bytes, this.#snapshots.snapshot(state));
    this.#state = state;
    this.#bytes = copyOf(bytes);
  }
}

/** Copies bytes. `slice` would not do, because on a Buffer it returns a view. */
function copyOf(bytes: Uint8Array): Uint8Array {
  // biome-ignore lint/style/noRestrictedGlobals: in a realm, the bare name is the process's unfrozen class.
  return new globalThis.Uint8Array(bytes);
}

function checkCanonical(bytes: Uint8Array, again: Uint8Array): void {
  if (bytes.length !== again.length || bytes.some((byte, index) => byte !== again[index])) {
    throw new DecodeError("a snapshot in a second spelling");
  }
}
