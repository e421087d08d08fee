import { checkOptionNames } from "../../kernel/options.ts";
import { InvalidArguments } from "../interface/service.ts";
import { copyData } from "../values/plain-data.ts";
import { Refusal } from "../values/refusal.ts";
import { applySchema, checkSchema, isSchema, type StandardSchema } from "../values/standard-schema.ts";
import { synchronous } from "../values/synchronous.ts";
import type { DefinedContext } from "./call-types.ts";
import type { CommandContext, Context, NamedCaller, NamedCommandContext, QueryContext } from "./context.ts";
import type { AnyEvents } from "./event-kinds.ts";

/** A command or query with the types erased. */
export type AnyFunction = (state: never, args: never, context: never) => unknown;

/** The parts of a command or query: the function to run, and what is checked around it. */
export interface FunctionParts {
  /** The user's function. It gets the schema's output, or the client's arguments if there is no schema. */
  readonly run: (state: unknown, args: unknown, context?: unknown) => unknown;
  readonly schema: StandardSchema | undefined;
  readonly resultSchema?: StandardSchema | undefined;
  /** Whether only `schedule` may cause the command. */
  readonly isInternal?: boolean | undefined;
}

/** The schemas of a function's argument and result. */
interface Schemas<Input, Output, Returned, Result> {
  readonly argument: StandardSchema<Input, Output>;
  readonly result: StandardSchema<Returned, Result>;
}

/** The schema of the result of a function whose argument is not checked. */
interface ResultSchema<Returned, Result> {
  readonly argument?: never;
  readonly result: StandardSchema<Returned, Result>;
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
type PassedContext<Events, Names, Rules> =
  | DefinedContext<Events, Names, Rules>
  | NamedCommandContext<Events>
  | CommandContext<Events>
  | Context<Events>;

/**
 * Makes a command whose arguments every replica checks with a Standard Schema. A client passes the schema's
 * input, and `run` gets the schema's output. Arguments that do not fit give the error `BAD_ARGUMENT`, which
 * names the member, and change nothing.
 *
 * With `{ argument, result }`, `run` returns the input of the schema `result`, and the client gets its
 * output. A result that does not fit fails the command, which then changes nothing.
 */
export function command<
  Input,
  Output,
  Returned,
  Result,
  State,
  Events = AnyEvents,
  Names = string,
  Rules = "0.7",
>(
  schemas: Schemas<Input, Output, Returned, Result>,
  run: (
    state: State,
    args: Output,
    context: DefinedContext<Events, Names, Rules>,
  ) => NoInfer<Returned> | Refusal,
): (state: State, args: Input, context: PassedContext<Events, Names, Rules>) => Result;
export function command<
  Returned,
  Result,
  State,
  Args = never,
  Events = AnyEvents,
  Names = string,
  Rules = "0.7",
>(
  schemas: ResultSchema<Returned, Result>,
  run: (
    state: State,
    args: Args,
    context: DefinedContext<Events, Names, Rules>,
  ) => NoInfer<Returned> | Refusal,
): (state: State, args: Args, context: PassedContext<Events, Names, Rules>) => Result;
export function command<Input, Output, State, Result, Events = AnyEvents, Names = string, Rules = "0.7">(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: DefinedContext<Events, Names, Rules>) => Result,
): (state: State, args: Input, context: PassedContext<Events, Names, Rules>) => Result;
export function command(schemas: unknown, run: AnyFunction): AnyFunction {
  return checked("command", schemas, run);
}

/** Makes a query whose arguments and result are checked as those of a {@link command}. */
export function query<Input, Output, Returned, Result, State>(
  schemas: Schemas<Input, Output, Returned, Result>,
  run: (state: State, args: Output, context: QueryContext & NamedCaller) => NoInfer<Returned> | Refusal,
): (state: State, args: Input, context: QueryContext) => Result;
export function query<Returned, Result, State, Args = never>(
  schemas: ResultSchema<Returned, Result>,
  run: (state: State, args: Args, context: QueryContext & NamedCaller) => NoInfer<Returned> | Refusal,
): (state: State, args: Args, context: QueryContext) => Result;
export function query<Input, Output, State, Result>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: QueryContext & NamedCaller) => Result,
): (state: State, args: Input, context: QueryContext) => Result;
export function query(schemas: unknown, run: AnyFunction): AnyFunction {
  return checked("query", schemas, run);
}

/**
 * Makes a command that only `context.schedule` can cause. Typed clients and `/openapi.json` lack the command,
 * and a client that names it gets `BAD_ARGUMENT`. A schema checks the argument when it is scheduled, and
 * again when the command runs.
 */
export function internal<State, Result, Args = never, Events = AnyEvents, Names = string, Rules = "0.7">(
  run: (state: State, args: Args, context: DefinedContext<Events, Names, Rules>) => Result,
): {
  (state: State, args: Args, context: PassedContext<Events, Names, Rules>): Result;
  readonly isInternal: true;
};
export function internal<Input, Output, State, Result, Events = AnyEvents, Names = string, Rules = "0.7">(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: DefinedContext<Events, Names, Rules>) => Result,
): {
  (state: State, args: Input, context: PassedContext<Events, Names, Rules>): Result;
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
  return applySchema(schema, copy, `the result of ${name} does not fit its schema`);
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
 * Wraps a function so that it validates its arguments and result, even when another function of the service
 * calls it directly.
 */
function checked(maker: string, schemas: unknown, inner: AnyFunction | undefined): AnyFunction {
  const { argument: schema, result: resultSchema } = schemasOf(maker, schemas);
  if (typeof inner !== "function")
    throw new TypeError(`the second argument of ${maker}() must be a function`);
  const run = inner as FunctionParts["run"];
  const name = maker === "query" ? "a query" : "a command";
  const outer: FunctionParts["run"] = (state, args, context) => {
    const result = run(state, schema ? applySchema(schema, args, `the arguments of ${name}`) : args, context);
    return resultSchema ? applyResultSchema(resultSchema, result, name) : result;
  };
  const { isInternal } = partsOf(inner);
  return Object.assign(outer, { [PARTS]: { run, schema, resultSchema, isInternal } });
}

function schemasOf(maker: string, given: unknown): Partial<Record<"argument" | "result", StandardSchema>> {
  const schemas = Object(given);
  if (isSchema(given) || !("argument" in schemas || "result" in schemas)) {
    checkSchema(given, `the first argument of ${maker}()`);
    return { argument: schemas };
  }
  const names = { argument: true, result: true } as const;
  checkOptionNames(schemas, names, (message) => new TypeError(`${maker}(): ${message}`));
  for (const [name, schema] of Object.entries(schemas))
    checkSchema(schema, `the member ${name} of ${maker}()`);
  return schemas;
}
