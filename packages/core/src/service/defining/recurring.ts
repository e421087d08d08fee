import { nearest } from "../../kernel/nearest.ts";
import { checkOptionNames, type OptionNames } from "../../kernel/options.ts";
import { errorText } from "../../kernel/thrown.ts";
import type { Arguments } from "../calling/call-types.ts";
import type { FunctionParts } from "../calling/checked-function.ts";
import { parseCron } from "../interface/cron.ts";
import type { Occurrence, Recurrence, RecurringCommand } from "../interface/recurrence.ts";
import { InvalidArguments } from "../interface/service.ts";
import { countSize } from "../values/function-guard.ts";
import { applySchema } from "../values/standard-schema.ts";
import { SIZE_STEPS } from "../values/work.ts";

/** The member `recurring` of a definition with these commands. */
export type Recurring<Commands> = {
  readonly [Name in keyof Commands]?: Commands[Name] extends { readonly isInternal: true }
    ? TakesOccurrence<Arguments<Commands[Name]>>
    : "a recurring command must be internal";
};

type TakesOccurrence<Given extends readonly unknown[]> = Given extends readonly []
  ? Recurrence
  : Occurrence extends Given[0]
    ? Recurrence
    : "the argument of a recurring command is { at: number, previous: number | null }";

const RECURRING_MAX = 64;
const NAME_LENGTH_MAX = 200;
const MEMBERS: OptionNames<Recurrence> = { cron: true, timeZone: true };
/** A first run and a later one, which a command's schema must take. */
const SAMPLES: readonly Occurrence[] = [
  { at: 1_798_761_600_000, previous: null },
  { at: 1_801_440_000_000, previous: 1_798_761_600_000 },
];

/** The recurring commands of a definition, by name; undefined if it has none. Throws a TypeError. */
export function recurringOf(
  { name: service, recurring }: { readonly name: string; readonly recurring?: unknown },
  commands: ReadonlyMap<string, FunctionParts>,
): readonly RecurringCommand[] | undefined {
  if (recurring === undefined) return undefined;
  if (typeof recurring !== "object" || recurring === null || Array.isArray(recurring))
    throw new TypeError(`recurring of ${service} must be an object with a member for each recurring command`);
  const declared = Object.entries(recurring).filter(([, each]) => each !== undefined);
  countSize(10 * SIZE_STEPS.definition * declared.length);
  if (declared.length > RECURRING_MAX)
    throw new TypeError(
      `${service} has ${declared.length} recurring commands, and may have ${RECURRING_MAX}`,
    );
  const checked = declared.map(([name, recurrence]) => {
    const fail = (message: string): Error => new TypeError(`recurring.${name} of ${service}: ${message}`);
    const flaw = flawOfCommand(name, commands);
    if (flaw !== null) throw fail(flaw);
    return { name, ...checkRecurrence(recurrence, fail) };
  });
  return checked.length === 0 ? undefined : checked.sort((one, other) => (one.name < other.name ? -1 : 1));
}

function checkRecurrence(given: Partial<Recurrence>, fail: (message: string) => Error): Recurrence {
  checkOptionNames(given, MEMBERS, fail);
  const { cron, timeZone } = given;
  if (typeof cron !== "string") throw fail('cron must be a text, such as "0 2 1 * *"');
  if (typeof timeZone !== "string" || timeZone === "")
    throw fail('timeZone must name a time zone, such as "Europe/Berlin" or "UTC"');
  try {
    parseCron(cron);
  } catch (error) {
    throw fail(`cron is invalid, because ${errorText(error)}`);
  }
  return { cron, timeZone };
}

function flawOfCommand(name: string, commands: ReadonlyMap<string, FunctionParts>): string | null {
  const command = commands.get(name);
  if (command === undefined) {
    const meant = nearest(name, [...commands.keys()]);
    return `there is no such command${meant === undefined ? "" : ` (did you mean "${meant}"?)`}`;
  }
  if (name.length > NAME_LENGTH_MAX) return `the name may have at most ${NAME_LENGTH_MAX} characters`;
  if (command.isInternal !== true)
    return "the command must be made by internal(), or any client could run it at any time";
  if (command.roles !== undefined) return "the command requires a role, and the service itself has none";
  try {
    const subject = "the command's schema must take { at: number, previous: number | null }";
    for (const sample of SAMPLES)
      if (command.schema !== undefined) applySchema(command.schema, { ...sample }, subject, InvalidArguments);
    return null;
  } catch (error) {
    // Any other error may come from the clock, which only a real call has.
    return error instanceof InvalidArguments ? error.message : null;
  }
}
