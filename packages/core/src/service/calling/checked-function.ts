import { checkOptionNames } from "../../kernel/options.ts";
import { InvalidArguments } from "../interface/service.ts";
import { applyToCopy } from "../values/constraints/direct-checks.ts";
import { withDeclared } from "../values/declared/declared-schema.ts";
import { countSize, countValue } from "../values/function-guard.ts";
import { copyData } from "../values/plain-data.ts";
import { Refusal } from "../values/refusal.ts";
import { applySchema, checkSchema, isSchema, type StandardSchema } from "../values/standard-schema.ts";
import { synchronous } from "../values/synchronous.ts";
import { SIZE_STEPS } from "../values/work.ts";
import type { CheckedFunction, DefinedContext, DefinedQueryContext } from "./call-types.ts";
import type { CallingUser, CommandContext, Context, NamedCommandContext, QueryContext } from "./context.ts";
import type { AnyEvents } from "./event-kinds.ts";
import { checkRoles, requireRole } from "./roles.ts";
import { checkInnerCall } from "./sealed.ts";

/** A command or query with the types erased. */
export type AnyFunction = (state: never, args: never, context: never) => unknown;

/** The parts of a command or query: the function to run, and what is checked around it. */
export interface FunctionParts {
  /** The user's function. It gets the schema's output, or the client's arguments if there is no schema. */
  readonly run: (state: unknown, args: unknown, context?: unknown) => unknown;
  readonly schema: StandardSchema | undefined;
  readonly resultSchema?: StandardSchema | undefined;
  /** The caller must have one of these roles. */
  readonly roles?: readonly string[] | undefined;
  /** Whether the function says that it needs no role. */
  readonly isForAnyone?: boolean | undefined;
  /** Whether only `schedule` may cause the command. */
  readonly isInternal?: boolean | undefined;
}

/** A function that requires no role. */
interface WithoutRole {
  readonly role?: never;
  /** Lets every client of the cluster call, also one without a user. A service with `roles` needs this or `role`. */
  readonly anyone?: true;
}

/** A function for every client, and the schema of its argument. */
interface ForAnyone<Input, Output> extends WithoutRole {
  readonly anyone: true;
  readonly argument?: StandardSchema<Input, Output>;
  readonly result?: never;
}

/** The schemas of a function's argument and result. */
interface Schemas<Input, Output, Returned, Result> extends WithoutRole {
  readonly argument: StandardSchema<Input, Output>;
  readonly result: StandardSchema<Returned, Result>;
}

/** The schema of the result of a function whose argument is not checked. */
interface ResultSchema<Returned, Result> extends WithoutRole {
  readonly argument?: never;
  readonly result: StandardSchema<Returned, Result>;
}

/** The role that a function requires, and the schema of its argument. */
interface RoleCheck<Input, Output, Role> {
  /** One of the service's `roles`, or a list of which the caller needs one. */
  readonly role: NoInfer<Role | readonly Role[]>;
  readonly anyone?: never;
  readonly argument?: StandardSchema<Input, Output>;
}

/** Only a certified user has a role. */
interface KnownUser {
  readonly user: string;
}

/**
 * The property under which `command` and `query` store a function's parts. The symbol is registered, because
 * a program may load two copies of this package.
 */
const PARTS = Symbol.for("destiny.function-parts");

/**
 * A test may call a command with a `Context`. TypeScript infers a service's events only from the first member
 * of this union.
 */
type PassedContext<Events, Names, Erases, Role> =
  | DefinedContext<Events, Names, Erases, Role>
  | NamedCommandContext<Events>
  | CommandContext<Events>
  | Context<Events>;
type PassedQueryContext<Role> = DefinedQueryContext<Role> | QueryContext;

/**
 * Makes a command whose arguments every replica checks with a Standard Schema. A client passes the schema's
 * input, and `run` gets the schema's output. Arguments that do not fit give the error `BAD_ARGUMENT`, which
 * names the member, and change nothing.
 *
 * With `{ argument, result }`, `run` returns the input of the schema `result`, and the client gets its
 * output. A result that does not fit fails the command, which then changes nothing.
 *
 * With `{ role }`, a caller without that role gets the error `FORBIDDEN`, whatever the arguments are. In a service
 * with `roles`, a function that needs none says so with `{ anyone: true }`.
 */
export function command<
  Input,
  Output,
  Returned,
  Result,
  State,
  Events = AnyEvents,
  Names = string,
  Erases = false,
  Role = string,
>(
  schemas: Schemas<Input, Output, Returned, Result>,
  run: (
    state: State,
    args: Output,
    context: DefinedContext<Events, Names, Erases, Role>,
  ) => NoInfer<Returned> | Refusal,
): CheckedFunction<State, Input, PassedContext<Events, Names, Erases, Role>, Result>;
export function command<
  Returned,
  Result,
  State,
  Events = AnyEvents,
  Names = string,
  Erases = false,
  Role = string,
>(
  schemas: ResultSchema<Returned, Result>,
  run: (
    state: State,
    args: unknown,
    context: DefinedContext<Events, Names, Erases, Role>,
  ) => NoInfer<Returned> | Refusal,
): CheckedFunction<State, unknown, PassedContext<Events, Names, Erases, Role>, Result>;
export function command<
  Returned,
  Result,
  State,
  Output = unknown,
  Input = Output,
  Events = AnyEvents,
  Names = string,
  Erases = false,
  Role = string,
>(
  checks: RoleCheck<Input, Output, Role> & { readonly result: StandardSchema<Returned, Result> },
  run: (
    state: State,
    args: NoInfer<Output>,
    context: DefinedContext<Events, Names, Erases, Role> & KnownUser,
  ) => NoInfer<Returned> | Refusal,
): CheckedFunction<State, NoInfer<Input>, PassedContext<Events, Names, Erases, Role>, Result>;
export function command<
  State,
  Result,
  Output = unknown,
  Input = Output,
  Events = AnyEvents,
  Names = string,
  Erases = false,
  Role = string,
>(
  checks: RoleCheck<Input, Output, Role> & { readonly result?: never },
  run: (
    state: State,
    args: NoInfer<Output>,
    context: DefinedContext<Events, Names, Erases, Role> & KnownUser,
  ) => Result,
): CheckedFunction<State, NoInfer<Input>, PassedContext<Events, Names, Erases, Role>, Result>;
export function command<
  State,
  Result,
  Output = unknown,
  Input = Output,
  Events = AnyEvents,
  Names = string,
  Erases = false,
  Role = string,
>(
  checks: ForAnyone<Input, Output>,
  run: (state: State, args: NoInfer<Output>, context: DefinedContext<Events, Names, Erases, Role>) => Result,
): CheckedFunction<State, NoInfer<Input>, PassedContext<Events, Names, Erases, Role>, Result>;
export function command<
  Input,
  Output,
  State,
  Result,
  Events = AnyEvents,
  Names = string,
  Erases = false,
  Role = string,
>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: DefinedContext<Events, Names, Erases, Role>) => Result,
): CheckedFunction<State, Input, PassedContext<Events, Names, Erases, Role>, Result>;
export function command(schemas: unknown, run: AnyFunction): AnyFunction {
  return checked("command", schemas, run);
}

/** Makes a query whose role, arguments and result are checked as those of a {@link command}. */
export function query<Input, Output, Returned, Result, State, Role = string>(
  schemas: Schemas<Input, Output, Returned, Result>,
  run: (state: State, args: Output, context: DefinedQueryContext<Role>) => NoInfer<Returned> | Refusal,
): CheckedFunction<State, Input, PassedQueryContext<Role>, Result>;
export function query<Returned, Result, State, Role = string>(
  schemas: ResultSchema<Returned, Result>,
  run: (state: State, args: unknown, context: DefinedQueryContext<Role>) => NoInfer<Returned> | Refusal,
): CheckedFunction<State, unknown, PassedQueryContext<Role>, Result>;
export function query<Returned, Result, State, Output = unknown, Input = Output, Role = string>(
  checks: RoleCheck<Input, Output, Role> & { readonly result: StandardSchema<Returned, Result> },
  run: (
    state: State,
    args: NoInfer<Output>,
    context: DefinedQueryContext<Role> & KnownUser,
  ) => NoInfer<Returned> | Refusal,
): CheckedFunction<State, NoInfer<Input>, PassedQueryContext<Role>, Result>;
export function query<State, Result, Output = unknown, Input = Output, Role = string>(
  checks: RoleCheck<Input, Output, Role> & { readonly result?: never },
  run: (state: State, args: NoInfer<Output>, context: DefinedQueryContext<Role> & KnownUser) => Result,
): CheckedFunction<State, NoInfer<Input>, PassedQueryContext<Role>, Result>;
export function query<State, Result, Output = unknown, Input = Output, Role = string>(
  checks: ForAnyone<Input, Output>,
  run: (state: State, args: NoInfer<Output>, context: DefinedQueryContext<Role>) => Result,
): CheckedFunction<State, NoInfer<Input>, PassedQueryContext<Role>, Result>;
export function query<Input, Output, State, Result, Role = string>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: DefinedQueryContext<Role>) => Result,
): CheckedFunction<State, Input, PassedQueryContext<Role>, Result>;
export function query(schemas: unknown, run: AnyFunction): AnyFunction {
  return checked("query", schemas, run);
}

/**
 * Makes a command that only `context.schedule` can cause. Typed clients and `/openapi.json` lack the command,
 * and a client that names it gets `BAD_ARGUMENT`. A schema checks the argument when it is scheduled, and
 * again when the command runs.
 */
export function internal<
  State,
  Result,
  Args = never,
  Events = AnyEvents,
  Names = string,
  Erases = false,
  Role = string,
>(
  run: (state: State, args: Args, context: DefinedContext<Events, Names, Erases, Role>) => Result,
): {
  (state: State, args: Args, context: PassedContext<Events, Names, Erases, Role>): Result;
  readonly isInternal: true;
};
export function internal<
  Input,
  Output,
  State,
  Result,
  Events = AnyEvents,
  Names = string,
  Erases = false,
  Role = string,
>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: DefinedContext<Events, Names, Erases, Role>) => Result,
): {
  (state: State, args: Input, context: PassedContext<Events, Names, Erases, Role>): Result;
  readonly isInternal: true;
};
export function internal(first: unknown, second?: AnyFunction): AnyFunction {
  const isPlain = second === undefined && !isSchema(first);
  const inner = isPlain ? first : checked("internal", first, second);
  if (typeof inner !== "function")
    throw new TypeError("internal() takes a function, or a schema and a function");
  // A user's wrapper hides the parts, and must not open the command to clients.
  const outer = (state: unknown, args: unknown, context?: Context): unknown => {
    if (context?.scheduled !== true) throw internalCommandError("the command");
    return inner(state, args, context);
  };
  const parts = { ...partsOf(inner as AnyFunction), isInternal: true };
  return Object.assign(outer, { isInternal: true, [PARTS]: parts });
}

/** The error for a call of an internal command that `schedule` has not caused. */
export function internalCommandError(subject: string): Error {
  return new InvalidArguments(`${subject} is internal: it runs only when the service schedules it`);
}

/** Returns the schema's output for a function's result, or a refusal as it is. Throws otherwise. */
export function applyResultSchema(schema: StandardSchema, result: unknown, name: string): unknown {
  if (result instanceof Refusal) return result;
  // The result may be a part of the state, which a schema must not change.
  const copy = synchronous(result, name) === undefined ? undefined : copyData(result, ["result"]);
  return applyToCopy(schema, copy, `the result of ${name} does not fit its schema`);
}

/**
 * Takes apart a function that {@link command}, {@link query} or {@link internal} made. Any other function is
 * returned without a schema.
 */
export function partsOf(defined: AnyFunction): FunctionParts {
  const parts = (defined as { readonly [PARTS]?: FunctionParts } | undefined)?.[PARTS];
  return parts ?? { run: defined as FunctionParts["run"], schema: undefined };
}

/**
 * Wraps a function so that it checks its role, arguments and result, even when another function of the service
 * calls it directly.
 */
function checked(maker: string, schemas: unknown, inner: AnyFunction | undefined): AnyFunction {
  countSize(SIZE_STEPS.container);
  const wrapped = partsOf(inner as AnyFunction);
  const {
    schema,
    resultSchema,
    roles = wrapped.roles,
    isForAnyone = wrapped.isForAnyone,
  } = checksOf(maker, schemas);
  if (typeof inner !== "function")
    throw new TypeError(`the second argument of ${maker}() must be a function`);
  const run = inner as FunctionParts["run"];
  const name = maker === "query" ? "a query" : "a command";
  const outer: FunctionParts["run"] = (state, args, context) => {
    countValue(roles);
    if (roles !== undefined) requireRole(roles, userIn(context), "this call");
    const { output, found } = withDeclared(() =>
      schema ? applySchema(schema, args, `the arguments of ${name}`) : args,
    );
    if (found.length > 0 && !(maker !== "query" && Object(context).scheduled))
      checkInnerCall(found, Object(context));
    const result = run(state, output, context);
    return resultSchema ? applyResultSchema(resultSchema, result, name) : result;
  };
  const { isInternal } = wrapped;
  return Object.assign(outer, { [PARTS]: { run, schema, resultSchema, roles, isForAnyone, isInternal } });
}

function userIn(context: unknown): CallingUser | undefined {
  return Object(context).user === undefined ? undefined : (context as CallingUser);
}

function checksOf(maker: string, given: unknown): Omit<FunctionParts, "run"> {
  const checks = Object(given);
  const names = { argument: true, result: true, role: true, anyone: true } as const;
  if (isSchema(given) || !Object.keys(names).some((name) => name in checks)) {
    checkSchema(given, `the first argument of ${maker}()`);
    return { schema: checks };
  }
  checkOptionNames(checks, names, (message) => new TypeError(`${maker}(): ${message}`));
  for (const [name, schema] of Object.entries(checks))
    if (name !== "role" && name !== "anyone") checkSchema(schema, `the member ${name} of ${maker}()`);
  if ("anyone" in checks && (checks.anyone !== true || "role" in checks))
    throw new TypeError(`${maker}(): write either role or anyone: true`);
  const roles =
    "role" in checks ? checkRoles([checks.role].flat(), `the member role of ${maker}()`) : undefined;
  return { schema: checks.argument, resultSchema: checks.result, roles, isForAnyone: checks.anyone };
}
