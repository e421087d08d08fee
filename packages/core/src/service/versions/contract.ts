import { checkOptionNames } from "../../kernel/options.ts";
import type { Declarations } from "../calling/call-context.ts";
import { IN_PLACE_ADVICE } from "../interface/in-place-advice.ts";
import type { ServiceId } from "../interface/service.ts";
import type { StandardSchema } from "../values/standard-schema.ts";

/** How a version takes one call or one type of event of the version before it. */
export interface Step {
  /** The name of the function, or the type of the event, in the later version. */
  readonly name: string;
  /** The earlier version's schema of the argument. */
  readonly schema?: StandardSchema | undefined;
  /** Converts the argument of the call, or the data of the event. */
  readonly forward?: ((value: unknown) => unknown) | undefined;
  /** Converts the result of the call. */
  readonly back?: ((value: unknown) => unknown) | undefined;
}

/** The calls and events of one version, and how that version takes those of earlier versions. */
export interface Contract extends ServiceId, Declarations {
  readonly previous: Contract | undefined;
  /** The earlier version whose functions this version has, after `revertTo`. */
  readonly sameAs: Contract | undefined;
  /** The checked member `fromPrevious`; undefined if the definition has none. */
  readonly fromPrevious: Steps | undefined;
  readonly unversioned: string | false | undefined;
  /** Whether the version is edited in place, and has been given its predecessor. */
  isInPlace?: boolean;
  /** Whether such a version converts stored data, whose values may then have another meaning. */
  convertsData?: boolean;
  /** The calls and events that are declared as in `previous`. Set by `matchContracts`. */
  alike?: Readonly<Record<"calls" | "events", ReadonlySet<string>>>;
}

interface Steps {
  readonly calls: ReadonlyMap<string, Step>;
  readonly events: ReadonlyMap<string, Step>;
  readonly takesOthers: boolean;
}

/** The members of a definition from which a contract is made, with the types erased. */
interface Declared {
  readonly previous?: { readonly contract?: Contract | undefined } | undefined;
  readonly fromPrevious?: unknown;
  readonly unversioned?: unknown;
}

type Own = ServiceId & Declarations;
type Entry = Readonly<Record<string, unknown>>;

/**
 * Makes the contract of a version. Throws a TypeError if `fromPrevious` or `unversioned` contradicts the
 * versions.
 */
export function contractOf(own: Own, declared: Declared, sameAs?: Contract): Contract {
  const { name, version, commands, queries, events } = own;
  const previous = declared.previous?.contract;
  const fromPrevious =
    declared.fromPrevious === undefined ? undefined : stepsOf(own, previous, declared.fromPrevious);
  const given = declared.unversioned ?? previous?.unversioned;
  const unversioned: Contract["unversioned"] = given === undefined || given === false ? given : String(given);
  const contract = { name, version, commands, queries, events, previous, sameAs, fromPrevious, unversioned };
  const versions = contractsUpTo(contract).map((each) => each.version);
  if (typeof unversioned !== "string" || versions.includes(unversioned)) return contract;
  throw new TypeError(
    `unversioned in version ${version} of ${name} must be false or one of the versions ${versions.join(", ")}`,
  );
}

/** A contract and those of all earlier versions, the oldest first. */
export function contractsUpTo(newest: Contract): Contract[] {
  const all = newest.previous === undefined ? [] : contractsUpTo(newest.previous);
  all.push(newest);
  return all;
}

/** Whether a version has a command or a query of this name; undefined if it has neither. */
export function kindOf({ commands, queries }: Declarations, name: string): "command" | "query" | undefined {
  if (commands.has(name)) return "command";
  return queries.has(name) ? "query" : undefined;
}

/** Whether a version may emit events of this type. */
export function mayEmit({ events }: Declarations, type: string): boolean {
  return events.size === 0 || events.has(type);
}

function stepsOf(own: Own, previous: Contract | undefined, declared: unknown): Steps {
  const subject = `fromPrevious in version ${own.version} of ${own.name}`;
  if (previous === undefined)
    throw new TypeError(
      `${subject} needs previous: the version whose calls and events are taken. ${IN_PLACE_ADVICE}`,
    );
  const members = { calls: true, events: true, others: true } as const;
  const all = declared === "unchanged" ? { others: declared } : entryOf(subject, declared, members);
  const { calls = {}, events = {}, others } = all as Entry;
  if (others !== undefined && others !== "unchanged")
    throw new TypeError(`${subject}: others must be "unchanged", or absent`);
  const steps = (listed: unknown, stepOf: typeof callStep): Map<string, Step> => {
    if (typeof listed !== "object" || listed === null || Array.isArray(listed))
      throw new TypeError(`${subject}: calls and events must be objects, such as { sell: "unchanged" }`);
    const given = Object.entries(listed).filter(([, entry]) => entry !== undefined);
    return new Map(
      given.map(([name, entry]) => [name, stepOf(`${subject}: ${name}`, [previous, own], name, entry)]),
    );
  };
  return {
    calls: steps(calls, callStep),
    events: steps(events, eventStep),
    takesOthers: others !== undefined,
  };
}

function callStep(subject: string, [old, own]: readonly [Own, Own], from: string, given: unknown): Step {
  const entry = entryOf(subject, given, { name: true, argument: true, result: true });
  const kind = kindOf(old, from);
  const name = String(entry["name"] ?? from);
  if (kind === undefined) throw new TypeError(`${subject} is no command or query of version ${old.version}`);
  if (kindOf(own, name) !== kind)
    throw new TypeError(`${subject} is a ${kind}, and version ${own.version} has no ${kind} ${name}`);
  const { schema } = old.commands.get(from) ?? old.queries.get(from) ?? {};
  return {
    name,
    schema,
    forward: functionIn(subject, entry, "argument"),
    back: functionIn(subject, entry, "result"),
  };
}

function eventStep(subject: string, [old, own]: readonly [Own, Own], from: string, given: unknown): Step {
  const entry = entryOf(subject, given, { type: true, data: true });
  const name = String(entry["type"] ?? from);
  if (!mayEmit(old, from)) throw new TypeError(`${subject} is no event of version ${old.version}`);
  if (!mayEmit(own, name)) throw new TypeError(`${subject}: version ${own.version} has no event ${name}`);
  return { name, forward: functionIn(subject, entry, "data") };
}

function entryOf(subject: string, given: unknown, members: Readonly<Record<string, true>>): Entry {
  if (given === "unchanged") return {};
  if (typeof given !== "object" || given === null) {
    const names = Object.keys(members).join(", ");
    throw new TypeError(`${subject} must be "unchanged", or an object with any of ${names}`);
  }
  checkOptionNames(given, members, (message) => new TypeError(`${subject}: ${message}`));
  return given as Entry;
}

function functionIn(subject: string, entry: Entry, member: string): Step["forward"] {
  const value = entry[member];
  if (value === undefined || Object.prototype.toString.call(value) === "[object Function]")
    return value as Step["forward"];
  throw new TypeError(`${subject}: ${member} must be a function that is not async`);
}
