import type { UploadChecks } from "../values/declared/references.ts";
import type { SealedPlace } from "../values/declared/sealed-places.ts";
import type { JsonSchema } from "../values/standard-schema.ts";

/** A command or query in a {@link ServiceDescription}. */
export interface FunctionDescription {
  readonly name: string;
  readonly kind: "command" | "query";
  /** The roles of which a caller needs one. Absent if the function requires none. */
  readonly roles?: readonly string[];
  /**
   * The JSON Schema of the arguments. Absent if the function has no schema, or its library cannot give a JSON
   * Schema.
   */
  readonly arguments?: JsonSchema;
  /**
   * Present if the function's schema refuses a call without an argument, which a JSON Schema cannot express.
   */
  readonly needsArgument?: true;
  /** Where the argument has sealed values. Absent if it has none. */
  readonly sealed?: readonly SealedPlace[];
  /** The JSON Schema of the result. Absent under the same conditions as `arguments`. */
  readonly result?: JsonSchema;
  /** Present if the result's schema allows `undefined`, for which a client gets null. */
  readonly mayReturnNothing?: true;
}

/** A type of event in a {@link ServiceDescription}. */
export interface EventDescription {
  readonly type: string;
  /**
   * The JSON Schema of the event's data. Absent if the event has no schema, or its library cannot give a JSON
   * Schema.
   */
  readonly data?: JsonSchema;
}

/** A reason for refusing calls in a {@link ServiceDescription}. */
interface RefusalDescription {
  readonly code: string;
  /**
   * The JSON Schema of the refusal's data. Absent if the refusal has no schema, or its library cannot give a
   * JSON Schema.
   */
  readonly data?: JsonSchema;
}

/** The commands, queries and events of a service, as plain data. */
export interface ServiceDescription extends UploadChecks {
  readonly name: string;
  readonly version: string;
  /** The commands that clients may call and then the queries, in the order of the definition. */
  readonly functions: readonly FunctionDescription[];
  /** The names of the commands that only run when they are scheduled. Absent if there are none. */
  readonly internalCommands?: readonly string[];
  /** The declared types of events. A service that declares none may emit any type. */
  readonly events: readonly EventDescription[];
  /** The roles that the service declares. Absent if it declares none. */
  readonly roles?: readonly string[];
  /** The refusals that the service lists. Absent if it lists none. */
  readonly refusals?: readonly RefusalDescription[];
  /** The commands and queries that only earlier versions have, the newest first. Absent if there are none. */
  readonly formerFunctions?: readonly Pick<FunctionDescription, "name" | "kind" | "sealed">[];
}
