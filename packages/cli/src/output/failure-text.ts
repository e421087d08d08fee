import { SERVICE_CALLER } from "@destiny/core/wire/clients/service-caller";
import { toHex } from "@destiny/core/wire/hex";
import type { Failure } from "destiny";
import { printable } from "./user-text.ts";

const ARGUMENT_LENGTH_MAX = 200;
const CALLER_DIGITS = 16;

/** A failure in a few lines. Users' text can neither control the terminal nor begin a line. */
export function formatFailure(failure: Failure): string {
  const { id, kind, name, source, error, at, failedAt, attempts, isRepeating } = failure;
  const argument = JSON.stringify(failure.argument);
  const details = {
    caller: callerOf(failure),
    due: new Date(at).toISOString(),
    failed: `${new Date(failedAt).toISOString()}, attempt ${attempts}${isRepeating ? "; about to run again" : ""}`,
    argument: argument.length > ARGUMENT_LENGTH_MAX ? `${argument.slice(0, ARGUMENT_LENGTH_MAX)}…` : argument,
    error,
  };
  const lines = Object.entries(details).map(([label, text]) => `  ${label.padEnd(10)}${text}`);
  return [`${id}  ${kind} ${name}${source === null ? "" : ` (${source})`}`, ...lines]
    .map(printable)
    .join("\n");
}

function callerOf({ caller, callerName, user }: Failure): string {
  if (caller === toHex(SERVICE_CALLER)) return "the service";
  const key = user === null ? caller.slice(0, CALLER_DIGITS) : `user ${user}`;
  return callerName === caller ? key : `${callerName} (${key})`;
}
