import type { StandardSchema } from "../values/standard-schema.ts";

/** Declares the type of an event's data, without a check when the event is emitted. */
export interface EventKind<Data> {
  /** Exists only for type inference, and is never set. */
  readonly eventData?: Data;
}

/**
 * Declares a type of event in a service's definition: `events: { bid: event<{ id: string }>() }`. A schema
 * can stand in its place.
 */
export function event<Data>(): EventKind<Data>;
export function event(options?: unknown): EventKind<unknown> {
  if (typeof options === "object" || typeof options === "function")
    throw new TypeError(
      "event() takes no options and no schema: write event<Data>(), or the schema in its place",
    );
  return {};
}

/** The member `events` of a definition. */
export type EventKinds = Readonly<Record<string, EventKind<unknown> | StandardSchema>>;

/** The data of events by their type, for a service that declares none: any type, and any plain data. */
export type AnyEvents = Readonly<Record<string, unknown>>;

/**
 * Maps each type of event to its data: the data that `emit` takes (`input`), or that a reader gets
 * (`output`).
 */
export type EventsOf<Kinds, Side extends "input" | "output"> = string extends keyof Kinds
  ? AnyEvents
  : { readonly [Type in keyof Kinds]: DataOf<Kinds[Type]>[Side] };

type DataOf<Kind> =
  Kind extends StandardSchema<infer Input, infer Output>
    ? { input: Input; output: Output }
    : Record<"input" | "output", Kind extends EventKind<infer Data> ? Data : never>;
