// The errors for calls that might show a value that is to be sealed.
import type { ServiceChecks } from "@destiny/client/sealed/service-checks";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { versionOf } from "@destiny/core/service/interface/version-tag";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { OF_OTHER_VERSION, plainValueIn, relaxed } from "@destiny/core/service/values/declared/sealed-places";
import { leftWith, notSent } from "@destiny/core/service/values/declared/what-has-left";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { badArgument, DestinyError } from "../errors.ts";

const CALL_KINDS: readonly unknown[] = [OperationKind.Command, OperationKind.Query, OperationKind.Cursor];
const OPENING_BRACKET = 0x5b;

/** The name and the arguments; undefined if the operation is no call of a defined service. */
export function callIn(operation: Uint8Array): unknown[] | undefined {
  if (!CALL_KINDS.includes(operation[0]) || operation[1] !== OPENING_BRACKET) return undefined;
  return (unlessMalformed(() => decodeJson(operation.subarray(1))) as unknown[] | null) ?? undefined;
}

/** The error for a call whose argument must not be sent; undefined if it may. */
export function refusalOf(
  { functions }: ServiceChecks,
  [name, ...given]: readonly unknown[],
): DestinyError | undefined {
  const called = functions.find((each) => each.name === name);
  if (called === undefined && functions.length > 0)
    return new DestinyError(
      "UNKNOWN_OPERATION",
      `the service has no command or query ${name}. ${notSent(given)}`,
    );
  const flaw =
    called?.sealed && given.length > 1 ? "it takes one argument" : plainValueIn(called?.sealed, given[0]);
  return flaw === undefined ? undefined : badArgument(`${name}: ${flaw}. ${notSent(given)}`);
}

/** As {@link refusalOf} for an encoded call, which may have members that the running version drops. */
export function refusalOfOperation(
  { functions, version }: ServiceChecks,
  operation: Uint8Array,
): DestinyError | undefined {
  const call = functions.length === 0 ? undefined : callIn(operation);
  if (call === undefined || call.length < 2) return undefined;
  const isOwn = version !== undefined && version === (versionOf(operation.subarray(1)) || version);
  const called = functions.find(({ name }) => name === call[0]);
  if (called === undefined) return isOwn ? refusalOf({ functions }, call) : undefined;
  const sealed = called.sealed && relaxed(called.sealed, isOwn ? { members: [] } : OF_OTHER_VERSION);
  return refusalOf({ functions: [{ name: called.name, sealed }] }, call);
}

/** The error of a call, with what has left the client before the call was refused. */
export function withWhatHasLeft(error: unknown, operation: Uint8Array): unknown {
  if (!(error instanceof DestinyError) || error.message.includes("was not sent")) return error;
  const isHeldBack = error.message.includes(notSent(null));
  const call = isHeldBack || error.code === "BAD_ARGUMENT" ? callIn(operation) : undefined;
  if (call === undefined) return error;
  const message = isHeldBack
    ? error.message.replace(notSent(null), notSent(call))
    : [error.message, leftWith(error.message, call) ?? []].flat().join(". ");
  if (message === error.message) return error;
  const { code, cause, issue } = error;
  return new DestinyError(code, message, { cause, ...(issue && { issue }) });
}
