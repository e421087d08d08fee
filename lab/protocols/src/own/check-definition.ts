import type { Agreement } from "@destiny/core/agreement/agreement";
import { CATALOGUE } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import type { Orderer } from "@destiny/core/ordering/orderer";
import { OWN_MESSAGE_KINDS, type ProtocolDefinition } from "@destiny/core/own/definition";
import type { MessageEntry, MessageTable } from "@destiny/core/wire/peers/message-table";
import { MESSAGES } from "../frames.ts";

const DEFINITION_FIELDS: OptionNames<ProtocolDefinition> = {
  name: true,
  summary: true,
  faults: true,
  replies: true,
  fastPath: true,
  macs: true,
  agreement: true,
  ordering: true,
};
/** Names that the experiments give to variants of built-in protocols. */
const RESERVED = ["mirbft-static", "dqpbft-signed"];
const ROLES = ["proposal", "vote", "proof", "view-change", "new-view", "answer"];
/**
 * The cluster size with which a definition is tested. Every fault model must tolerate a fault at this size.
 */
export const SAMPLE_REPLICAS = 16;

const AGREEMENT_METHODS: readonly (keyof Agreement)[] = [
  ...(["hasDecided", "propose", "receive", "expire", "complete", "reconsider", "pursue", "show"] as const),
  ...(["suspect", "onReadmission", "advance", "certificate", "startFrom", "recover", "resume"] as const),
];
const AGREEMENT_PROPERTIES: readonly (keyof Agreement)[] = [
  ...([
    "view",
    "active",
    "primary",
    "standing",
    "mayPropose",
    "nextSlot",
    "decided",
    "known",
    "low",
  ] as const),
];
/** The methods that every orderer must have. */
export const ORDERER_METHODS: readonly (keyof Orderer)[] = [
  "start",
  "propose",
  "checks",
  "receive",
  "expire",
  "complete",
  "pursue",
  "stabilise",
  "status",
];

/**
 * Throws {@link ConfigurationError} for the first mistake in a definition, which may come from untyped code.
 */
export function checkDefinition(definition: ProtocolDefinition): void {
  requireThat(
    isObject(definition),
    "defineProtocol takes an object with a name, and an agreement or an ordering",
  );
  checkOptionNames(
    { ...definition },
    DEFINITION_FIELDS,
    (message) => new ConfigurationError(`defineProtocol: ${message}`),
  );
  const { name, agreement, ordering, replies = "plain" } = definition;
  checkName(name);
  checkFaults(definition);
  requireThat(
    replies === "plain" || replies === "proven",
    `the replies of ${name} must be "plain" or "proven"`,
  );
  const part = agreement ?? ordering;
  requireThat(
    (agreement === undefined) !== (ordering === undefined) && isObject(part),
    `${name} must have either an agreement or an ordering, which is an object with messages and create`,
  );
  if (agreement === undefined) checkMembers(`the ordering of ${name}`, part, ["create"], ["messages"]);
  else checkMembers(`the agreement of ${name}`, part, ["create", "checks"], ["messages"]);
  checkMessages(part.messages);
}

/** Returns the instance, or throws {@link ConfigurationError} with the members that it lacks. */
export function checkAgreement(instance: Agreement): Agreement {
  checkMembers("the instance that create returns", instance, AGREEMENT_METHODS, AGREEMENT_PROPERTIES);
  return instance;
}

/** Returns the orderer, or throws {@link ConfigurationError} with the members that it lacks. */
export function checkOrderer(orderer: Orderer): Orderer {
  checkMembers("the orderer that create returns", orderer, ORDERER_METHODS, ["routing", "executed"]);
  return orderer;
}

function checkName(name: unknown): void {
  requireThat(
    typeof name === "string" && /^[a-z][a-z0-9-]{0,31}$/.test(name),
    `the name of a protocol has up to 32 small letters, digits and hyphens, a letter first, unlike ${JSON.stringify(name)}`,
  );
  const isTaken = RESERVED.includes(name) || CATALOGUE.some((protocol) => protocol.name === name);
  requireThat(!isTaken, `the name "${name}" is taken by a built-in protocol: choose another`);
}

function checkFaults({ name, faults = "byzantine" }: ProtocolDefinition): void {
  if (faults === "byzantine" || faults === "hybrid") return;
  const model: unknown = typeof faults === "function" ? faults(SAMPLE_REPLICAS, 0) : null;
  requireThat(
    model instanceof FaultModel && model.n === SAMPLE_REPLICAS && model.f > 0,
    `the faults of ${name} must be "byzantine", "hybrid", or a function that returns a FaultModel for n replicas`,
  );
}

function checkMessages(messages: MessageTable): void {
  requireThat(isObject(messages), "messages must be an object with an entry for each message number");
  const { first, last } = OWN_MESSAGE_KINDS;
  const builtIn = MESSAGES.slice(0, first);
  const names = new Set(builtIn.flatMap((entry) => entry?.name ?? []));
  const builtInNames = new Set(names);
  for (const [key, entry] of Object.entries(messages)) {
    const kind = Number(key);
    if (entry === undefined || entry === builtIn[kind]) continue;
    checkEntry(key, entry);
    const taken = builtIn[kind] === undefined ? "" : `, which is taken by ${builtIn[kind].name}`;
    requireThat(
      Number.isInteger(kind) && kind >= first && kind <= last,
      `the message ${entry.name} has the number ${key}${taken}: choose a number from ${first} to ${last}`,
    );
    requireThat(
      !names.has(entry.name),
      `the name of message ${kind}, ${entry.name}, is taken: choose another`,
    );
    names.add(entry.name);
    requireThat(
      entry.costsLike === undefined || builtInNames.has(entry.costsLike),
      `${entry.name} costs like "${entry.costsLike}", which is no built-in message: name one such as PrePrepare or PbftCommit`,
    );
  }
}

function checkEntry(key: string, entry: MessageEntry): void {
  checkMembers(`the entry of message ${key}`, entry, ["write", "read"], ["name"]);
  const { name, roles = [], log = "value" } = entry;
  requireThat(
    /^[A-Za-z][\w-]{0,39}$/.test(name),
    `the name of message ${key} must be one word of up to 40 letters`,
  );
  requireThat(
    Array.isArray(roles) && roles.every((role) => ROLES.includes(role)),
    `the roles of ${name} must be a list of any of ${ROLES.join(", ")}`,
  );
  requireThat(["value", "proof", "state"].includes(log), `the log of ${name} must be value, proof or state`);
}

function checkMembers(
  what: string,
  value: unknown,
  methods: readonly string[],
  properties: readonly string[],
): void {
  if (!isObject(value)) throw new ConfigurationError(`${what} must be an object, and is ${String(value)}`);
  const missing = [
    ...methods.filter((name) => typeof Reflect.get(value, name) !== "function").map((name) => `${name}()`),
    ...properties.filter((name) => !(name in value)),
  ];
  if (missing.length > 0) throw new ConfigurationError(`${what} lacks ${missing.join(", ")}`);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function requireThat(condition: boolean, mistake: string): asserts condition {
  if (!condition) throw new ConfigurationError(mistake);
}
