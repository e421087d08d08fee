import { OperationFailedError } from "@destiny/client/calls/operation-result";
import { describeOperation, describeResult } from "@destiny/core/key-value/describe";
import { isKeyValue } from "@destiny/core/key-value/key-value";
import { DELETION_STEP_TAG } from "@destiny/core/key-value/pending-deletion";
import { OperationKind } from "@destiny/core/service/interface/operation";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { readFailure } from "@destiny/core/service/values/failure-details";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { decodeUserOperation, type UserOperation } from "@destiny/core/wire/clients/user-operations";
import { describeUserRefusal, userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { toHex } from "@destiny/core/wire/hex";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { decoded, partsOf } from "@destiny/node/data/call-rows";
import { textOrHex } from "@destiny/node/data/rows";
import type { ReplayedCall, ReplayedEpoch } from "../history/replay-observer.ts";

/** A call of a history, as an auditor reads it. */
export interface ListedCall {
  readonly slot: number;
  /** The agreed time of the call, if it had one. */
  readonly time?: string | undefined;
  /** For a call without a time: the last agreed time before it, if there is one. */
  readonly after?: string | undefined;
  /** The organisation of a user or issuer, or the name of a client's key. */
  readonly organisation?: string | undefined;
  readonly user?: string | undefined;
  /** `context.caller`. For a scheduled command, this is who has scheduled it. */
  readonly caller: string;
  /** The key that has signed the request. */
  readonly key?: string | undefined;
  readonly kind: "command" | "scheduled" | "users";
  readonly command: string;
  readonly argument?: Json | undefined;
  readonly outcome: "ok" | "refused" | "failed";
  readonly result?: Json | undefined;
  readonly error?: string;
  readonly refusal?: Json | undefined;
  /** In the list of one entry's changes: its value after the call, unless the call has deleted it. */
  readonly value?: Json | undefined;
}

type Content = Pick<ListedCall, "command" | "argument" | "result" | "organisation" | "user">;

/** Describes a command or an operation on users. Undefined for what only reads, and for the store's own steps. */
export function listedCall(call: ReplayedCall, epoch: ReplayedEpoch): ListedCall | undefined {
  const isOnUsers = call.operation[0] === OperationKind.Users;
  const content = isOnUsers ? contentOnUsers(call) : contentOfCommand(call, epoch);
  if (content === undefined) return undefined;
  const { caller, key, user, isScheduled } = call.occasion;
  const kind = isScheduled ? "scheduled" : "command";
  return {
    slot: call.slot,
    [call.isTimeExact ? "time" : "after"]: call.time === 0 ? undefined : new Date(call.time).toISOString(),
    organisation: user?.organisation ?? epoch.genesis.admission.names?.[toHex(caller)],
    user: user?.user,
    caller: toHex(caller),
    key: key && toHex(key),
    kind: isOnUsers ? "users" : kind,
    ...content,
    ...endOf(call.outcome),
  };
}

function contentOfCommand(call: ReplayedCall, { service }: ReplayedEpoch): Content | undefined {
  const { operation, outcome, occasion } = call;
  if (operation[0] !== OperationKind.Command) return undefined;
  const body = operation.subarray(1);
  if (!isKeyValue(service)) {
    const { name, argument } = partsOf(body);
    return { command: name, argument, result: outcome.ok ? decoded(outcome.result) : undefined };
  }
  if (occasion.isScheduled && body[0] === DELETION_STEP_TAG) return undefined;
  const { name, args } = unlessMalformed(() => describeOperation(body)) ?? {
    name: "",
    args: textOrHex(body),
  };
  const result = outcome.ok ? unlessMalformed(() => describeResult(body, outcome.result)) : undefined;
  return { command: name, argument: args, result };
}

function contentOnUsers({ operation: bytes, outcome }: ReplayedCall): Content | undefined {
  const operation = unlessMalformed(() => decodeUserOperation(bytes));
  if (operation === null) return { command: "", argument: textOrHex(bytes.subarray(1)) };
  if (operation.type === "status" || operation.type === "identify") return undefined;
  const content = { command: `users.${operation.type}`, argument: argumentOf(operation) };
  // Anybody can name an organisation. Only success shows that the caller acts for it.
  if (!outcome.ok || operation.type === "signOut") return content;
  if (operation.type !== "register") return { ...content, organisation: operation.organisation };
  const { organisation, user } = operation.registration.certificate;
  return { ...content, organisation, user };
}

function argumentOf(operation: UserOperation): Json | undefined {
  if (operation.type === "signOut" || operation.type === "status") return undefined;
  if (operation.type === "register") {
    const { roles, expiresAt, organisation, user, key } = operation.registration.certificate;
    return { roles, expiresAt, organisation, user, key: toHex(key) };
  }
  const { type: _, ...argument } = operation;
  return "key" in argument ? { ...argument, key: toHex(argument.key) } : argument;
}

function endOf(outcome: Outcome): Pick<ListedCall, "outcome" | "error" | "refusal"> {
  if (outcome.ok) return { outcome: "ok" };
  const code = userRefusalIn(outcome);
  if (code !== undefined) return { outcome: "refused", error: describeUserRefusal(code), refusal: { code } };
  const { message, refusal } = readFailure(
    new OperationFailedError(outcome.code, outcome.text || undefined).message,
  );
  return { outcome: refusal ? "refused" : "failed", error: message, refusal: refusal && { ...refusal } };
}
