import { checkOptionNames } from "../../kernel/options.ts";
import type {
  CommandsOver,
  DefinedContext,
  DefinedQueryContext,
  NoFunctions,
  QueriesOver,
  Synchronous,
  WithoutAssumedArguments,
} from "../calling/call-types.ts";
import type { ChannelKinds, NamingChannels, SendsOn } from "../calling/channel-types.ts";
import type { EventKinds, EventsOf } from "../calling/event-kinds.ts";
import type { JobsOver, Starts } from "../calling/job-types.ts";
import type { CollectionKinds, Collections } from "../collections/collection.ts";
import type { RulesName } from "../interface/rules-name.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";
import type { AccessKeys, AttachmentAccess, ErasesWith, NamingAccess } from "./attachment-access.ts";
import type { Recurring } from "./recurring.ts";

/** Some of a service's commands and queries. */
export interface ServicePart<Commands = object, Queries = object, Jobs = unknown> {
  readonly commands: Commands;
  readonly queries: Queries;
  readonly recurring?: object;
  readonly jobs: Jobs;
  /** Exists only for `schedule<typeof part>(…)`, and is never set. */
  readonly signatureTypes?: { readonly commands: Commands };
}

/** The state, events and roles of a service whose functions are in several files. */
export interface Model<Members, State, Events, Erases, Role> {
  /**
   * Gives commands and queries the model's types. `schedule` takes the names of this part's commands, and
   * `schedule<typeof other>` those of another part.
   */
  part<
    Commands extends object = NoFunctions,
    Queries extends object = NoFunctions,
    Names extends PropertyKey = never,
    const Jobs = unknown,
  >(functions: {
    readonly commands?: Commands &
      CommandsOver<State, Events, NoInfer<Names>, Erases | Starts<NoInfer<Jobs>>, Role> &
      Synchronous<Commands> &
      WithoutAssumedArguments<Commands> &
      Record<Names, unknown>;
    readonly queries?: Queries &
      QueriesOver<State, Role> &
      Synchronous<Queries> &
      WithoutAssumedArguments<Queries>;
    /** As in `defineService`, for this part's commands. */
    readonly recurring?: NoInfer<Recurring<Commands>>;
    /** As in `defineService`. Other parts start them with `startJob<typeof part>`. */
    readonly jobs?: JobsOver<Jobs, State, DefinedContext<Events, Names, Erases | Starts<Jobs>, Role>>;
  }): ServicePart<Commands, Queries, Jobs>;
  /**
   * The model's members with the functions of all parts, for `defineService`. Throws a TypeError if two parts
   * use one name.
   */
  join<Parts extends readonly ServicePart[]>(
    ...parts: Parts
  ): Members & {
    readonly commands: Joined<Parts[number]["commands"]>;
    readonly queries: Joined<Parts[number]["queries"]>;
  };
  /** Exists only for type inference, and is never set. */
  readonly types?: {
    readonly state: State;
    readonly command: DefinedContext<Events, never, Erases, Role>;
    readonly query: DefinedQueryContext<Role>;
  };
}

/** One object with the members of all objects in a union. */
type Joined<Each> = (Each extends unknown ? (each: Each) => void : never) extends (all: infer All) => void
  ? { [Name in keyof All]: All[Name] }
  : never;

interface Typed {
  readonly types?: Readonly<Record<"state" | "command" | "query", unknown>>;
}

/** The first parameter of a model's functions: `StateOf<typeof model>`. */
export type StateOf<Of extends Typed> = NonNullable<Of["types"]>["state"];

/** The third parameter of a model's commands, or with `"query"` the members that queries have too. */
export type ContextOf<Of extends Typed, Kind extends "command" | "query" = "command"> = NonNullable<
  Of["types"]
>[Kind];

// The next two are no interfaces, so that a project that emits declarations can export its model.
type CommonMembers<Events, Role> = {
  readonly rules?: RulesName;
  readonly events?: Events;
  readonly roles?: readonly Role[];
};

type AccessMember<State, Role> = {
  /** As in `defineService`. It gives the commands of all parts `context.erase`. */
  readonly attachments?: NoInfer<AttachmentAccess<State, DefinedQueryContext<Role>>>;
};

type ModelOf<Stored, State, Events, Role, Access, Channels> = Model<
  Stored &
    ([Channels] extends [never] ? unknown : { readonly channels: Channels }) &
    CommonMembers<Events, Role> &
    Pick<Required<AccessMember<State, Role>>, [Access] extends [never] ? never : "attachments">,
  State,
  EventsOf<Events, "input">,
  ErasesWith<Access> | SendsOn<Channels>,
  Role
>;

const MODEL_NAMES = {
  rules: true,
  roles: true,
  events: true,
  collections: true,
  initial: true,
  attachments: true,
  channels: true,
} as const;
const PART_NAMES = { commands: true, queries: true, recurring: true, jobs: true } as const;

/**
 * Declares the members of a definition on which the types of its functions depend. Each file then makes a
 * `model.part(…)`, and `defineService({ name, ...model.join(…parts) })` makes the service.
 */
export function defineModel<
  Kinds extends CollectionKinds,
  Events extends EventKinds = EventKinds,
  const Role extends string = string,
  Access extends AccessKeys = never,
  const Channels extends ChannelKinds = never,
>(
  members: { readonly collections: Kinds } & CommonMembers<Events, Role> &
    AccessMember<Collections<Kinds>, Role> &
    NamingChannels<Channels> &
    NamingAccess<Access>,
): ModelOf<{ readonly collections: Kinds }, Collections<Kinds>, Events, Role, Access, Channels>;
export function defineModel<
  State extends object,
  Founding = unknown,
  Events extends EventKinds = EventKinds,
  const Role extends string = string,
  Access extends AccessKeys = never,
  const Channels extends ChannelKinds = never,
>(
  members: { readonly initial: (founding: Founding) => State } & CommonMembers<Events, Role> &
    AccessMember<State, Role> &
    NamingChannels<Channels> &
    NamingAccess<Access>,
): ModelOf<{ readonly initial: (founding: Founding) => State }, State, Events, Role, Access, Channels>;
export function defineModel(members: object): object {
  countSize(SIZE_STEPS.definition);
  checkOptionNames(members, MODEL_NAMES, (message) => new TypeError(`defineModel: ${message}`));
  return {
    part(functions: Partial<ServicePart>): ServicePart {
      checkOptionNames(functions, PART_NAMES, (message) => new TypeError(`part: ${message}`));
      return {
        commands: functions.commands ?? {},
        queries: functions.queries ?? {},
        recurring: functions.recurring ?? {},
        jobs: functions.jobs ?? {},
      };
    },
    join: (...parts: ServicePart[]) => ({
      ...members,
      commands: joined(parts, "commands"),
      queries: joined(parts, "queries"),
      ...(parts.some(({ jobs }) => Object.keys(Object(jobs)).length > 0) && { jobs: joined(parts, "jobs") }),
      ...(parts.some(({ recurring = {} }) => Object.keys(recurring).length > 0) && {
        recurring: Object.assign({}, ...parts.map(({ recurring }) => recurring)),
      }),
    }),
  };
}

function joined(parts: readonly ServicePart[], kind: "commands" | "queries" | "jobs"): object {
  const all = new Map<string, unknown>();
  for (const [index, part] of parts.entries()) {
    if (typeof part?.[kind] !== "object")
      throw new TypeError(`join: argument ${index + 1} is not a result of part()`);
    for (const [name, defined] of Object.entries(part[kind] as object)) {
      if (all.has(name)) throw new TypeError(`join: two parts have ${kind} called ${name}`);
      all.set(name, defined);
    }
  }
  return Object.fromEntries(all);
}
