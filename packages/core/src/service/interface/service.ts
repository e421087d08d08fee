import type { Digest } from "../../kernel/ids.ts";
import type { Entries } from "../../state-tree/state-tree.ts";
import type { Json } from "../values/canonical-json.ts";
import type { BackgroundWork } from "./background-work.ts";
import type { EventFilter, Invocation } from "./invocation.ts";
import type { RecurringCommand } from "./recurrence.ts";
import type { Resource } from "./resources.ts";
import type { RulesName } from "./rules-name.ts";
import type { ServiceDescription } from "./service-description.ts";
import type { EntryWatcher, StateObserver } from "./state-observer.ts";
import type { StateView } from "./state-view.ts";

/** Identifies a service. The same commands lead to the same state only under the same version. */
export interface ServiceId {
  readonly name: string;
  readonly version: string;
}

/**
 * The replicated service: a deterministic state machine. The same operations in the same order must give the
 * same results and the same pages at every replica: no clock, no randomness, no IO, no dependence on platform
 * or locale.
 */
export interface Service {
  /** Optional. A service without an id runs only in a cluster whose genesis names no service. */
  readonly id?: ServiceId;
  /** What the service may use of a replica's machine. Nothing if absent. */
  readonly allow?: readonly Resource[] | undefined;
  /** The rules that the service's definition names, if it names any. */
  readonly rules?: RulesName | undefined;
  /** The commands that run by the calendar. A service that wraps another must forward this member. */
  readonly recurring?: readonly RecurringCommand[] | undefined;
  /** Set by the replica's host if queries may rely on running among the commands. */
  readonly readsWithSlot?: OrderedReads | undefined;
  /**
   * Executes one operation and returns its result. If the method throws, it must leave the state unchanged,
   * and the client gets the same failed outcome from every replica. {@link MalformedOperation} means that the
   * service does not know the operation. Only a test leaves `invocation` out. A service
   * that wraps another must pass `invocation` on. The caller must not change the result.
   */
  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array;
  /** Answers a question without changing the state. A throw becomes a failed outcome. */
  query(question: Uint8Array, invocation?: Invocation): Uint8Array;
  /**
   * Whether a client may read the events that a filter selects. Without this method, every client of the
   * cluster may. A replica calls the method for every page of events, outside the order, so it must not
   * change the state. A throw counts as false. A service that wraps another must forward this method.
   */
  mayReadEvents?(client: Digest, filter: EventFilter): boolean;
  readonly state: PagedState;
  /**
   * Lists the commands, queries and events of a service whose calls are JSON. A service that wraps another
   * should forward this method, with the level at which the version came into force.
   */
  describe?(versionLevel?: number): ServiceDescription;
}

/** The reads of a service that take a slot. A local read never does for these reasons. */
export interface OrderedReads {
  /** Whether all reads of clients that verify their results do. */
  readonly verified: boolean;
  /** Whether every linearizable read of this query does. */
  includes?(question: Uint8Array): boolean;
}

/** State cut into numbered pages, so that a checkpoint hashes and saves only what changed. */
export interface PagedState {
  /** How many pages there are now; a page may be empty. */
  readonly pageCount: number;
  /** The pages changed since the last call, in ascending order. After construction or `load`: every page. */
  takeDirty(): readonly number[];
  /** A page's bytes. They must depend only on the current state, not on its history. */
  page(index: number): Uint8Array;
  /** Replaces the whole state. The bytes were proven by a checkpoint certificate. */
  load(pages: readonly Uint8Array[]): void;
  /**
   * For a state that is a map and may grow large: moves all entries into `entries`, which holds the state
   * from then on. The replica then hashes, saves and transfers the entries itself and no longer asks for
   * pages. A state transfer replaces the content of `entries` without calling the service.
   */
  moveInto?(entries: Entries): void;
  /**
   * Tells the service the feature level and the founding data of its cluster, before the first command.
   * Throws a `ConfigurationError` if the service cannot run with these. The method is part of the state so
   * that it also reaches a service that a program has wrapped. With `continues`, the replica loads the state
   * of an earlier epoch next, so the service need not make a first state. A replica that cannot make its
   * service anew calls the method again when the level is raised.
   */
  setFeatureLevel?(featureLevel: number, founding?: Json, continues?: boolean): void;
  /**
   * Called when the replica takes a checkpoint or continues from one. Whatever the service keeps outside its
   * state must then be as it is at a replica that starts from that checkpoint.
   */
  readonly onCheckpoint?: (() => void) | undefined;
  /** Present for a state of collections. A state that wraps another must forward this member. */
  readonly background?: BackgroundWork | undefined;
  /** Present if `defineService` made the state. To be called between commands. Counts as no call's work. */
  readonly view?: (() => StateView) | undefined;
  /** Sets or removes the observer of all reads and writes. Without it, live queries run after every batch. */
  readonly observe?: ((observer: StateObserver | undefined) => void) | undefined;
  /** Present if the state consists of collections. */
  readonly entryWatchers?: Set<EntryWatcher> | undefined;
}

/** The service cannot parse the operation or query. The client is at fault, and the state is unchanged. */
export class MalformedOperation extends Error {
  override readonly name = "MalformedOperation";
}

/**
 * The arguments do not fit the schema of the command or query. The client is at fault and gets the message,
 * and the state is unchanged.
 */
export class InvalidArguments extends Error {
  override readonly name = "InvalidArguments";
}

/** The caller lacks the role that the command or query requires. The state is unchanged. */
export class MissingRole extends Error {
  override readonly name = "MissingRole";
}
