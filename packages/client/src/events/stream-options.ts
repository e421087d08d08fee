import type { NumberedEvent } from "@destiny/core/replica/events/event-questions";
import type { EventFilter } from "@destiny/core/service/invocation";

/** Options of an `EventStream`. They have a file of their own, because pages are compiled without the types of Node. */
export interface EventStreamOptions<T> {
  /** The number of the event after which the stream begins. If absent, it begins with the oldest event that is kept. */
  readonly after?: number | undefined;
  /** All events if absent. */
  readonly filter?: EventFilter | undefined;
  /** Ends the stream without an error. */
  readonly signal?: AbortSignal | undefined;
  /** The stream fails with `OtherServiceError` unless the cluster runs the service of this name. */
  readonly service?: string | undefined;
  /** Makes what the stream yields. Other streams get the same event object, so its bytes must be copied before anybody changes them. */
  readonly present: (event: NumberedEvent) => T;
  /** Translates the errors that the stream throws. */
  readonly explain?: ((error: unknown) => unknown) | undefined;
}
