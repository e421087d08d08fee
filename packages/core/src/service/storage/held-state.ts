import type { Invocation } from "../interface/invocation.ts";
import type { PagedState } from "../interface/service.ts";
import type { LayoutRules } from "./collection-rules.ts";
import type { StoredJobs } from "./stored-jobs.ts";

/** A service's state, which each command changes atomically. */
export interface HeldState<State> {
  /** The state as pages, for checkpoints. */
  readonly pages: PagedState;
  /** Present for collections, at a feature level with jobs. */
  readonly jobs?: StoredJobs | undefined;
  /** Takes the key functions, conversions or serialization of an equal definition. */
  useFunctions?(functions: StateFunctions): void;
  /** Stores and counts as this feature level does, from the next call on. */
  useLevel?(featureLevel: number): void;
  /** Runs a command. If it throws, the state is as it was before. */
  change<Result>(run: (state: State) => Result, invocation?: Invocation): Result;
  /** The encoded keys and values that the running command has written; "unreadable" for a change in a user's encoding. */
  pendingWrites(): readonly (string | Uint8Array)[] | "unreadable";
  /** Runs a query. */
  read<Result>(run: (state: State) => Result, invocation?: Invocation): Result;
}

/** The functions of a definition that its state calls. */
export interface StateFunctions {
  readonly rules?: LayoutRules | undefined;
  readonly snapshots?: Snapshots<object>;
}

/** Serialization and deserialization of a state that is not plain data. */
export interface Snapshots<State> {
  /** Returns newly allocated bytes. Equal states must give equal bytes, regardless of their history. */
  readonly snapshot: (state: State) => Uint8Array;
  /** Deserializes a state. The result must share no memory with `bytes`. */
  readonly restore: (bytes: Uint8Array) => State;
}
