import type { Attachment } from "../../wire/attachments.ts";
import type { FailureOptions, FailurePage } from "../interface/failures.ts";
import type { RoleReader } from "../interface/invocation.ts";
import type { Json, JsonInput } from "../values/canonical-json.ts";
import type { AnyEvents } from "./event-kinds.ts";

/**
 * The third parameter of a query. Its values are equal at all replicas, and can be read only until the query
 * returns.
 */
export interface QueryContext {
  /**
   * The client's `db.id`, in hexadecimal: the verified public key that signed the call, or an id that a
   * certified user has on all devices.
   */
  readonly caller: string;
  /**
   * The agreed time in milliseconds since 1970, which never goes back. A call that reads the time waits until
   * the replicas agree on one.
   */
  readonly now: number;
}

/**
 * A part of the third parameter of every command and query. It is a type of its own, because tests build
 * objects of the other types.
 */
export interface NamedCaller {
  /**
   * The name that the cluster's list of clients gives the caller's key. Several keys may have one name. For a
   * key without a name it equals `caller`, which no name does. For a certified user it is the organisation.
   */
  readonly callerName: string;
}

/** A part of the third parameter of every command and query. */
export interface CallingUser<Role = string> {
  /**
   * The user whom the organisation `callerName` has certified; undefined for a key without a certificate.
   * Another organisation can give the same text to a user of its own, so store `caller` as an owner.
   */
  readonly user: string | undefined;
  /** The roles in the user's certificate. A service that declares `roles` sees only those. */
  readonly roles: readonly Role[];
}

/** A part of the third parameter of a command. */
export interface RisingId {
  /**
   * 42 digits and small letters that no other call of this cluster has. They sort by the agreed time, so new
   * entries with such keys are stored side by side. Reads the time, as `now` does.
   */
  readonly risingId: string;
}

/** A part of the third parameter of every command and query. */
export interface FailureListing {
  /**
   * One page of the work that has failed for the caller's organisation while no client waited. A command sees the
   * failures as they were when it began.
   */
  failures(options?: FailureOptions): FailurePage;
}

/** A part of the third parameter of a command. Its changes take effect only if the command returns. */
export interface FailureSettling extends FailureListing {
  /**
   * Runs failed work again, soon after this command and with its first caller. The failure ends if the work succeeds.
   * Returns false if the failure has ended already. Throws for another organisation's, unless `anyCaller` is given.
   */
  repeatFailure(id: string | { readonly id: string; readonly anyCaller: true }): boolean;
  /** Gives failed work up. Returns and throws as `repeatFailure`. */
  dismissFailure(id: string | { readonly id: string; readonly anyCaller: true }): boolean;
}

/** A part of the third parameter of a command, if its service has the member `attachments`. */
export interface Erasure {
  /**
   * Deletes an attachment's bytes from all replicas, if the command returns. Returns false if they were erased
   * before. Pass a reference from the state, after checking that the caller may erase it.
   */
  erase(reference: Attachment): boolean;
}

/**
 * A {@link CommandContext} without `cancel` and the ids of scheduled commands. Tests build
 * objects of this type, so it gains no members.
 */
export interface Context<Events = AnyEvents, Names = string> extends QueryContext {
  /** 64 hexadecimal digits that no other call of this cluster has. */
  readonly id: string;
  /**
   * Whether `schedule` has caused this call. `caller` is then the caller of the command that called
   * `schedule`.
   */
  readonly scheduled: boolean;
  /**
   * A number from 0 up to, but not including, 1. Replicas can predict and influence the number, so it must
   * not decide anything of value.
   */
  random(): number;
  /**
   * Adds an event with plain data to the service's events. With `readers`, only the clients with these keys
   * or names, and the users with these roles, get the event. Replicas and administrators see every event.
   * A service with `roles` passes either `readers` or `anyone`.
   */
  emit<K extends keyof Events>(
    type: K,
    data: Events[K],
    options?: { readonly readers: readonly (string | RoleReader)[] } | { readonly anyone: true },
  ): void;
  /**
   * Schedules a command of this service. It runs once, when the agreed time reaches `at` (milliseconds since
   * 1970).
   */
  schedule(at: number, command: Names, args?: Json): void;
}

/**
 * The third parameter of a command. Events, scheduled commands and cancellations take effect only if the
 * command returns.
 */
export type NamedCommandContext<Events = AnyEvents, Names = string> = Cancellation<Names> &
  NamedCaller &
  Context<Events, Names>;

/** A {@link NamedCommandContext} without `callerName`. */
export type CommandContext<Events = AnyEvents> = Cancellation & Context<Events>;

interface Cancellation<Names = string> {
  /**
   * Schedules a command of this service. It runs once, when the agreed time reaches `at` (milliseconds since
   * 1970). Returns an id for `cancel`, which the state can keep.
   */
  schedule(at: number, command: Names, args?: JsonInput): string;
  /**
   * Cancels a scheduled command. Returns false if that command has run or was cancelled before. Throws if the id
   * occurs in the client's argument and another caller has scheduled the command, unless `anyCaller` is given.
   */
  cancel(id: string | { readonly id: string; readonly anyCaller: true }): boolean;
}
