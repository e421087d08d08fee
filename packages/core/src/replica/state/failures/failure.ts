import { DIGEST_BYTES, type Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import {
  FAILURE_KINDS,
  FAILURE_LIMITS,
  type FailureAction,
  type FailureKind,
} from "../../../service/interface/failures.ts";
import { decodeJson } from "../../../service/values/canonical-json.ts";
import { readFailure } from "../../../service/values/failure-details.ts";
import { type Outcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import { isUserOrOrganisation, readUser, type User, writeUser } from "../../../wire/clients/user-id.ts";
import { Reader, unlessMalformed } from "../../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../../wire/utf8.ts";
import { Writer } from "../../../wire/writer.ts";

/** Work that has run while no client waited. */
export interface FailedWork {
  readonly kind: FailureKind;
  /** The command or job. Anybody may read it in a status. */
  readonly name: string;
  /** The id of the job to which the work belongs. */
  readonly source?: string | undefined;
  readonly caller: Digest;
  /** Present if the caller is a user's id. */
  readonly user?: User | undefined;
  /** When the work was due. */
  readonly at: number;
  /** Does the work again when it runs as a scheduled command. */
  readonly command: Uint8Array;
}

/** An administrator's request that needs those of further administrators. */
export interface Vote {
  readonly key: Digest;
  readonly action: FailureAction;
}

/** A failure in the state. */
export interface KeptFailure extends FailedWork {
  readonly error: string;
  readonly failedAt: number;
  readonly attempts: number;
  /** Whether the command is in the schedule, under the failure's number. */
  readonly isRepeating: boolean;
  readonly votes: readonly Vote[];
}

const TEXT_BYTES_MAX = 65_536;
const NAME_LENGTH_MAX = 200;
const LIST = 0x5b;

/** The error that a failure keeps of an outcome; null if the work has taken effect. */
export function errorOf(outcome: Outcome): string | null {
  // Nobody reads the result, so its size is no failure.
  if (outcome.ok || outcome.code === OutcomeCode.ResultTooLarge) return null;
  if (outcome.code === OutcomeCode.Malformed) return "the service has no such command";
  return readFailure(outcome.text ?? "").message || "the command threw a value that has no text";
}

/** The name in a call of the form `["name", …]`; empty for any other call. */
export function nameOfCall(command: Uint8Array): string {
  const name: unknown = Object(unlessMalformed(() => decodeJson(command)))[0];
  return command[0] === LIST && typeof name === "string" && name.length <= NAME_LENGTH_MAX ? name : "";
}

/** The beginning of an error, in whole characters. */
export function shortError(error: string): string {
  return [...error].slice(0, FAILURE_LIMITS.errorLengthMax).join("");
}

export function encodeFailure(failure: KeptFailure): Uint8Array {
  const { kind, name, source = "", error, caller, user, at, failedAt, attempts, votes, command } = failure;
  const out = new Writer(8 * DIGEST_BYTES + command.length).u8(FAILURE_KINDS.indexOf(kind)).digest(caller);
  if (isUserOrOrganisation(caller)) writeUser(out, present(user, "the user of a user's id"));
  for (const text of [name, source, error]) out.bytes(encodeUtf8(text));
  out.u48(at).u48(failedAt).u48(attempts).u8(Number(failure.isRepeating)).u16(votes.length);
  for (const { key, action } of votes) out.digest(key).u8(Number(action === "repeat"));
  return out.raw(command).finish();
}

/** The command is a view of `value`. */
export function decodeKeptFailure(value: Uint8Array): KeptFailure {
  const input = new Reader(value);
  const text = (): string => decodeUtf8(input.bytes(TEXT_BYTES_MAX));
  const kind = present(FAILURE_KINDS[input.u8()], "a kind of failure");
  const caller = input.digest();
  return {
    kind,
    caller,
    user: isUserOrOrganisation(caller) ? readUser(input) : undefined,
    name: text(),
    source: text() || undefined,
    error: text(),
    at: input.u48(),
    failedAt: input.u48(),
    attempts: input.u48(),
    isRepeating: input.flag(),
    votes: Array.from({ length: input.u16() }, () => ({
      key: input.digest(),
      action: input.flag() ? "repeat" : "dismiss",
    })),
    command: input.raw(input.remaining),
  };
}
