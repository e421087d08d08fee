/** A JSON Schema of draft 2020-12, as plain data. */
export type JsonSchema = { readonly [keyword: string]: unknown };

/** A command or query in a {@link ServiceDescription}. */
export interface FunctionDescription {
  readonly name: string;
  readonly kind: "command" | "query";
  /** What a client may pass. Absent if the function has no schema, or if the schema's library gives no JSON Schema for the schema. */
  readonly arguments?: JsonSchema;
}

/** A type of event in a {@link ServiceDescription}. */
export interface EventDescription {
  readonly type: string;
  /** What a reader gets. Absent under the same conditions as {@link FunctionDescription.arguments}. */
  readonly data?: JsonSchema;
}

/** What a service offers, as plain data. */
export interface ServiceDescription {
  readonly name: string;
  readonly version: string;
  /** The commands and then the queries, in the order of the definition. */
  readonly functions: readonly FunctionDescription[];
  /** The declared types of events. A service that declares none may emit any type. */
  readonly events: readonly EventDescription[];
}
