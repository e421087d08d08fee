import type {
  CommandsOver,
  DefinedContext,
  DefinedQueryContext,
  QueriesOver,
  Synchronous,
} from "../calling/call-types.ts";
import type { ChannelKinds, SendsOn } from "../calling/channel-types.ts";
import type { EventKinds, EventsOf } from "../calling/event-kinds.ts";
import type { JobsOver, Starts } from "../calling/job-types.ts";
import type {
  CollectionKinds,
  Collections,
  ConvertEach,
  Earlier,
  RepairEach,
} from "../collections/collection.ts";
import type { ServiceLimits } from "../interface/call-limits.ts";
import type { Resource } from "../interface/resources.ts";
import type { RulesName } from "../interface/rules-name.ts";
import type { Snapshots } from "../storage/held-state.ts";
import type { DeclaredRefusal } from "../values/refusal.ts";
import type { StandardSchema } from "../values/standard-schema.ts";
import type { Compatibility, Signatures } from "../versions/from-previous.ts";
import type { ServiceVersion } from "../versions/versions.ts";
import type { AttachmentAccess, ErasesWith } from "./attachment-access.ts";
import type { Recurring } from "./recurring.ts";

/** A version of a service whose functions get this state. */
export interface Holding<State, Types = unknown> extends ServiceVersion {
  /** Exists only for type inference, and is never set. */
  readonly stateType?: State;
  /** Exists only for type inference, and is never set. */
  readonly signatureTypes?: Types;
}

/** The members that {@link ServiceDefinition} and {@link CollectionsDefinition} share. */
interface CommonDefinition<
  State,
  Commands,
  Queries,
  Events,
  Founding,
  Old,
  Before,
  Names,
  Role,
  Access,
  Channels,
  Jobs = unknown,
> extends Compatibility<Before, Signatures<Commands, Queries, EventsOf<Events, "output">>> {
  readonly name: string;
  /**
   * The version of the service, `1` if absent. Raise the version when the same commands would lead to
   * another state or to other results. A cluster runs the version that it was made for, until `destiny
   * upgrade` activates a later one.
   */
  readonly version?: string | number;
  /**
   * Not needed. `"0.7"` means the same as nothing, and a version with another name can only be a `previous`.
   */
  readonly rules?: RulesName;
  /** Changes the limit of one call's work. Other clients wait while a call runs. */
  readonly limits?: ServiceLimits;
  /**
   * The version before this one, as `defineService` returned it. A replica runs that version until the
   * cluster is upgraded. If absent, version N follows the file that `destiny build` has
   * written for version N − 1.
   */
  readonly previous?: Holding<Old, Before>;
  /** Checks the founding data (`destiny init --with FILE`). `initial` gets the schema's output. */
  readonly founding?: StandardSchema<unknown, Founding>;
  /**
   * The types of events, each declared by `event<Data>()` or by a schema. A service that declares none may
   * emit any.
   */
  readonly events?: Events;
  /** The roles of users. Each command and query then names its `role`, or says `anyone: true`. */
  readonly roles?: readonly Role[];
  /**
   * The internal commands that run by the calendar, such as `{ closeMonth: { cron: "0 2 1 * *", timeZone: "UTC" } }`.
   * Each gets an `Occurrence` as its argument.
   */
  readonly recurring?: NoInfer<Recurring<Commands>>;
  /** Lets clients upload attachments, and says who may download them. */
  readonly attachments?: NoInfer<AttachmentAccess<State, DefinedQueryContext<Role>>>;
  /** The ways by which commands send messages to the organisations' own systems, with `context.send`. */
  readonly channels?: NoInfer<ChannelKinds<Names>>;
  /**
   * The reasons for which the service refuses calls, each made by `refusal`. `/openapi.json` describes them.
   */
  readonly refusals?: readonly DeclaredRefusal[];
  /**
   * What this version may use of a replica's machine. Its author must ensure that all replicas get the same
   * results.
   */
  readonly allow?: readonly Resource[];
  readonly commands: Commands &
    CommandsOver<
      NoInfer<State>,
      EventsOf<NoInfer<Events>, "input">,
      Names,
      ErasesWith<Access> | SendsOn<NoInfer<Channels>> | Starts<NoInfer<Jobs>>,
      NoInfer<Role>
    > &
    Synchronous<Commands>;
  readonly queries?: Queries & QueriesOver<State, NoInfer<Role>> & Synchronous<Queries>;
}

/**
 * A service as its author writes it. State, arguments and results are plain data (see `canonical-json.ts`).
 * Commands change the state in place, and a command that throws changes nothing. Queries only read. All
 * functions must be synchronous and deterministic.
 *
 * Types do not bind a dishonest client, so a command should have a schema, or check its arguments and throw.
 * The client gets the message of an `Error` or of your own error class. For a `TypeError`, a `RangeError` and
 * the like the client gets only the class, because the runtime throws these too, with messages that differ
 * between its versions.
 */
export interface ServiceDefinition<
  State extends object,
  Commands extends object,
  Queries extends object,
  Events extends EventKinds = EventKinds,
  Founding = void,
  Old = unknown,
  Before = unknown,
  Names = string,
  Role = string,
  Access = never,
  Channels = never,
> extends CommonDefinition<
    State,
    Commands,
    Queries,
    Events,
    Founding,
    Old,
    Before,
    Names,
    Role,
    Access,
    Channels
  > {
  /**
   * The state of a new cluster. Annotate the parameter, or TypeScript cannot infer the state inside
   * `command(…)` and `query(…)`.
   */
  readonly initial: (founding: Founding) => State;
  /**
   * Serializes the state. Needed, with `restore`, only if the state is not plain data. It runs after every
   * command.
   */
  readonly snapshot?: Snapshots<State>["snapshot"];
  readonly restore?: Snapshots<State>["restore"];
  /**
   * Turns the state of `previous` into this version's, once, at the upgrade. Returns the new state, or
   * changes the old one in place.
   */
  readonly convert?: NoInfer<ConvertState<Old, State>>;
}

/** The conversion of a state without collections. */
export type ConvertState<Old, State> = (
  state: Earlier<Old> & Partial<Omit<State, keyof Old>>,
  // biome-ignore lint/suspicious/noConfusingVoidType: a conversion that works in place has no return statement.
) => State | void;

/** The conversion of collections. */
export type ConvertCollections<Old, State> = (
  state: State & {
    [Name in Exclude<keyof Old, keyof State> as Old[Name] extends { page(): unknown }
      ? Name
      : never]: Old[Name];
  },
  before: Earlier<Old>,
) => void;

/**
 * A service whose state is in collections: maps from keys to plain data, which may be larger than memory. The
 * cost of a checkpoint depends only on the changes. For everything else see {@link ServiceDefinition}.
 */
export interface CollectionsDefinition<
  Kinds extends CollectionKinds,
  Commands extends object,
  Queries extends object,
  Events extends EventKinds = EventKinds,
  Founding = void,
  Old = unknown,
  Before = unknown,
  Names = string,
  Role = string,
  Access = never,
  Channels = never,
  Jobs = unknown,
> extends CommonDefinition<
    Collections<Kinds>,
    Commands,
    Queries,
    Events,
    Founding,
    Old,
    Before,
    Names,
    Role,
    Access,
    Channels,
    Jobs
  > {
  readonly collections: Kinds;
  /** Work on all entries of a collection or an index, which a command begins with `context.startJob`. */
  readonly jobs?: JobsOver<
    Jobs,
    Collections<Kinds>,
    DefinedContext<
      EventsOf<Events, "input">,
      Names,
      ErasesWith<Access> | SendsOn<Channels> | Starts<Jobs>,
      Role
    >
  >;
  /** Fills the collections of a new cluster. */
  readonly initial?: (collections: Collections<Kinds>, founding: Founding) => void;
  /**
   * Turns the data of `previous` into this version's, once, at the upgrade. `state` has the collections of
   * both versions, and one that this version lacks must be empty afterwards. `before` shows the data as it
   * was before the conversion. For large data, use `convertEach`. After a version without collections, `before` is
   * that version's state, of any size, and the function copies it into the empty collections.
   */
  readonly convert?: NoInfer<ConvertCollections<Old, Collections<Kinds>>>;
  /**
   * Converts collections of any size while the cluster serves:
   * `{ prices: (euros) => ({ cents: euros * 100 }) }`. A function runs when an entry is read, and in the
   * background. Its result must depend only on its arguments.
   */
  readonly convertEach?: NoInfer<ConvertEach<Old, Collections<Kinds>>>;
  /**
   * Gives this version's value to each entry for which `convertEach` of this or an earlier version has
   * failed.
   */
  readonly repairEach?: NoInfer<RepairEach<Collections<Kinds>>>;
}

/** Either form of definition, with the type parameters erased. */
export type AnyDefinition =
  | ServiceDefinition<object, CommandsOver<object>, QueriesOver<object>, EventKinds, unknown>
  | CollectionsDefinition<CollectionKinds, CommandsOver<object>, QueriesOver<object>, EventKinds, unknown>;
