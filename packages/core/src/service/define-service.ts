import { decodeJson, encodeJson } from "./canonical-json.ts";
import { type CollectionKinds, type Collections, CollectionsState } from "./collection.ts";
import { CustomState, type HeldState, PlainState, type Snapshots } from "./held-state.ts";
import type { Service, ServiceId } from "./service.ts";
import { TypedService } from "./typed-service.ts";

/** Functions by name. Each function receives the state and the client's arguments. */
type Functions<State> = Readonly<Record<string, (state: State, args: never) => unknown>>;
type NoFunctions = Readonly<Record<never, never>>;

/** What the caller passes to a function, besides its state. */
type Arguments<Function> = Function extends (state: never, ...args: infer Args) => unknown ? Args : never;
/** The result type that a client sees: the function's return type, with null in place of undefined. */
type Answer<Function> = Function extends (...args: never) => infer Result ? Told<Result> : never;
type Told<Result> = Exclude<Result, void> | (undefined extends Result ? null : never);
type Name<Functions> = keyof Functions & string;

/** Makes a function that returns a promise a type error. */
type Synchronous<Functions> = NoInfer<{
  readonly [Key in keyof Functions]: Functions[Key] extends (...args: never) => infer Result
    ? NotPromise<Result>
    : unknown;
}>;
/** The first condition lets `any` pass. */
type NotPromise<Result> = unknown extends Result
  ? unknown
  : [Extract<Result, PromiseLike<unknown>>] extends [never]
    ? unknown
    : "a command or query must not be async or return a promise";

/**
 * A service as its author writes it. State, arguments and results are plain data (see `canonical-json.ts`). Commands
 * change the state in place; one that throws changes nothing. Queries only read. All are synchronous and deterministic. The types say
 * what honest clients send: a command checks what it must rely on, and throws `MalformedOperation` or anything. The client
 * gets the text of an `Error` or of a class of your own; of a `TypeError`, a `RangeError` and the like only the class, since the
 * runtime throws them too, in words that differ between its versions.
 */
export interface ServiceDefinition<
  State extends object,
  Commands extends Functions<State>,
  Queries extends Functions<State>,
> {
  readonly name: string;
  /**
   * Version of its rules, `1` if absent. Raise it when the same commands would lead to another state or other results: a
   * cluster runs the version that it was made for.
   */
  readonly version?: string | number;
  readonly initial: () => State;
  readonly commands: Commands & Synchronous<Commands>;
  readonly queries?: Queries & Functions<State> & Synchronous<Queries>;
  /** Needed, with `restore`, for a state that is not plain data. A snapshot is taken after every command. */
  readonly snapshot?: Snapshots<State>["snapshot"];
  readonly restore?: Snapshots<State>["restore"];
}

/**
 * A service whose state is in collections: maps from text to plain data, which may be larger than memory. The
 * cost of a checkpoint depends only on the changes. For everything else see {@link ServiceDefinition}.
 */
export interface CollectionsDefinition<
  Kinds extends CollectionKinds,
  Commands extends Functions<Collections<Kinds>>,
  Queries extends Functions<Collections<Kinds>>,
> {
  readonly name: string;
  readonly version?: string | number;
  readonly collections: Kinds;
  /** Fills the collections of a new cluster. */
  readonly initial?: (collections: Collections<Kinds>) => void;
  readonly commands: Commands & Synchronous<Commands>;
  readonly queries?: Queries & Functions<Collections<Kinds>> & Synchronous<Queries>;
}

/** Either form of definition, with the type parameters erased. */
export type AnyDefinition =
  | ServiceDefinition<object, Functions<object>, Functions<object>>
  | CollectionsDefinition<CollectionKinds, Functions<object>, Functions<object>>;

/** A service for replicas to run, and the codec for clients to speak to it. */
export interface DefinedService<Commands, Queries> extends ServiceId {
  /** A replica's own state machine, in the initial state. Commands run as at the newest feature level until a replica sets another. */
  create(): Service;
  /** The bytes of a command. Throws a TypeError if the arguments are not plain data. */
  command<N extends Name<Commands>>(name: N, ...args: Arguments<Commands[N]>): Uint8Array;
  /** The bytes of a query. Throws a TypeError if the arguments are not plain data. */
  query<N extends Name<Queries>>(name: N, ...args: Arguments<Queries[N]>): Uint8Array;
  /** Decodes a verified result of the command or query `name`. Throws a `DecodeError`. */
  decode<N extends Name<Commands & Queries>>(name: N, result: Uint8Array): Answer<(Commands & Queries)[N]>;
}

/** Makes a service of functions over a state. Throws a TypeError for a definition that contradicts itself. */
export function defineService<
  Kinds extends CollectionKinds,
  Commands extends Functions<Collections<Kinds>>,
  Queries extends Functions<Collections<Kinds>> = NoFunctions,
>(definition: CollectionsDefinition<Kinds, Commands, Queries>): DefinedService<Commands, Queries>;
export function defineService<
  State extends object,
  Commands extends Functions<State>,
  Queries extends Functions<State> = NoFunctions,
>(definition: ServiceDefinition<State, Commands, Queries>): DefinedService<Commands, Queries>;
export function defineService(
  definition: AnyDefinition,
): DefinedService<Functions<object>, Functions<object>> {
  const commands = new Map(Object.entries(definition.commands));
  const queries = new Map(Object.entries(definition.queries ?? {}));
  for (const name of commands.keys()) {
    if (queries.has(name)) throw new TypeError(`${name} is a command and a query of ${definition.name}`);
  }
  const hold = holder(definition);
  const id: ServiceId = { name: definition.name, version: String(definition.version ?? 1) };
  return {
    ...id,
    create: () => new TypedService(id, { hold, initial: definition.initial, commands, queries }),
    command: (name, ...args) => encodeJson([name, ...args]),
    query: (name, ...args) => encodeJson([name, ...args]),
    decode: (_name, result) => decodeJson(result) as never,
  };
}

function holder(definition: AnyDefinition): (plainReferences: boolean) => HeldState<object> {
  if ("collections" in definition) {
    const names = Object.keys(definition.collections);
    return (plainReferences) => new CollectionsState(names, plainReferences, definition.initial);
  }
  const { initial, snapshot, restore } = definition;
  if (snapshot === undefined && restore === undefined) return () => new PlainState(initial());
  if (snapshot === undefined || restore === undefined) {
    throw new TypeError(`${definition.name} needs both snapshot and restore, or neither`);
  }
  return () => new CustomState(initial(), { snapshot, restore });
}
