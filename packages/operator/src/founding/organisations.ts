// What a founding card says of its organisation, and how a genesis takes that over.

import { type SealingKey, sealingKeysOf } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL, rulesOf } from "@destiny/core/kernel/rules";
import type { Organisation } from "@destiny/node/configuration/member-card";
import { collectNames, quoteName } from "@destiny/node/genesis/client-names";
import { type Genesis, type IssuingKeys, parametersOf } from "@destiny/node/genesis/genesis";
import { historyOf } from "@destiny/node/genesis/history-readers";
import { collectIssuers, issuersOf } from "@destiny/node/genesis/issuers";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";
import { keysOfSeat } from "../changes/seats.ts";
import type { ClusterTerms } from "../init/init-cluster.ts";
import type { Founder } from "./founding-cards.ts";

/**
 * Adds the clients, names, issuers and auditors of the cards to the terms. Unless the terms say otherwise, a
 * cluster of organisations admits only listed clients, and closes its history. A card's issuer takes the place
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
  const { featureLevel = NEWEST_FEATURE_LEVEL } = terms.parameters ?? {};
  const names = organisations.map(({ client, name }) => [client, name] as const);
  return {
    ...terms,
    admission: admission === "anyone" ? admission : [...admission, ...names.map(([client]) => client)],
    clientNames: collectNames([...Object.entries(clientNames), ...names]),
    issuers: {
      ...terms.issuers,
      ...(rulesOf({ featureLevel }).certifiedUsers && issuersIn(founders, given)),
    },
    sealingKeys: mergeSealingKeys(
      terms.sealingKeys,
      rulesOf({ featureLevel }).sealingKeys ? sealingKeysIn(organisations) : [],
    ),
    history: {
      readers: history?.readers ?? "auditors",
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
  const rules = rulesOf(parametersOf(genesis));
  const hasIssuer =
    issuer === undefined || !rules.certifiedUsers || issuersOf(admission).get(name) === issuer;
  const server = rules.auditorServers ? member : undefined;
  const hasAuditor =
    historyOf(genesis).auditors.includes(auditor) && genesis.auditorServers?.[auditor] === server;
  const has = {
    name: admission.names?.[client] === name,
    client: isAdmitted,
    auditor: hasAuditor,
    issuer: hasIssuer,
    "sealing key": !sealingKey || !rules.sealingKeys || sealingKeysOf(genesis).get(name) === sealingKey,
  };
  return Object.entries(has).flatMap(([field, isThere]) => (isThere ? [] : field));
}

/** Warnings about keys that can act as a card's organisation, or read its commands, and that no card names. */
export function rightsBeyondCards(genesis: Genesis, founders: readonly Founder[]): string[] {
  const organisations = founders.flatMap(({ organisation }) => organisation ?? []);
  const ofKeys = [...issuerWarnings(genesis, organisations), ...sealingWarnings(genesis, organisations)];
  if (organisations.length === 0) return ofKeys;
  const { readers, auditors } = historyOf(genesis);
  return [
    ...Object.entries(genesis.admission.names ?? {})
      .filter(([key, name]) => organisations.some((each) => each.name === name && each.client !== key))
      .map(
        ([key, name]) =>
          `The key ${key} also acts as ${quoteName(name)}, and is not on that organisation's card.`,
      ),
    ...ofKeys,
    ...auditors
      .filter((key) => !organisations.some(({ auditor }) => auditor === key))
      .map((key) => `The auditor ${key} can read all data, and is on no card.`),
    ...(readers === "clients" ? ["The history is open: clients can read each other's commands."] : []),
  ];
}

function issuerWarnings(genesis: Genesis, organisations: readonly Organisation[]): string[] {
  const { level, certifiedUsers } = rulesOf(parametersOf(genesis));
  if (!certifiedUsers && organisations.some(({ issuer }) => issuer !== undefined))
    return [`The cards' issuers are left out at feature level ${level}: add them after destiny upgrade.`];
  return [...issuersOf(genesis.admission)]
    .filter(([name, key]) => !organisations.some((each) => each.name === name && each.issuer === key))
    .map(
      ([name, key]) =>
        `The issuer ${key} can admit any key as ${quoteName(name)}, and is on no card of that name.`,
    );
}

function sealingWarnings(genesis: Genesis, organisations: readonly Organisation[]): string[] {
  return [...sealingKeysOf(genesis)]
    .filter(([name, key]) => !organisations.some((each) => each.name === name && each.sealingKey === key))
    .map(
      ([name, key]) =>
        `The key ${key} opens what is sealed for ${quoteName(name)}, and is on no card of that name.`,
    );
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
