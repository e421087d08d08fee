import type { CommandContext, Context, NamedCaller, QueryContext } from "./context.ts";
import type { AnyEvents } from "./event-kinds.ts";
import { applySchema, checkSchema, type StandardSchema } from "./standard-schema.ts";

/** A command or query with the types erased. */
export type AnyFunction = (state: never, args: never, context: never) => unknown;

/** The two parts of a command or query: the function to run, and the schema of its arguments. */
export interface FunctionParts {
  /** The user's function. It gets the schema's output, or the client's arguments if there is no schema. */
  readonly run: (state: unknown, args: unknown, context?: unknown) => unknown;
  readonly schema: StandardSchema | undefined;
}

/**
 * The property under which `command` and `query` store a function's parts. The symbol is registered, because
 * a program may load two copies of this package.
 */
const PARTS = Symbol.for("destiny.function-parts");

/**
 * A test may call a command with a `Context`. TypeScript infers a service's events only from the other member
 * of this union.
 */
type PassedContext<Events> = CommandContext<Events> | Context<Events>;

/**
 * Makes a command whose arguments every replica checks with a Standard Schema. A client passes the schema's
 * input, and `run` gets the schema's output. Arguments that do not fit give the error `BAD_ARGUMENT`, which
 * names the member, and change nothing.
 */
export function command<Input, Output, State, Result, Events = AnyEvents>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: CommandContext<Events>) => Result,
): (state: State, args: Input, context: PassedContext<Events>) => Result {
  return checked("command", schema, run) as never;
}

/** Makes a query whose arguments are checked as those of a {@link command}. */
export function query<Input, Output, State, Result>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: QueryContext & NamedCaller) => Result,
): (state: State, args: Input, context: QueryContext) => Result {
  return checked("query", schema, run) as never;
}

/**
 * Takes apart a function that {@link command} or {@link query} made. Any other function is returned without a
 * schema.
 */
export function partsOf(defined: AnyFunction): FunctionParts {
  const parts = (defined as { readonly [PARTS]?: FunctionParts } | undefined)?.[PARTS];
  return parts ?? { run: defined as FunctionParts["run"], schema: undefined };
}

/**
 * Wraps a function so that it validates its arguments, even when another function of the service calls it
 * directly.
 */
function checked(kind: string, schema: StandardSchema, inner: AnyFunction): AnyFunction {
  checkSchema(schema, `the first argument of ${kind}()`);
  if (typeof inner !== "function") throw new TypeError(`the second argument of ${kind}() must be a function`);
  const run = inner as FunctionParts["run"];
  const outer: FunctionParts["run"] = (state, args, context) =>
    run(state, applySchema(schema, args, `the arguments of a ${kind}`), context);
  return Object.assign(outer, { [PARTS]: { run, schema } });
}
