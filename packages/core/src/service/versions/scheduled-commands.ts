import { unlessMalformed } from "../../wire/reader.ts";
import { causeOf } from "../collections/errors.ts";
import { jobOfCall } from "../interface/job-work.ts";
import type { PendingCommands } from "../interface/pending-commands.ts";
import { InvalidArguments } from "../interface/service.ts";
import { versionOf, withVersion } from "../interface/version-tag.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { applySchema } from "../values/standard-schema.ts";
import type { Contract } from "./contract.ts";
import { convertForward, routeOf } from "./routes.ts";
import type { ServiceVersion } from "./versions.ts";

/** The most names of commands that a reason lists. */
const NAMES_SHOWN_MAX = 5;

/**
 * Why the next version could not run the scheduled or the failed commands; null if it can. A command without a version
 * counts as one of the running version.
 */
export function flawOfScheduled(
  pending: PendingCommands,
  running: ServiceVersion,
  { contract }: ServiceVersion,
): string | null {
  if (contract === undefined) return null;
  const kinds = [
    [pending.commands(), "scheduled commands that have not run", "wait until they have run"],
    [pending.failed?.() ?? [], "commands that have failed", "dismiss them with destiny failures"],
    [pending.awaited?.() ?? [], "the answers to messages that wait", "wait until those are delivered"],
  ] as const;
  for (const [commands, subject, remedy] of kinds) {
    const names = refusedAmong(commands, running, contract).join(", ");
    if (names !== "")
      return `version ${contract.version} does not take ${subject} (${names}): declare them in fromPrevious, or ${remedy}`;
  }
  return null;
}

function refusedAmong(commands: Iterable<Uint8Array>, running: ServiceVersion, contract: Contract): string[] {
  const refused = new Set<string>();
  for (const command of commands) {
    const version = versionOf(command) ?? running.version;
    const { 0: name, 1: argument } = Object(unlessMalformed(() => decodeJson(command)));
    if (jobOfCall(name, argument) !== undefined) continue;
    if (typeof name === "string" && routeOf(contract, "calls", version, name) === null)
      refused.add(`${name} of version ${version}`);
  }
  return [...refused].sort((a, b) => (a < b ? -1 : 1)).slice(0, NAMES_SHOWN_MAX);
}

/**
 * Gives the commands that are stored without a version the version that is ending, so that the next
 * version converts them.
 */
export function tagScheduled(pending: PendingCommands, running: ServiceVersion): void {
  pending.rewrite((command) =>
    versionOf(command) === undefined ? withVersion(command, running.version) : command,
  );
}

/** Why a version could not run a scheduled command; null if it can. `assumed` is for one without a tag. */
export function flawOfCommand(command: Uint8Array, assumed: string, contract: Contract): string | null {
  const { 0: name, 1: argument } = Object(unlessMalformed(() => decodeJson(command)));
  // A job belongs to no version. It stops if the running one cannot continue it.
  if (jobOfCall(name, argument) !== undefined) return null;
  const route = routeOf(contract, "calls", versionOf(command) ?? assumed, String(name));
  const target = route && contract.commands.get(route.name);
  if (!(route && target))
    return `the command ${name} is scheduled, and would no longer exist: keep it until it has run`;
  try {
    const given = convertForward(route, argument);
    const subject = `the argument of the scheduled command ${name} does not fit its schema`;
    if (target.schema !== undefined) applySchema(target.schema, given, subject, InvalidArguments);
    return null;
  } catch (error) {
    // Any other error may come from the clock, which only a real call has.
    return error instanceof InvalidArguments ? causeOf(error) : null;
  }
}
