import { cursorOf, numberOfCursor } from "@destiny/client/events/cursor";
import type { EventStreamOptions } from "@destiny/client/events/stream-options";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import { oldestReaderOf, versionOf } from "@destiny/core/service/interface/version-tag";
import { decodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { type Contract, contractsUpTo } from "@destiny/core/service/versions/contract";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { type EmittedEvent, inVersionOf } from "./emitted-event.ts";
import { badArgument, DestinyError, toDestinyError } from "./errors.ts";
import type { EventAccess, Transport } from "./transport.ts";

/** Options of `db.events`. */
export interface EventOptions {
  /**
   * The cursor of the last event that the caller has handled. If undefined or null, the stream begins with
   * the first event, and throws `CURSOR_TOO_OLD` if that is no longer kept. With `"oldest"` it begins with the
   * oldest event that is kept. With `"now"` it begins after the newest event, and has the events of all later
   * calls of this connection.
   */
  readonly after?: string | null | undefined;
  /** Ends the stream, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** The version that events are taken to have if they are stored without one. */
  readonly unversioned?: string | number | undefined;
}

const EVENT_OPTIONS: OptionNames<EventOptions> = { after: true, signal: true, unversioned: true };

interface Decoded {
  readonly event: NumberedEvent;
  readonly cursor: string;
  readonly version: string | undefined;
  readonly oldestReader: string | undefined;
  /** Makes the data for one stream, whose consumer may change it. */
  readonly copy: () => Json;
}

/** Streams share the events of a page, so each event is decoded once. */
const decoded = new WeakMap<NumberedEvent, Decoded>();
/**
 * Streams that share a page take turns event by event, so most of them need the event that was presented
 * last.
 */
let last: Decoded | undefined;

/**
 * The events of the service with this name, or with null of whichever service runs. Throws a
 * {@link DestinyError} for invalid arguments.
 */
export function serviceEvents(
  transport: Transport,
  service: { readonly name: string; readonly contract?: Contract | undefined } | null,
  options: EventOptions = {},
): AsyncIterableIterator<EmittedEvent> {
  const { after, signal } = checkArguments(service, options);
  const contract = service?.contract;
  const assumed = checkUnversioned(contract, options.unversioned);
  const log = logOf(transport);
  const present = (event: NumberedEvent): EmittedEvent => {
    if (last?.event !== event) last = decoded.get(event) ?? decode(event, log);
    const { version, cursor, oldestReader } = last;
    const emitted = { type: event.type, data: last.copy(), cursor };
    const read =
      contract === undefined ? emitted : inVersionOf(contract, emitted, version ?? assumed, oldestReader);
    // Not enumerable, because programs compare whole events.
    return version === undefined ? read : Object.defineProperty(read, "version", { value: version });
  };
  try {
    return log.stream({ after: startOf(log, after), signal, service: service?.name, present, explain });
  } catch (error) {
    throw toDestinyError(error);
  }
}

/** A stream of the cluster's events whose errors are {@link DestinyError}s. */
export function eventStream<T>(
  transport: Transport,
  options: EventStreamOptions<T>,
): AsyncIterableIterator<T> {
  return logOf(transport).stream({ ...options, explain });
}

function startOf(log: EventAccess, after: EventOptions["after"]): EventStreamOptions<unknown>["after"] {
  if (after === undefined || after === null) return undefined;
  if (after === "oldest") return after;
  return after === "now" && log.newest !== undefined ? log.newest : numberOfCursor(log, after);
}

function logOf({ events }: Transport): EventAccess {
  if (events !== undefined) return events;
  throw new DestinyError("UNSUPPORTED", "this connection has no access to events");
}

/** Reading changes nothing, so no error of a stream has `mayHaveExecuted`. */
const explain: EventStreamOptions<unknown>["explain"] = (error) => {
  const told = toDestinyError(error);
  return told instanceof DestinyError && told.mayHaveExecuted
    ? new DestinyError(told.code, told.message, { cause: told.cause })
    : told;
};

function checkArguments(service: unknown, options: EventOptions): EventOptions {
  const name: unknown = (service as { readonly name?: unknown } | null | undefined)?.name;
  if (service !== null && typeof name !== "string")
    throw badArgument("the first argument of events is the service that defineService made");
  if (typeof options !== "object" || options === null)
    throw badArgument("the second argument of events is an object such as { after: cursor }");
  checkOptionNames(options, EVENT_OPTIONS, badArgument);
  if (options.signal !== undefined && typeof options.signal?.addEventListener !== "function")
    throw badArgument("signal must be an AbortSignal, such as controller.signal");
  return options;
}

function checkUnversioned(
  contract: Contract | undefined,
  given: EventOptions["unversioned"],
): string | undefined {
  if (given === undefined || contract === undefined) return undefined;
  const versions = contractsUpTo(contract).map(({ version }) => version);
  if (versions.includes(String(given))) return String(given);
  throw badArgument(`unversioned must be one of the versions ${versions.join(", ")}`);
}

function decode(event: NumberedEvent, log: EventAccess): Decoded {
  const copy = unlessMalformed(() => copierOf(decodeJson(event.data)));
  if (copy === null) {
    const type = JSON.stringify(event.type);
    throw new DestinyError("UNKNOWN_OPERATION", `the data of an event of the type ${type} is not JSON`);
  }
  const read = {
    event,
    copy,
    cursor: cursorOf(log, event.number),
    version: versionOf(event.data),
    oldestReader: oldestReaderOf(event.data),
  };
  decoded.set(event, read);
  return read;
}

/**
 * Examines a value once, so that each of many deep copies is cheap. `decodeJson` has refused the key
 * `__proto__`.
 */
function copierOf(value: Json): () => Json {
  if (typeof value !== "object" || value === null) return () => value;
  const nested = Object.entries(value)
    .filter(([, member]) => typeof member === "object" && member !== null)
    .map(([key, member]) => ({ key, copy: copierOf(member) }));
  const shallow = Array.isArray(value) ? () => value.slice() : () => ({ ...value });
  if (nested.length === 0) return shallow;
  return () => {
    const own = shallow() as Record<string, Json>;
    for (const { key, copy } of nested) own[key] = copy();
    return own;
  };
}
