import { checkOptionNames, type OptionNames } from "../../kernel/options.ts";
import { NEWEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import type {
  Answer,
  Arguments,
  CommandsOver,
  Name,
  NoFunctions,
  QueriesOver,
} from "../calling/call-types.ts";
import type { ChannelKinds, NamingChannels } from "../calling/channel-types.ts";
import { channelsOf } from "../calling/channels.ts";
import { type AnyFunction, type FunctionParts, partsOf } from "../calling/checked-function.ts";
import type { AnyEvents, EventKinds, EventsOf } from "../calling/event-kinds.ts";
import { declaredJobsOf } from "../calling/job-declarations.ts";
import { checkRoles } from "../calling/roles.ts";
import type { CollectionKinds, Collections } from "../collections/collection.ts";
import { CollectionsState } from "../collections/collections-state.ts";
import { layoutRulesOf } from "../collections/layout-rules.ts";
import { callLimitsOf } from "../interface/call-limits.ts";
import { isGuarded } from "../interface/invocation.ts";
import { checkResources } from "../interface/resources.ts";
import { checkRulesName, namesEarlierRules, refuseEarlierRules } from "../interface/rules-name.ts";
import type { Service, ServiceId } from "../interface/service.ts";
import type { ServiceDescription } from "../interface/service-description.ts";
import { CustomState, PlainState } from "../plain-state/whole-states.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { hasDeclarations } from "../values/declared/declared-schema.ts";
import { checkOutgoing } from "../values/declared/outgoing.ts";
import { countSize } from "../values/function-guard.ts";
import { encodeWrapped } from "../values/plain-data.ts";
import { checkRefusals } from "../values/refusal.ts";
import { checkSchema, isSchema, type StandardSchema } from "../values/standard-schema.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { type Contract, contractOf } from "../versions/contract.ts";
import { PLAIN_SNAPSHOTS, rulesIn, type StoredForm } from "../versions/conversion.ts";
import type { Signatures } from "../versions/from-previous.ts";
import { contractAfter, inPlaceOf, withoutConversions } from "../versions/in-place.ts";
import { withReversions } from "../versions/reversion.ts";
import { unchangedSince } from "../versions/routes.ts";
import { sealedShapesOf } from "../versions/sealed-shapes.ts";
import { transitionOf } from "../versions/transition.ts";
import { checkSuccession, type ServiceVersion } from "../versions/versions.ts";
import { type AccessKeys, attachmentQueries, type NamingAccess } from "./attachment-access.ts";
import type { AnyDefinition, CollectionsDefinition, Holding, ServiceDefinition } from "./definition.ts";
import { describeService } from "./describe-service.ts";
import { type Beginning, parameterAt } from "./founding.ts";
import { recurringOf } from "./recurring.ts";
import { TypedService } from "./typed-service.ts";

export type * from "./definition.ts";

const MEMBER_NAMES: OptionNames<AnyDefinition> = {
  name: true,
  version: true,
  previous: true,
  convertsFrom: true,
  oldSealed: true,
  founding: true,
  initial: true,
  collections: true,
  commands: true,
  queries: true,
  events: true,
  convert: true,
  snapshot: true,
  restore: true,
  refusals: true,
  recurring: true,
  jobs: true,
  roles: true,
  fromPrevious: true,
  unversioned: true,
  attachments: true,
  channels: true,
  convertEach: true,
  repairEach: true,
  allow: true,
  rules: true,
  limits: true,
};

/**
 * The result of `defineService`: replicas create the service from it, and clients encode calls and decode
 * results with it. `Events` maps each type of event to the type of its data.
 */
export interface DefinedService<Commands, Queries, Events = AnyEvents, State = unknown>
  extends Holding<State, Signatures<Commands, Queries, Events>> {
  /** Creates the state machine for one replica, in the initial state. */
  create(): Service;
  /** The bytes of a command, without a version. Throws a TypeError if the arguments are not plain data. */
  command<N extends Name<Commands>>(name: N, ...args: Arguments<Commands[N]>): Uint8Array;
  /** The bytes of a query, without a version. Throws a TypeError if the arguments are not plain data. */
  query<N extends Name<Queries>>(name: N, ...args: Arguments<Queries[N]>): Uint8Array;
  /** Decodes a verified result of the command or query `name`. Throws a `DecodeError`. */
  decode<N extends Name<Commands & Queries>>(name: N, result: Uint8Array): Answer<(Commands & Queries)[N]>;
  /** Lists the commands, queries and events, for a version that comes into force at this feature level or today. */
  describe(versionLevel?: number): ServiceDescription;
  /** Exists only for type inference, and is never set. */
  readonly eventTypes?: Events;
}

/**
 * {@link buildService} with inferred types, for the laboratory, which cannot import `destiny`. Clients can also call
 * the result of that package's `defineService`.
 */
export function defineService<
  Kinds extends CollectionKinds,
  Commands extends object,
  Queries extends object = NoFunctions,
  Events extends EventKinds = EventKinds,
  Founding = unknown,
  Old = unknown,
  Before = unknown,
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
    string,
    string,
    Access,
    Channels,
    Jobs
  > &
    NamingChannels<Channels> &
    NamingAccess<Access>,
): DefinedService<Commands, Queries, EventsOf<Events, "output">, Collections<Kinds>>;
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
 * with the same functions. `define` makes the service again when it gets a predecessor. Throws a TypeError for a definition that contradicts itself.
 */
export function buildService(
  definition: AnyDefinition,
  sameAs?: Contract,
  define: (definition: AnyDefinition) => ServiceVersion = buildService,
): DefinedService<CommandsOver<object>, QueriesOver<object>> {
  countSize(10 * SIZE_STEPS.definition);
  // The copy also makes a plain object of a module, as `import * as definition` gives it.
  checkOptionNames({ ...definition }, MEMBER_NAMES, (message) => new TypeError(`defineService: ${message}`));
  checkRulesName(definition);
  const inPlace = namesEarlierRules(definition) ? undefined : inPlaceOf(definition, define);
  const transition = transitionOf(definition);
  if (inPlace === undefined) return { ...serviceOf(definition, sameAs), transition };
  return { ...serviceOf(withoutConversions(definition), undefined, inPlace.follows), inPlace, transition };
}

function serviceOf(
  definition: AnyDefinition,
  sameAs: Contract | undefined,
  follows?: ServiceId,
): DefinedService<CommandsOver<object>, QueriesOver<object>> {
  checkMembers(definition);
  const commands = functionsOf(definition.commands);
  const queries = functionsOf(definition.queries ?? {});
  for (const [name, { isInternal }] of queries) {
    if (isInternal) throw new TypeError(`the query ${name} cannot be internal: only commands are scheduled`);
    if (commands.has(name)) throw new TypeError(`${name} is a command and a query of ${definition.name}`);
  }
  const events = eventsOf(definition);
  const id: ServiceId = { name: definition.name, version: String(definition.version ?? 1) };
  const own = { ...id, commands, queries, events };
  const contract = follows ? contractAfter(follows, own, definition) : contractOf(own, definition, sameAs);
  const form = storedFormOf(definition, sameAs);
  const { rules } = definition;
  const parts = {
    contract,
    roles: declaredRoles(definition, [...commands, ...queries]),
    attachments: attachmentQueries(definition, commands),
    channels: channelsOf(definition, commands),
    recurring: recurringOf(definition, commands),
    jobs: declaredJobsOf(definition, rulesIn(form)),
    refusals: checkRefusals(definition.refusals),
    beginning: beginningOf(definition, form),
    initial: definition.initial,
    oldestReader: (type: string) => unchangedSince(contract, type),
    commands,
    queries,
    events,
  };
  const allow = checkResources(definition.allow);
  const version: ServiceVersion = {
    ...id,
    contract,
    roles: parts.roles,
    hasChannels: parts.channels !== undefined,
    recurring: parts.recurring,
    jobs: parts.jobs,
    allow,
    rules,
    callLimits: callLimitsOf(definition.limits, allow),
    create() {
      refuseEarlierRules(version);
      return Object.assign(new TypedService(id, parts), { allow, rules });
    },
    lendFunctions: (service) => (service as TypedService<object>).useFunctions(parts, form),
    previous: definition.previous,
    succession: { form, convert: definition.convert },
    sealedShapes: () => sealedShapesOf(contract, form),
  };
  checkSuccession(version);
  return {
    ...version,
    command: (name, ...args) => encodeCall(name, args, commands),
    query: (name, ...args) => encodeCall(name, args, queries),
    decode: (_name, result) => decodeJson(result) as never,
    describe: (versionLevel = NEWEST_FEATURE_LEVEL) =>
      describeService(id, parts, isGuarded({ versionLevel })),
  };
}

/** Names the mistakes that only a compiler would otherwise find, and a service in JavaScript has none. */
function checkMembers(definition: AnyDefinition): void {
  const { name, initial, commands } = definition;
  const hasCollections = "collections" in definition;
  if (typeof initial !== "function" && (initial || !hasCollections)) {
    const task = hasCollections ? "fills the collections" : "returns the first state, such as () => ({})";
    throw new TypeError(`initial of ${name} must be a function that ${task}`);
  }
  for (const member of hasCollections ? [] : ["snapshot", "restore"])
    if (!["function", "undefined"].includes(typeof Reflect.get(definition, member)))
      throw new TypeError(`${member} of ${name} must be a function`);
  if (commands === undefined || commands === null)
    throw new TypeError(`${name} needs commands: an object with a function for each command`);
}

/**
 * Encodes a call as `[name, args]`. An argument that is undefined is left out, because JSON cannot hold it.
 */
function encodeCall(name: string, args: readonly unknown[], functions: Contract["commands"]): Uint8Array {
  const call = encodeWrapped(args.length === 1 && args[0] === undefined ? [name] : [name, ...args], [
    "argument",
  ]);
  const schema = hasDeclarations() ? functions.get(name)?.schema : undefined;
  if (schema !== undefined) checkOutgoing(schema, call);
  return call;
}

function functionsOf(functions: Readonly<Record<string, AnyFunction>>): Map<string, FunctionParts> {
  const named = Object.entries(functions);
  countSize(SIZE_STEPS.definition * named.length);
  return new Map(named.map(([name, defined]) => [name, partsOf(defined)]));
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
    const declared = layoutRulesOf(definition, before && rulesIn(before));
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
      hold: (founding, isProvisional, featureLevel) =>
        new CollectionsState(layouts, {
          isProvisional,
          featureLevel,
          initial: initial && ((state) => initial(state as never, founding)),
        }),
      empty: () => new CollectionsState(layouts),
    };
  }
  const { initial, snapshot, restore } = definition;
  const common = { schema, parameter: parameterAt(initial, 0) };
  if (snapshot === undefined && restore === undefined) {
    return {
      ...common,
      hold: (founding) => new PlainState(initial(founding)),
      empty: () => new PlainState({}),
    };
  }
  if (snapshot === undefined || restore === undefined) {
    throw new TypeError(`${definition.name} needs both snapshot and restore, or neither`);
  }
  return {
    ...common,
    hold: (founding) => new CustomState({ snapshot, restore }, () => initial(founding)),
    empty: () => new CustomState({ snapshot, restore }),
  };
}

/** Returns a definition's `roles`. Throws a TypeError if a function requires a role that is not among them. */
function declaredRoles(
  { name, roles }: { readonly name: string; readonly roles?: unknown },
  functions: Iterable<readonly [string, FunctionParts]>,
): readonly string[] | undefined {
  const declared = roles === undefined ? undefined : checkRoles(roles, `the member roles of ${name}`);
  for (const [called, parts] of functions) {
    const unknown = parts.roles?.find((role) => !declared?.includes(role));
    if (unknown === undefined) continue;
    const known = declared
      ? `only ${declared.join(", ")}`
      : `none: add roles: ["${unknown}"] to its definition`;
    throw new TypeError(`${called} requires the role "${unknown}", but ${name} declares ${known}`);
  }
  return declared;
}
