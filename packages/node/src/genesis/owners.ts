// Which organisation owns which replica and key (docs/design.md#client-policy).

import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { brokenPortableRuleOf, quoteName } from "./client-names.ts";
import type { Genesis, OrganisationRecord } from "./genesis.ts";
import { ISSUERS_MAX, issuersOf } from "./issuers.ts";
import { type KeyKind, keysIn, type ListedKey, ownersIn } from "./key-list.ts";

/** Replicas by member number, and keys by their rights. A replica includes its signer and its gateway. */
export interface Parts {
  readonly replicas: readonly number[];
  readonly administrators: readonly string[];
  readonly auditors: readonly string[];
  readonly issuers: readonly string[];
  readonly clients: readonly string[];
  readonly sealingKeys: readonly string[];
}

/** The part to which a key of each kind belongs. All replicas share a threshold key. */
const PART_OF_KIND: Record<KeyKind, keyof Parts | null> = {
  certificate: "replicas",
  host: "replicas",
  gateway: "replicas",
  signer: "replicas",
  share: "replicas",
  group: null,
  administrator: "administrators",
  auditor: "auditors",
  issuer: "issuers",
  client: "clients",
  sealing: "sealingKeys",
};

const PART_WORDS: Record<keyof Parts, string> = {
  replicas: "replica",
  administrators: "administrator",
  auditors: "auditor",
  issuers: "issuer",
  clients: "client",
  sealingKeys: "sealing key",
};

/** The organisations that have a record or an issuer, in the order of their names. */
export function organisationsIn({ organisations = [], admission }: Genesis): string[] {
  return [...new Set([...organisations.map(({ name }) => name), ...issuersOf(admission).keys()])].sort();
}

/** The record of an organisation, if the epoch has one. */
export function recordOf({ organisations }: Genesis, name: string): OrganisationRecord | undefined {
  return organisations?.find((each) => each.name === name);
}

/** A member number or a key, followed by its owner's name if it has an owner. */
export function withOwner(part: number | string, genesis: Genesis): string {
  const name = ownersIn(genesis).get(part);
  return name === undefined ? String(part) : `${part} ${quoteName(name)}`;
}

/** The replicas and the keys in force; with `keeps`, those of them that pass this test. */
export function partsIn(genesis: Genesis, keeps: (part: number | string) => boolean = () => true): Parts {
  const kept = keysIn(genesis).filter(({ isInForce, member, key }) => isInForce && keeps(member ?? key));
  const listed = (part: keyof Parts): ListedKey[] => kept.filter(({ kind }) => PART_OF_KIND[kind] === part);
  const keysOf = (part: keyof Parts): string[] => listed(part).map(({ key }) => key);
  return {
    replicas: [...new Set(listed("replicas").flatMap(({ member }) => member ?? []))],
    administrators: keysOf("administrators"),
    auditors: keysOf("auditors"),
    issuers: keysOf("issuers"),
    clients: keysOf("clients"),
    sealingKeys: keysOf("sealingKeys"),
  };
}

/** The parts of one organisation; with `undefined`, the parts without an owner. */
export function partsOf(genesis: Genesis, name: string | undefined): Parts {
  const owners = ownersIn(genesis);
  return partsIn(genesis, (part) => owners.get(part) === name);
}

/** The keys that a record can have. The owner of an issuer or a sealing key follows from its name. */
export function recordableKeysOf({ administrators, auditors, clients }: Parts): string[] {
  return [...administrators, ...auditors, ...clients];
}

/** Each part in words, such as `replica 2`. */
export function nameParts(parts: Partial<Parts>): string[] {
  return Object.entries(PART_WORDS).flatMap(([field, word]) =>
    (parts[field as keyof Parts] ?? []).map((part) => `${word} ${part}`),
  );
}

/**
 * The field `organisations` for these records, in its only valid form. A part belongs to the last record
 * that has it, and is left out if the epoch lacks it.
 */
export function recordsFor(
  genesis: Genesis,
  records: readonly OrganisationRecord[],
): Genesis["organisations"] {
  if (records.length === 0) return undefined;
  const owners = new Map(
    records.flatMap((each) => [...each.replicas, ...each.keys].map((part) => [part, each.name] as const)),
  );
  const parts = partsIn(genesis);
  const members = parts.replicas.toSorted((one, other) => one - other);
  const keys = [...new Set(recordableKeysOf(parts))].filter((key) => owners.has(key)).sort();
  return [...new Set(records.map(({ name }) => name))].sort().map((name) => ({
    name,
    replicas: members.filter((member) => owners.get(member) === name),
    keys: keys.filter((key) => owners.get(key) === name),
  }));
}

/** The checks of replicas, which are equal on all versions of Node. Throws {@link ConfigurationError}. */
export function checkOwners(genesis: Genesis): void {
  const { organisations } = genesis;
  if (organisations === undefined) return;
  if (organisations.length > ISSUERS_MAX)
    throw new ConfigurationError(
      `${organisations.length} organisations are named, and a cluster can have ${ISSUERS_MAX}`,
    );
  for (const { name } of organisations) {
    const rule = brokenPortableRuleOf(name);
    if (rule !== null)
      throw new ConfigurationError(`the organisation ${quoteName(name)} is invalid: ${rule}`);
  }
  if (isDeepStrictEqual(recordsFor(genesis, organisations), organisations)) return;
  throw new ConfigurationError(
    '"organisations" must name only members, administrators, auditors and clients, each once and in ascending order, and must not be empty',
  );
}
