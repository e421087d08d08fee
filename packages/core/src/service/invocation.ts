import type { Digest } from "../kernel/ids.ts";

/** An event that a command emits. */
export interface ServiceEvent {
  readonly type: string;
  /** The key that the event is about, by which readers of the key-value store filter. Empty for other services. */
  readonly key: Uint8Array;
  /** Canonical JSON for a service that `defineService` made; otherwise any bytes. */
  readonly data: Uint8Array;
}

/** Selects the events whose key equals `key`, or begins with `key`. The empty prefix selects all events. */
export interface EventFilter {
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
}

/**
 * What a replica tells a service about one operation, and what the operation may ask of the replica. Every answer is equal at all
 * replicas. Events and scheduled commands take effect only if the operation returns. The object is valid only during the operation.
 */
export interface Invocation {
  /** The public key that signed the request. For a scheduled command, the caller of the command that scheduled it. */
  readonly caller: Digest;
  /** What a defined service sees as its caller, in place of the key in hexadecimal. Only `destiny/testing` sets this name. */
  readonly callerName?: string | undefined;
  /** Whether the replica runs the operation because an earlier command scheduled it. */
  readonly isScheduled: boolean;
  /** 32 bytes that no other operation of this cluster has. */
  id(): Digest;
  /** 32 bytes that depend on the id and on the operation's place in the order. */
  seed(): Digest;
  /**
   * The agreed time, in milliseconds since 1970. Throws {@link TimeNeeded} if the replicas must first agree on a time. The service must
   * then leave its state unchanged and let the error pass, and the replica runs the operation again later.
   */
  now(): number;
  /** Throws in a query, and beyond the limits on events. */
  emit(event: ServiceEvent): void;
  /**
   * Has `command` passed to `Service.apply` once, when the agreed time has reached `at`. Throws in a query, and beyond the limits on
   * scheduled commands.
   */
  schedule(at: number, command: Uint8Array): void;
  /** Throws {@link TimeNeeded} again if `now` has thrown it. Call this before committing changes, as a user's code may have caught the error. */
  check(): void;
}

/** An operation has read the time, and must be run again once the replicas have agreed on one. */
export class TimeNeeded extends Error {
  override readonly name = "TimeNeeded";
}
