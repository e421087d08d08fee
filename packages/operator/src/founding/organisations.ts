// What a founding card says of its organisation, and how a genesis takes that over.

import { type SealingKey, sealingKeysOf } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Organisation } from "@destiny/node/configuration/member-card";
import { collectNames, quoteName } from "@destiny/node/genesis/client-names";
import type { Genesis, IssuingKeys } from "@destiny/node/genesis/genesis";
import { historyOf } from "@destiny/node/genesis/history-readers";
import { collectIssuers, issuersOf } from "@destiny/node/genesis/issuers";
import { type KeyKind, keysIn, type ListedKey } from "@destiny/node/genesis/key-list";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";
import { keysOfSeat } from "../changes/seats.ts";
import type { ClusterTerms } from "../init/first-genesis.ts";
import type { Founder } from "./founding-cards.ts";

/**
 * Adds the clients, names, issuers and auditors of the cards to the terms. A card's issuer takes the place
 * of an export's, and must agree with the issuers that the operator has `given`. Throws
 * {@link ConfigurationError}.
 */
export function withOrganisations<Terms extends ClusterTerms>(
  terms: Terms,
  founders: readonly Founder[],
  given?: IssuingKeys,
): Terms {
  const organisations = founders.flatMap(({ organisation }) => organisation ?? []);
  if (organisations.length === 0) return terms;
  checkSeparate(founders);
  const { admission = [], clientNames = {}, history } = terms;
  const names = organisations.map(({ client, name }) => [client, name] as const);
  return {
    ...terms,
    admission: admission === "anyone" ? admission : [...admission, ...names.map(([client]) => client)],
    clientNames: collectNames([...Object.entries(clientNames), ...names]),
    issuers: { ...terms.issuers, ...issuersIn(founders, given) },
    sealingKeys: mergeSealingKeys(terms.sealingKeys, sealingKeysIn(organisations)),
    history: {
      readers: history?.readers,
      auditors: [...(history?.auditors ?? []), ...organisations.map(({ auditor }) => auditor)],
    },
  };
}

/**
 * The issuing keys of the cards, each for its card's own name, beside the `given` ones. Throws
 * {@link ConfigurationError} if a name would have two keys.
 */
function issuersIn(founders: readonly Founder[], given: IssuingKeys = {}): IssuingKeys {
  const pairs = founders.flatMap(({ organisation }) =>
    organisation?.issuer === undefined ? [] : [[organisation.name, organisation.issuer] as const],
  );
  return collectIssuers([...pairs, ...Object.entries(given)]);
}

function sealingKeysIn(organisations: readonly Organisation[]): SealingKey[] {
  return organisations.flatMap(({ name, sealingKey }) =>
    sealingKey === undefined ? [] : { organisation: name, recipient: sealingKey },
  );
}

/** The fields of an organisation that the genesis does not have. */
export function missingFields(
  genesis: Genesis,
  { name, client, auditor, issuer, sealingKey }: Organisation,
  member: number,
): string[] {
  const { admission } = genesis;
  const isAdmitted =
    admission.type === "list" ? admission.clients.includes(client) : !admission.removed?.includes(client);
  const hasIssuer = issuer === undefined || issuersOf(admission).get(name) === issuer;
  const hasAuditor =
    historyOf(genesis).auditors.includes(auditor) && genesis.auditorServers?.[auditor] === member;
  const has = {
    name: admission.names?.[client] === name,
    client: isAdmitted,
    auditor: hasAuditor,
    issuer: hasIssuer,
    "sealing key": !sealingKey || sealingKeysOf(genesis).get(name) === sealingKey,
  };
  return Object.entries(has).flatMap(([field, isThere]) => (isThere ? [] : field));
}

/** What a key can do that no card names. Null for the kinds that the review demands to be on a card. */
const BEYOND_CARDS: Record<KeyKind, ((key: string, name: string, hasCard: boolean) => string) | null> = {
  certificate: null,
  host: null,
  gateway: describeNamedKey,
  signer: null,
  share: null,
  group: null,
  administrator: null,
  auditor: (key) => `The auditor ${key} can read all data, and is on no card.`,
  issuer: (key, name) => `The issuer ${key} can admit any key as ${name}, and is on no card of that name.`,
  client: describeNamedKey,
  sealing: (key, name) => `The key ${key} opens what is sealed for ${name}, and is on no card of that name.`,
};

function describeNamedKey(key: string, name: string, hasCard: boolean): string {
  return hasCard
    ? `The key ${key} also acts as ${name}, and is not on that organisation's card.`
    : `The key ${key} acts as ${name}, and no card has that name.`;
}

/** The keys in force that can act for a name or read its data. Without organisations, only issuers and sealing keys. */
export function keysOfOrganisations(genesis: Genesis, founders: readonly Founder[]): ListedKey[] {
  const hasCards = founders.some(({ organisation }) => organisation !== undefined);
  return keysIn(genesis).filter(({ kind, key, isInForce }) => {
    if (kind === "client" || kind === "gateway")
      return hasCards && isInForce && genesis.admission.names?.[key] !== undefined;
    return BEYOND_CARDS[kind] !== null && (hasCards || kind !== "auditor");
  });
}

/** Warnings about keys that can act as an organisation, or read its commands, and that no card names. */
export function rightsBeyondCards(genesis: Genesis, founders: readonly Founder[]): string[] {
  const organisations = founders.flatMap(({ organisation }) => organisation ?? []);
  const { names = {} } = genesis.admission;
  const warnings = keysOfOrganisations(genesis, founders).flatMap(({ kind, key, owner = "" }) => {
    const name = names[key] ?? owner;
    const card = organisations.find((each) =>
      kind === "auditor" ? each.auditor === key : each.name === name,
    );
    const onCard: Partial<Record<KeyKind, string | undefined>> = { ...card, sealing: card?.sealingKey };
    return onCard[kind] === key ? [] : (BEYOND_CARDS[kind]?.(key, quoteName(name), card !== undefined) ?? []);
  });
  if (organisations.length > 0 && historyOf(genesis).readers === "clients")
    warnings.push("The history is open: clients can read each other's commands.");
  return warnings;
}

/** A card with the name of another organisation could act for it, and one with its key would share rights. */
function checkSeparate(founders: readonly Founder[]): void {
  for (const founder of founders) {
    if (founder.organisation === undefined) continue;
    const { name, client, auditor, issuer } = founder.organisation;
    for (const other of founders.filter((each) => each !== founder)) {
      const both = `${founder.label} and ${other.label}`;
      if (other.organisation?.name === name)
        throw new ConfigurationError(
          `${both} both name the organisation ${quoteName(name)}: only one card of each organisation may have --organisation`,
        );
      if (keysOf(other).some((key) => key !== undefined && [client, auditor, issuer].includes(key)))
        throw new ConfigurationError(`${both} share a key: each organisation needs its own keys`);
    }
  }
}

function keysOf({ seat, administrator, organisation }: Founder): (string | undefined)[] {
  return [
    ...keysOfSeat(seat),
    administrator,
    organisation?.client,
    organisation?.auditor,
    organisation?.issuer,
  ];
}
