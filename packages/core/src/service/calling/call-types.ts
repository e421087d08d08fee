import type { Refusal } from "../values/refusal.ts";
import type { SendingIn } from "./channel-types.ts";
import type {
  CallingUser,
  Erasure,
  FailureListing,
  FailureSettling,
  NamedCaller,
  NamedCommandContext,
  QueryContext,
  RisingId,
} from "./context.ts";
import type { AnyEvents } from "./event-kinds.ts";
import type { JobReading, JobStarting } from "./job-types.ts";

/**
 * The context that a definition gives its commands. `Names` are their names, or `string` if they are unknown.
 * `Erases` includes `true` if the definition has `attachments`, and `SendsOn` if it has `channels`.
 */
export type DefinedContext<Events, Names, Erases = false, Role = string> = TypedScheduling &
  CallingUser<Role> &
  RisingId &
  JobReading &
  JobStarting<Erases> &
  FailureSettling &
  Pick<Erasure, true extends Erases ? keyof Erasure : never> &
  SendingIn<Erases> &
  NamedCommandContext<Events, Names>;

/** The context that a definition gives its queries. */
export type DefinedQueryContext<Role = string> = QueryContext &
  JobReading &
  NamedCaller &
  CallingUser<Role> &
  FailureListing;

/** TypeScript cannot infer a command's argument while it infers the other commands, so a call names the service. */
interface TypedScheduling {
  /** With `schedule<typeof service>(…)`, types check the argument too. */
  schedule<Service = never>(at: number, ...call: NoInfer<ScheduledCall<Service>>): string;
}

type ScheduledCall<Service> = Service extends {
  readonly signatureTypes?: { readonly commands: infer Commands };
}
  ? { [Key in keyof Commands]: [command: Key, ...Arguments<Commands[Key]>] }[keyof Commands]
  : never;

/** Commands by name. Each command receives the state, the client's arguments and a context. */
export type CommandsOver<State, Events = AnyEvents, Names = string, Erases = false, Role = string> = Readonly<
  Record<string, FunctionOver<State, DefinedContext<Events, Names, Erases, Role>>>
>;

/** Accepts a function with any type of argument, and gives an argument without an annotation the type `unknown`. */
type FunctionOver<State, Context> = { run(state: never, args: unknown, context: never): unknown }["run"] &
  ((state: State, args: never, context: Context) => unknown);

/** A function that `command` or `query` has made. `Input` is what its schema takes. */
export interface CheckedFunction<State, Input, Context, Result> {
  (state: State, args: Input, context: Context): Result;
  /** Exists only for the type check, and is never set. */
  readonly hasCheckedArgument: true;
}

/** Makes it a type error to give an argument that no schema checks another type than `unknown`. */
export type WithoutAssumedArguments<Functions> = NoInfer<{
  readonly [Key in keyof Functions]: Functions[Key] extends
    | { readonly hasCheckedArgument: true }
    | { readonly isInternal: true }
    | ((state: never, args: unknown, context: never) => unknown)
    ? unknown
    : "a client can send anything, so an argument without a schema is unknown: write command(schema, …) or query(schema, …)";
}>;

/** Queries by name. */
export type QueriesOver<State, Role = string> = Readonly<
  Record<string, FunctionOver<State, DefinedQueryContext<Role>>>
>;

/** The queries of a service that has none. */
export type NoFunctions = Readonly<Record<never, never>>;

/** The name of any function in `Functions`, which holds a service's commands or queries. */
export type Name<Functions> = keyof Functions & string;

/** What a client passes to a function: the function's parameters without the state and the context. */
export type Arguments<Function> = Function extends (state: never, ...args: infer Args) => unknown
  ? 2 extends Args["length"]
    ? ArgumentList<Args[0]>
    : Args
  : never;
/**
 * The client's argument list for a function with a context, whose second parameter has the type `Value`. The
 * list is empty for `never`, which is the type of an internal command's placeholder, as in `(state, _, context)`.
 */
type ArgumentList<Value> = [Value] extends [never]
  ? []
  : undefined extends Value
    ? [args?: Value]
    : [args: Value];

/**
 * The result type that a client sees: the function's return type, without refusals, and with null in place of
 * undefined.
 */
export type Answer<Function> = Function extends (...args: never) => infer Result
  ? UndefinedAsNull<Result>
  : never;
type UndefinedAsNull<Result> =
  Exclude<Exclude<Result, Refusal>, void> | (undefined extends Result ? null : never);

/** Makes a function that returns a promise a type error. */
export type Synchronous<Functions> = NoInfer<{
  readonly [Key in keyof Functions]: Functions[Key] extends (...args: never) => infer Result
    ? NotPromise<Result>
    : unknown;
}>;
/**
 * `unknown` if `Result` cannot be a promise, and otherwise a text that causes a type error. `any` is
 * accepted.
 */
type NotPromise<Result> = unknown extends Result
  ? unknown
  : [Extract<Result, PromiseLike<unknown>>] extends [never]
    ? unknown
    : "a command or query must not be async or return a promise";
