import type { Invocation } from "../interface/invocation.ts";
import type { PagedState } from "../interface/service.ts";
import { type RuleSet, type ServiceRules, serviceRulesOf } from "../interface/service-rules.ts";
import type { StateObserver } from "../interface/state-observer.ts";
import type { LayoutRules } from "./collection-rules.ts";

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
  change<Result>(run: (state: State) => Result, invocation?: Invocation, begin?: BeginAccess): Result;
  /** Runs a query. */
  read<Result>(run: (state: State) => Result, invocation?: Invocation, begin?: BeginAccess): Result;
}

/** Begins one command or query on a tree of plain data. */
export type BeginAccess = (observer: StateObserver | undefined) => {
  change<Result>(root: object, run: (state: object) => Result, freezes?: boolean): Result;
  read<Result>(root: object, run: (state: object) => Result): Result;
};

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
  const { listableValues, currentRules } = serviceRulesOf(featureLevel, named);
  return { ...serviceRulesOf(featureLevel, "unnamed"), listableValues, currentRules, plainReferences: true };
}

/** Serialization and deserialization of a state that is not plain data. */
export interface Snapshots<State> {
  /** Returns newly allocated bytes. Equal states must give equal bytes, regardless of their history. */
  readonly snapshot: (state: State) => Uint8Array;
  /** Deserializes a state. The result must share no memory with `bytes`. */
  readonly restore: (bytes: Uint8Array) => State;
}
