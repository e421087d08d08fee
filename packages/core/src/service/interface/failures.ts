import { unlessMalformed } from "../../wire/reader.ts";
import { decodeJson, type Json } from "../values/canonical-json.ts";

/** A failure stores the position of its kind in this list. */
export const FAILURE_KINDS = ["scheduled", "recurring", "job"] as const;

/** What has failed: a scheduled or recurring command, or a part of a job. A channel's answer command is a scheduled one. */
export type FailureKind = (typeof FAILURE_KINDS)[number];

/** These limits decide results, so a change needs a feature level. */
export const FAILURE_LIMITS = {
  /** One account's failures of one kind. Those of scheduled commands stay in its quota of the schedule instead. */
  countMax: 250_000,
  /** The size of their commands: 128 MiB. */
  bytesMax: 134_217_728,
  /** The failures of one recurring command. */
  ofSeriesMax: 1_000,
  /** One account's repetitions that have not run. */
  repeatingMax: 2_000,
  /** The failures that one command repeats or dismisses. */
  changesMax: 1_000,
  /** A page has this many failures at most, and ends once their commands have `pageBytes`. */
  pageMax: 100,
  pageBytes: 262_144,
  /** Characters of an error. */
  errorLengthMax: 400,
} as const;

/** Work that has run while no client waited, and has failed. It has changed nothing. */
export type Failure = {
  /** For `repeatFailure` and `dismissFailure`. */
  readonly id: string;
  readonly kind: FailureKind;
  /** The name of the command or the job. */
  readonly name: string;
  /** The id that `schedule` or `startJob` has returned; null for other work. */
  readonly source: string | null;
  readonly argument: Json;
  /** The message of the last attempt's error. */
  readonly error: string;
  /** As in the context of the work. */
  readonly caller: string;
  readonly callerName: string;
  readonly user: string | null;
  /** When the work was due, and when its last attempt failed, in milliseconds since 1970. */
  readonly at: number;
  readonly failedAt: number;
  readonly attempts: number;
  /** Whether a further attempt is about to run. */
  readonly isRepeating: boolean;
};

/** A failure as a replica gives it out: with the encoded call in place of the argument. */
export type EncodedFailure = Omit<Failure, "argument"> & { readonly command: Uint8Array };

/** Some failures in the order of their ids. `next` is the `after` of the following page; null on the last. */
export type FailurePage<Item = Failure> = { readonly failures: Item[]; readonly next: string | null };

/** The options of `context.failures`. */
export interface FailureOptions {
  /** Only failures with this `name`. */
  readonly name?: string | undefined;
  /** Only failures with this `source`, such as the id of a job. */
  readonly source?: string | undefined;
  /** The `next` of the previous page. */
  readonly after?: string | null | undefined;
  /** From 1 to 100, which is the default. */
  readonly limit?: number | undefined;
  /** Includes the failures of other organisations and of recurring commands. Check the caller's right first. */
  readonly anyCaller?: boolean | undefined;
}

/** {@link FailureOptions} after their check. */
export interface FailureFilter extends Pick<FailureOptions, "name" | "source"> {
  /** The number of a failure, or 0. */
  readonly after: number;
  readonly limit: number;
}

/** What ends a failure. A repetition ends it only if it succeeds. */
export type FailureAction = "repeat" | "dismiss";

const FAILURE_ID = /^failure-([1-9]\d{0,14})$/;

export function idOfFailure(number: number): string {
  return `failure-${number}`;
}

/** Undefined for anything but the id of a failure. */
export function numberOfFailure(id: unknown): number | undefined {
  const digits = typeof id === "string" ? FAILURE_ID.exec(id)?.[1] : undefined;
  return digits === undefined ? undefined : Number(digits);
}

/** Makes a new object, so that no object of the replica reaches a service. */
export function decodeFailure(encoded: EncodedFailure): Failure {
  const { id, kind, name, source, error, caller, callerName, user, at, failedAt, attempts, isRepeating } =
    encoded;
  const call = unlessMalformed(() => decodeJson(encoded.command));
  const argument = (Array.isArray(call) ? call[1] : call) ?? null;
  return {
    id,
    kind,
    name,
    source,
    argument,
    error,
    caller,
    callerName,
    user,
    at,
    failedAt,
    attempts,
    isRepeating,
  };
}
