import type { NumberedEvent } from "@destiny/core/replica/state/events/event-questions";
import type { EventFilter } from "@destiny/core/service/interface/invocation";

/**
 * Options of an `EventStream`. They have a file of their own, so that programs for browsers can import this
 * type without the types of Node.
 */
export interface EventStreamOptions<T> {
  /**
   * The number of the event after which the stream begins. If absent, the stream begins with the first event,
   * and with "oldest" with the oldest event that is kept. A function finds the number: it is called at once, and
   * its signal aborts with the stream.
   */
  readonly after?: number | "oldest" | ((signal: AbortSignal) => Promise<number>) | undefined;
  /** Selects events by key or prefix. If absent, the stream has all events. */
  readonly filter?: EventFilter | undefined;
  /** Narrows the filter: the stream leaves out the events for which this function returns false. */
  readonly selects?: ((event: NumberedEvent) => boolean) | undefined;
  /** Ends the stream without an error. */
  readonly signal?: AbortSignal | undefined;
  /** The stream fails with `OtherServiceError` unless the cluster runs the service of this name. */
  readonly service?: string | undefined;
  /**
   * Converts an event to the value that the stream yields. Other streams get the same event object, so copy
   * its bytes before changing them or handing them out.
   */
  readonly present: (event: NumberedEvent) => T;
  /**
   * Called during `next` with the new position, when the stream has passed events of which the filter selects
   * none.
   */
  readonly onProgress?: ((position: number) => void) | undefined;
  /** Translates the errors that the stream throws. */
  readonly explain?: ((error: unknown) => unknown) | undefined;
}
