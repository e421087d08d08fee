import { checkOptionNames, type OptionNames } from "../../kernel/options.ts";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import type {
  Answer,
  Arguments,
  CommandsOver,
  Name,
  NoFunctions,
  QueriesOver,
  Synchronous,
} from "../calling/call-types.ts";
import { type AnyFunction, type FunctionParts, partsOf } from "../calling/checked-function.ts";
import type { AnyEvents, EventKinds, EventsOf } from "../calling/event-kinds.ts";
import type { CollectionKinds, Collections, ConvertEach, RepairEach } from "../collections/collection.ts";
import { CollectionsState } from "../collections/collections-state.ts";
import { layoutRulesOf } from "../collections/layout-rules.ts";
import { callLimitsOf, type ServiceLimits } from "../interface/call-limits.ts";
import { checkResources, type Resource } from "../interface/resources.ts";
import type { Service, ServiceId } from "../interface/service.ts";
import type { ServiceDescription } from "../interface/service-description.ts";
import { checkRulesName, type RulesName, serviceRulesOf } from "../interface/service-rules.ts";
import { CustomState, PlainState } from "../plain-state/whole-states.ts";
import { type Snapshots, setupRulesAt } from "../storage/held-state.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { encodeWrapped } from "../values/plain-data.ts";
import { checkRefusals, type DeclaredRefusal } from "../values/refusal.ts";
import { checkSchema, isSchema, type StandardSchema } from "../values/standard-schema.ts";
import { type Contract, contractOf } from "../versions/contract.ts";
import { PLAIN_SNAPSHOTS, rulesIn, type StoredForm } from "../versions/conversion.ts";
import type { Compatibility, Signatures } from "../versions/from-previous.ts";
import { withReversions } from "../versions/reversion.ts";
import { checkSuccession, type ServiceVersion } from "../versions/versions.ts";
import { describeService } from "./describe-service.ts";
import { type Beginning, parameterAt } from "./founding.ts";
import { TypedService } from "./typed-service.ts";

/** A version of a service whose functions get this state. */
export interface Holding<State, Types = unknown> extends ServiceVersion {
  /** Exists only for type inference, and is never set. */
  readonly stateType?: State;
  /** Exists only for type inference, and is never set. */
  readonly signatureTypes?: Types;
}

/** The members that {@link ServiceDefinition} and {@link CollectionsDefinition} share. */
interface CommonDefinition<State, Commands, Queries, Events, Founding, Old, Before, Names, Rules>
  extends Compatibility<Before, Signatures<Commands, Queries, EventsOf<Events, "output">>> {
  readonly name: string;
  /**
   * The version of the service, `1` if absent. Raise the version when the same commands would lead to
   * another state or to other results. A cluster runs the version that it was made for, until `destiny
   * upgrade` activates a later one.
   */
  readonly version?: string | number;
  /**
   * The release of Destiny whose behaviour this version's functions get. Name the newest, `"0.7"`, which needs
   * feature level 7. Without a name, a version keeps the behaviour under which it came into force.
   */
  readonly rules?: RulesName;
  /** Changes the limit of one call's work. Other clients wait while a call runs. Needs the rules `"0.7"`. */
  readonly limits?: ServiceLimits;
  /**
   * The version before this one, as `defineService` returned it. A replica runs that version until the
   * cluster is upgraded.
   */
  readonly previous?: Holding<Old, Before>;
  /** Checks the founding data (`destiny init --with FILE`). `initial` gets the schema's output. */
  readonly founding?: StandardSchema<unknown, Founding>;
  /**
   * The types of events, each declared by `event<Data>()` or by a schema. A service that declares none may
   * emit any.
   */
  readonly events?: Events;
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
    CommandsOver<NoInfer<State>, EventsOf<NoInfer<Events>, "input">, Names, Rules> &
    Synchronous<Commands>;
  readonly queries?: Queries & QueriesOver<State> & Synchronous<Queries>;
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
  Rules = "0.7",
> extends CommonDefinition<State, Commands, Queries, Events, Founding, Old, Before, Names, Rules> {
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
// biome-ignore lint/suspicious/noConfusingVoidType: a conversion that works in place has no return statement.
export type ConvertState<Old, State> = (state: Old & Partial<Omit<State, keyof Old>>) => State | void;

/** The conversion of collections. */
export type ConvertCollections<Old, State> = (state: State & Omit<Old, keyof State>, before: Old) => void;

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
  Rules = "0.7",
> extends CommonDefinition<
    Collections<Kinds, Rules>,
    Commands,
    Queries,
    Events,
    Founding,
    Old,
    Before,
    Names,
    Rules
  > {
  readonly collections: Kinds;
  /** Fills the collections of a new cluster. */
  readonly initial?: (collections: Collections<Kinds, Rules>, founding: Founding) => void;
  /**
   * Turns the data of `previous` into this version's, once, at the upgrade. `state` has the collections of
   * both versions, and one that this version lacks must be empty afterwards. `before` shows the data as it
   * was before the conversion. For large data, use `convertEach`.
   */
  readonly convert?: NoInfer<ConvertCollections<Old, Collections<Kinds, Rules>>>;
  /**
   * Converts collections of any size while the cluster serves:
   * `{ prices: (euros) => ({ cents: euros * 100 }) }`. A function runs when an entry is read, and in the
   * background. Its result must depend only on its arguments. From feature level 4.
   */
  readonly convertEach?: NoInfer<ConvertEach<Old, Collections<Kinds, Rules>>>;
  /**
   * Gives this version's value to each entry for which `convertEach` of this or an earlier version has
   * failed.
   */
  readonly repairEach?: NoInfer<RepairEach<Collections<Kinds, Rules>>>;
}

/** Either form of definition, with the type parameters erased. */
export type AnyDefinition =
  | ServiceDefinition<object, CommandsOver<object>, QueriesOver<object>, EventKinds, unknown>
  | CollectionsDefinition<CollectionKinds, CommandsOver<object>, QueriesOver<object>, EventKinds, unknown>;

const MEMBER_NAMES: OptionNames<AnyDefinition> = {
  ...{ name: true, version: true, previous: true, founding: true, initial: true, collections: true },
  ...{ commands: true, queries: true, events: true, convert: true, snapshot: true, restore: true },
  ...{ refusals: true, fromPrevious: true, unversioned: true },
  ...{ convertEach: true, repairEach: true, allow: true, rules: true, limits: true },
};

/**
 * The result of `defineService`: replicas create the service from it, and clients encode calls and decode
 * results with it. `Events` maps each type of event to the type of its data.
 */
export interface DefinedService<Commands, Queries, Events = AnyEvents, State = unknown>
  extends Holding<State, Signatures<Commands, Queries, Events>> {
  /**
   * Creates the state machine for one replica, in the initial state. It behaves as at the newest feature
   * level until the replica sets a level.
   */
  create(): Service;
  /** The bytes of a command, without a version. Throws a TypeError if the arguments are not plain data. */
  command<N extends Name<Commands>>(name: N, ...args: Arguments<Commands[N]>): Uint8Array;
  /** The bytes of a query, without a version. Throws a TypeError if the arguments are not plain data. */
  query<N extends Name<Queries>>(name: N, ...args: Arguments<Queries[N]>): Uint8Array;
  /** Decodes a verified result of the command or query `name`. Throws a `DecodeError`. */
  decode<N extends Name<Commands & Queries>>(name: N, result: Uint8Array): Answer<(Commands & Queries)[N]>;
  /** Lists the commands, queries and events. `defineService` always provides this method. */
  describe?(): ServiceDescription;
  /** Exists only for type inference, and is never set. */
  readonly eventTypes?: Events;
}

// These overloads serve programs that import this released module, and need no further type parameters.
// `destiny` has its own, because its result is another generic type, which cannot be a type argument.

/**
 * Makes a service whose state is in collections. Throws a TypeError for a definition that contradicts itself.
 * @deprecated Use `defineService` of `destiny`, whose result clients can also call.
 */
export function defineService<
  Kinds extends CollectionKinds,
  Commands extends object,
  Queries extends object = NoFunctions,
  Events extends EventKinds = EventKinds,
  Founding = unknown,
  Old = unknown,
  Before = unknown,
  Rules extends RulesName | undefined = undefined,
>(
  definition: CollectionsDefinition<
    Kinds,
    Commands,
    Queries,
    Events,
    Founding,
    Old,
    Before,
    string,
    Rules
  > & { readonly rules?: Rules },
): DefinedService<Commands, Queries, EventsOf<Events, "output">, Collections<Kinds, Rules>>;
/**
 * Makes a service of functions over one state. Throws a TypeError for a definition that contradicts itself.
 * @deprecated Use `defineService` of `destiny`, whose result clients can also call.
 */
export function defineService<
  State extends object,
  Commands extends object,
  Queries extends object = NoFunctions,
  Events extends EventKinds = EventKinds,
  Founding = unknown,
  Old = unknown,
  Before = unknown,
>(
  definition: ServiceDefinition<State, Commands, Queries, Events, Founding, Old, Before>,
): DefinedService<Commands, Queries, EventsOf<Events, "output">, State>;
export function defineService(
  definition: AnyDefinition,
): DefinedService<CommandsOver<object>, QueriesOver<object>> {
  return buildService(definition);
}

/**
 * Makes a service from either form of definition, without inferring its types. `sameAs` is an earlier version
 * with the same functions. Throws a TypeError for a definition that contradicts itself.
 */
export function buildService(
  definition: AnyDefinition,
  sameAs?: Contract,
): DefinedService<CommandsOver<object>, QueriesOver<object>> {
  // The copy also makes a plain object of a module, as `import * as definition` gives it.
  checkOptionNames({ ...definition }, MEMBER_NAMES, (message) => new TypeError(`defineService: ${message}`));
  const commands = functionsOf(definition.commands);
  const queries = functionsOf(definition.queries ?? {});
  for (const [name, { isInternal }] of queries) {
    if (isInternal) throw new TypeError(`the query ${name} cannot be internal: only commands are scheduled`);
    if (commands.has(name)) throw new TypeError(`${name} is a command and a query of ${definition.name}`);
  }
  const events = eventsOf(definition);
  const id: ServiceId = { name: definition.name, version: String(definition.version ?? 1) };
  const contract = contractOf({ ...id, commands, queries, events }, definition, sameAs);
  const form = storedFormOf(definition, sameAs);
  const rules = checkRulesName(definition.rules);
  const parts = {
    rules,
    contract,
    refusals: checkRefusals(definition.refusals),
    beginning: beginningOf(definition, form),
    initial: definition.initial,
    commands,
    queries,
    events,
  };
  const allow = checkResources(definition.allow);
  const version: ServiceVersion = {
    ...id,
    contract,
    allow,
    rules,
    callLimits: callLimitsOf(
      definition.limits,
      serviceRulesOf(NEWEST_FEATURE_LEVEL, rules).limitedCalls,
      allow,
    ),
    create: () => Object.assign(new TypedService(id, parts), { allow, rules }),
    lendFunctions: (service) => (service as TypedService<object>).useFunctions(parts, form),
    previous: definition.previous,
    succession: { form, convert: definition.convert },
  };
  checkSuccession(version);
  return {
    ...version,
    command: (name, ...args) => encodeCall(name, args),
    query: (name, ...args) => encodeCall(name, args),
    decode: (_name, result) => decodeJson(result) as never,
    describe: () => describeService(id, parts),
  };
}

/**
 * Encodes a call as `[name, args]`. An argument that is undefined is left out, because JSON cannot hold it.
 */
function encodeCall(name: string, args: readonly unknown[]): Uint8Array {
  return encodeWrapped(args.length === 1 && args[0] === undefined ? [name] : [name, ...args], ["argument"]);
}

function functionsOf(functions: Readonly<Record<string, AnyFunction>>): Map<string, FunctionParts> {
  return new Map(Object.entries(functions).map(([name, defined]) => [name, partsOf(defined)]));
}

function eventsOf({ name, events = {} }: AnyDefinition): Map<string, StandardSchema | undefined> {
  return new Map(
    Object.entries(events).map(([type, kind]) => {
      if (isSchema(kind)) checkSchema(kind, `the event ${type} of ${name}`);
      else if (typeof kind !== "object" || kind === null || Object.keys(kind).length > 0)
        throw new TypeError(`the event ${type} of ${name} must be declared by event() or by a schema`);
      return [type, isSchema(kind) ? kind : undefined];
    }),
  );
}

function storedFormOf(definition: AnyDefinition, sameAs: Contract | undefined): StoredForm {
  if ("collections" in definition) {
    const before = definition.previous?.succession?.form;
    const declared = layoutRulesOf(definition, before?.kind === "collections" ? rulesIn(before) : undefined);
    const rules = sameAs === undefined ? declared : withReversions(declared, definition, sameAs.version);
    return { kind: "collections", names: [...rules.keys()], rules };
  }
  if ((Reflect.get(definition, "convertEach") ?? Reflect.get(definition, "repairEach")) !== undefined)
    throw new TypeError(
      `${definition.name} has no collections, so it takes convert, not convertEach or repairEach`,
    );
  const { snapshot, restore } = definition;
  return { kind: "snapshot", snapshots: snapshot && restore ? { snapshot, restore } : PLAIN_SNAPSHOTS };
}

/** Derives from a service's definition how the service's first state is made. */
function beginningOf(definition: AnyDefinition, form: StoredForm): Beginning<object> {
  const { founding: schema } = definition;
  if (schema !== undefined) checkSchema(schema, `the member founding of ${definition.name}`);
  if ("collections" in definition) {
    const { initial } = definition;
    const layouts = rulesIn(form);
    return {
      schema,
      parameter: parameterAt(initial, 1),
      hold: (rules, founding) =>
        new CollectionsState(layouts, rules, {
          initial: initial && ((state) => initial(state as never, founding)),
        }),
      empty: () => new CollectionsState(layouts, setupRulesAt(NEWEST_FEATURE_LEVEL)),
    };
  }
  const { initial, snapshot, restore } = definition;
  const common = { schema, parameter: parameterAt(initial, 0) };
  if (snapshot === undefined && restore === undefined) {
    return {
      ...common,
      hold: (_, founding) => new PlainState(initial(founding)),
      empty: () => new PlainState({}),
    };
  }
  if (snapshot === undefined || restore === undefined) {
    throw new TypeError(`${definition.name} needs both snapshot and restore, or neither`);
  }
  return {
    ...common,
    hold: (_, founding) => new CustomState({ snapshot, restore }, () => initial(founding)),
    empty: () => new CustomState({ snapshot, restore }),
  };
}
