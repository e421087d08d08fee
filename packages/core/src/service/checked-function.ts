import type { Context, QueryContext } from "./context.ts";
import type { AnyEvents } from "./event-kinds.ts";
import { applySchema, checkSchema, type StandardSchema } from "./standard-schema.ts";

/** A command or query with the types erased. */
export type AnyFunction = (state: never, args: never, context: never) => unknown;

/** A command or query, taken apart. */
export interface FunctionParts {
  /** Gets the schema's output, or the client's arguments if there is no schema. */
  readonly run: (state: unknown, args: unknown, context?: unknown) => unknown;
  readonly schema: StandardSchema | undefined;
}

/** A registered symbol, because a program may load two copies of this package. */
const PARTS = Symbol.for("destiny.function-parts");

/**
 * Makes a command whose arguments every replica checks with a Standard Schema. A client passes the schema's input, and `run` gets the
 * schema's output. Arguments that do not fit give the error `BAD_ARGUMENT`, which names the member, and change nothing.
 */
export function command<Input, Output, State, Result, Events = AnyEvents>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: Context<Events>) => Result,
): (state: State, args: Input, context: Context<Events>) => Result {
  return checked("command", schema, run) as never;
}

/** Makes a query whose arguments are checked as those of a {@link command}. */
export function query<Input, Output, State, Result>(
  schema: StandardSchema<Input, Output>,
  run: (state: State, args: Output, context: QueryContext) => Result,
): (state: State, args: Input, context: QueryContext) => Result {
  return checked("query", schema, run) as never;
}

/** The schema and the inner function of what {@link command} or {@link query} made. Any other function has no schema. */
export function partsOf(defined: AnyFunction): FunctionParts {
  const parts = (defined as { readonly [PARTS]?: FunctionParts } | undefined)?.[PARTS];
  return parts ?? { run: defined as FunctionParts["run"], schema: undefined };
}

/** The result also checks its arguments when another function of the service calls it. */
function checked(kind: string, schema: StandardSchema, inner: AnyFunction): AnyFunction {
  checkSchema(schema, `the first argument of ${kind}()`);
  if (typeof inner !== "function") throw new TypeError(`the second argument of ${kind}() must be a function`);
  const run = inner as FunctionParts["run"];
  const outer: FunctionParts["run"] = (state, args, context) =>
    run(state, applySchema(schema, args, `the arguments of a ${kind}`), context);
  return Object.assign(outer, { [PARTS]: { run, schema } });
}
