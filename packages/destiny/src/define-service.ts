import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import type {
  Answer,
  Arguments as ArgumentsOf,
  CommandsOver,
  NoFunctions,
  QueriesOver,
  WithoutAssumedArguments,
} from "@destiny/core/service/calling/call-types";
import type { ChannelKinds, NamingChannels } from "@destiny/core/service/calling/channel-types";
import { partsOf } from "@destiny/core/service/calling/checked-function";
import type { AnyEvents, EventKinds, EventsOf } from "@destiny/core/service/calling/event-kinds";
import type {
  CollectionKinds,
  Collections,
  ConvertEach,
  RepairEach,
} from "@destiny/core/service/collections/collection";
import type { AccessKeys, NamingAccess } from "@destiny/core/service/defining/attachment-access";
import {
  type AnyDefinition,
  buildService,
  type CollectionsDefinition,
  type ConvertCollections,
  type ConvertState,
  type DefinedService,
  type Holding,
  type ServiceDefinition,
} from "@destiny/core/service/defining/define-service";
import { revertedDefinition } from "@destiny/core/service/defining/reverted-definition";
import type { Collection } from "@destiny/core/service/interface/collection-types";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { withVersion } from "@destiny/core/service/interface/version-tag";
import type { Contract } from "@destiny/core/service/versions/contract";
import type { Compatibility, Signatures } from "@destiny/core/service/versions/from-previous";
import type { Call } from "./call.ts";
import type { Connection } from "./connection.ts";
import { DEFINITION_SITES } from "./definition-sites.ts";
import { badArgument } from "./errors.ts";
import type { CallOptions, Operation } from "./transport.ts";

/** What was passed to a call: nothing, or one argument. */
type Arguments = readonly unknown[];

/**
 * The functions of a service as a client calls them: without the state and the context, and with a promise of
 * what they return. Internal commands are left out.
 */
export type Calls<Functions> = {
  readonly [Name in keyof Functions & string as Functions[Name] extends { readonly isInternal: true }
    ? never
    : Name]: (...args: ArgumentsOf<Functions[Name]>) => Call<Answer<Functions[Name]>>;
};

/**
 * A service: replicas run it, and clients call it through a connection, `await ledger(db).transfer({ … })`.
 */
export type Service<Commands, Queries, Events = AnyEvents, State = unknown> = DefinedService<
  Commands,
  Queries,
  Events,
  State
> &
  ((connection: Pick<Connection, "execute">, options?: CallOptions) => Calls<Commands> & Calls<Queries>);

/** Lets TypeScript infer the commands' names before it checks the commands. */
interface Naming<Names extends PropertyKey> {
  readonly commands: Record<Names, unknown>;
}

/** The functions of a definition, which may assume nothing of an argument that they do not check. */
interface Checking<Commands, Queries> {
  readonly commands: WithoutAssumedArguments<Commands>;
  readonly queries?: WithoutAssumedArguments<Queries>;
}

/**
 * TypeScript first tries all overloads with stricter rules, which a conversion with `any` fails. A definition with
 * collections must not pass as a plain one then, because that would fix the types of its functions' parameters.
 */
interface WithoutCollections {
  readonly collections?: undefined;
}

/** The names that `schedule` takes: any text, if the commands' names are not known. */
type Schedulable<Names> = [Names] extends [never] ? string : NoInfer<Names>;

/**
 * Makes a replicated service of functions over a state. State, arguments and results are plain data, as JSON
 * has it. Commands change the state in place; one that throws changes nothing. Queries only read. Every
 * replica executes them and must come to the same result, so they are synchronous and do no input or output.
 * The third parameter has the caller and the agreed time. Inside them `Date.now()` and `Math.random()` give
 * agreed values, while other clocks and random sources, timers and the locale throw. An async function is a
 * type error, and a replica refuses it. A state that may outgrow memory is defined by `collections`.
 */
export function defineService<
  Kinds extends CollectionKinds,
  Commands extends object,
  Queries extends object = NoFunctions,
  Events extends EventKinds = EventKinds,
  Founding = unknown,
  Old = unknown,
  Before = unknown,
  Names extends PropertyKey = never,
  const Role extends string = string,
  Access extends AccessKeys = never,
  const Channels extends ChannelKinds = never,
  const Jobs = unknown,
>(
  definition: CollectionsDefinition<
    Kinds,
    Commands,
    Queries,
    Events,
    Founding,
    Old,
    Before,
    Schedulable<Names>,
    Role,
    Access,
    Channels,
    Jobs
  > &
    Naming<Names> &
    Checking<Commands, Queries> &
    NamingChannels<Channels> &
    NamingAccess<Access>,
): Service<Commands, Queries, EventsOf<Events, "output">, Collections<Kinds>>;
export function defineService<
  State extends object,
  Commands extends object,
  Queries extends object = NoFunctions,
  Events extends EventKinds = EventKinds,
  Founding = unknown,
  Old = unknown,
  Before = unknown,
  Names extends PropertyKey = never,
  const Role extends string = string,
  Access extends AccessKeys = never,
  const Channels extends ChannelKinds = never,
>(
  definition: ServiceDefinition<
    State,
    Commands,
    Queries,
    Events,
    Founding,
    Old,
    Before,
    Schedulable<Names>,
    Role,
    Access,
    Channels
  > &
    WithoutCollections &
    Naming<Names> &
    Checking<Commands, Queries> &
    NamingChannels<Channels> &
    NamingAccess<Access>,
): Service<Commands, Queries, EventsOf<Events, "output">, State>;
/** Either form. TypeScript reports only the error of the last overload, which must therefore know both. */
export function defineService<
  Kinds extends CollectionKinds,
  State extends object,
  Commands extends object,
  Queries extends object = NoFunctions,
  Events extends EventKinds = EventKinds,
  Founding = unknown,
  Old = unknown,
  Before = unknown,
  Names extends PropertyKey = never,
  const Role extends string = string,
  Access extends AccessKeys = never,
  const Channels extends ChannelKinds = never,
  const Jobs = unknown,
>(
  definition: (
    | CollectionsDefinition<
        Kinds,
        Commands,
        Queries,
        Events,
        Founding,
        Old,
        Before,
        Schedulable<Names>,
        Role,
        Access,
        Channels,
        Jobs
      >
    | (ServiceDefinition<
        State,
        Commands,
        Queries,
        Events,
        Founding,
        Old,
        Before,
        Schedulable<Names>,
        Role,
        Access,
        Channels
      > &
        WithoutCollections)
  ) &
    Naming<Names> &
    Checking<Commands, Queries> &
    NamingChannels<Channels> &
    NamingAccess<Access>,
): Service<Commands, Queries, EventsOf<Events, "output">>;
export function defineService(definition: AnyDefinition): Service<CommandsOver<object>, QueriesOver<object>> {
  return callableService(definition);
}

function callableService(
  definition: AnyDefinition,
  sameAs?: Contract,
): Service<CommandsOver<object>, QueriesOver<object>> {
  const defined = buildService(definition, sameAs, callableService);
  const commands = Object.entries(definition.commands)
    .filter(([, each]) => partsOf(each).isInternal !== true)
    .map(([name]) => name);
  const queries = Object.keys(definition.queries ?? {});
  if ([...commands, ...queries].includes("then")) {
    throw new TypeError(`${definition.name} has a function called then: await would take it for a promise`);
  }
  const tag = withVersion(new Uint8Array(0), defined.version);
  const operationOf = (kind: OperationKind, call: Uint8Array): Operation => {
    // One array is made, because allocating it is the largest cost of encoding a short call.
    const bytes = new Uint8Array(1 + call.length + tag.length);
    bytes[0] = kind;
    bytes.set(call, 1);
    bytes.set(tag, 1 + call.length);
    return { bytes };
  };
  const bind = (connection: Pick<Connection, "execute">, options?: CallOptions): object => {
    const calls = (names: readonly string[], kind: OperationKind, encode: typeof defined.command) =>
      names.map((name) => [
        name,
        (...args: Arguments) =>
          connection.execute(
            () => operationOf(kind, encode(name, ...(single(name, args) as []))),
            { encoding: "json", decode: (result) => defined.decode(name, result) },
            options,
          ),
      ]);
    return Object.fromEntries([
      ...calls(commands, OperationKind.Command, defined.command),
      ...calls(queries, OperationKind.Query, defined.query),
    ]);
  };
  // Defined and not assigned: a function's own name is read-only.
  const service = Object.defineProperties(bind, Object.getOwnPropertyDescriptors(defined));
  definitions.set(service, definition);
  DEFINITION_SITES.set(service, new Error("defined"));
  return service as never;
}

/** The definition of each service, for {@link revertTo}. */
const definitions = new WeakMap<object, AnyDefinition>();

/**
 * The version that {@link revertTo} makes. `convert` or `convertEach` turns the data of `previous` back, if
 * the earlier version cannot read that data.
 */
interface Reversion<Old, State, Before = unknown, Own extends Signatures = Signatures>
  extends Compatibility<Before, Own> {
  readonly version: string | number;
  /** The version in force, which is to be taken back. */
  readonly previous: Holding<Old, Before>;
  readonly convert?: NoInfer<
    State[keyof State] extends Pick<Collection<unknown, never>, "size" | "has"> & { page(): unknown }
      ? ConvertCollections<Old, State>
      : ConvertState<Old, State>
  >;
  readonly convertEach?: NoInfer<ConvertEach<Old, State>>;
  readonly repairEach?: NoInfer<RepairEach<State>>;
}

const REVERSION_NAMES: OptionNames<Reversion<never, never>> = {
  version: true,
  previous: true,
  convertsFrom: true,
  oldSealed: true,
  convert: true,
  fromPrevious: true,
  unversioned: true,
  convertEach: true,
  repairEach: true,
};

/**
 * Makes a further version with the commands and queries of an earlier one, to which a cluster is upgraded
 * after a bad release: `revertTo(v1, { version: "3", previous: v2 })`. The new version keeps the collections
 * that only `previous` has, and takes the calls and events of the earlier version unchanged.
 */
export function revertTo<Commands, Queries, Events, State, Old, Before = unknown>(
  earlier: Service<Commands, Queries, Events, State>,
  reversion: Reversion<Old, State, Before, Signatures<Commands, Queries, Events>>,
): Service<Commands, Queries, Events, State> {
  checkOptionNames(reversion, REVERSION_NAMES, (message) => new TypeError(`revertTo: ${message}`));
  return callableService(
    revertedDefinition(definitions.get(earlier), reversion as never),
    earlier.contract,
  ) as never;
}

/** The arguments, if they are as many as a function of a service takes. */
function single(name: string, args: Arguments): Arguments {
  if (args.length <= 1) return args;
  throw badArgument(
    `${name} takes one argument: put several values into an object, and options into service(connection, options)`,
  );
}
