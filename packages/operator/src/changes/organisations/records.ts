// How changes keep the records of who owns what.

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { toHex } from "@destiny/core/wire/hex";
import { mistakeInNames, quoteName } from "@destiny/node/genesis/client-names";
import { memberOf } from "@destiny/node/genesis/epoch";
import { clusterOf, type Genesis, type OrganisationRecord } from "@destiny/node/genesis/genesis";
import { organisationsIn, partsIn, recordableKeysOf, recordOf } from "@destiny/node/genesis/owners";
import type { OrganisationCard } from "./card.ts";

/** Records owners, and changes no right. */
export interface Recording {
  readonly type: "record";
  readonly records: readonly OrganisationRecord[];
}

/** Whether the epoch has all that these records say. */
export function areRecorded(current: Genesis, records: readonly OrganisationRecord[]): boolean {
  return records.every(({ name, replicas, keys }) => {
    const known = recordOf(current, name);
    return (
      known &&
      replicas.every((each) => known.replicas.includes(each)) &&
      keys.every((key) => known.keys.includes(key))
    );
  });
}

/** The machines and keys that `next` adds. An auditor on a server needs no record, as it follows that server. */
export function recordOfAdditions(current: Genesis, next: Genesis, name: string): OrganisationRecord {
  const known = new Set([
    ...recordableKeysOf(partsIn(current)),
    ...current.replicas.map(({ hostKey }) => hostKey),
  ]);
  return {
    name,
    replicas: next.replicas.filter(({ hostKey }) => !known.has(hostKey)).map(memberOf),
    keys: recordableKeysOf(partsIn(next)).filter(
      (key) => !known.has(key) && next.auditorServers?.[key] === undefined,
    ),
  };
}

/**
 * What the cluster still has of a card. The card's member number counts also after a change of its machine.
 * Throws {@link ConfigurationError} for a card of another cluster.
 */
export function recordOfCard(
  epochs: readonly Genesis[],
  current: Genesis,
  card: OrganisationCard,
): OrganisationRecord {
  const seat = epochs
    .flatMap(({ replicas }) => replicas)
    .find(({ hostKey }) => hostKey === card.machine?.hostKey);
  if (card.machine ? seat === undefined : card.cluster !== toHex(clusterOf(current)))
    throw new ConfigurationError(
      `this cluster has never had the card of ${quoteName(card.name)}: a newcomer needs destiny organisations admit`,
    );
  const parts = partsIn(current);
  const own = Object.values(card.keys).flat();
  return {
    name: card.name,
    replicas: parts.replicas.filter((member) => seat !== undefined && member === memberOf(seat)),
    keys: recordableKeysOf(parts).filter(
      (key) => own.includes(key) && current.auditorServers?.[key] === undefined,
    ),
  };
}

/** The records of present organisations. Throws {@link ConfigurationError} for the card of one that has left. */
export function recordsOfCards(
  epochs: readonly Genesis[],
  current: Genesis,
  cards: readonly OrganisationCard[],
): OrganisationRecord[] {
  const records = cards.map((card) => recordOfCard(epochs, current, card));
  const present = organisationsIn(current);
  const gone = records.find(
    ({ name, replicas, keys }) => replicas.length + keys.length === 0 && !present.includes(name),
  );
  if (gone === undefined) return records;
  throw new ConfigurationError(
    `the cluster has no replica and no key from the card of ${quoteName(gone.name)}: leave that card out`,
  );
}

/** Throws {@link ConfigurationError} for a part that the epoch lacks, or that two of the records claim. */
export function checkRecords(current: Genesis, records: readonly OrganisationRecord[]): void {
  const parts = partsIn(current);
  const known = new Set([...parts.replicas, ...recordableKeysOf(parts)]);
  const owners = new Map<number | string, string>();
  const claims = records.flatMap(({ name, replicas, keys }) =>
    [...replicas, ...keys].map((part) => ({ name, part })),
  );
  for (const { name, part } of claims) {
    const what = typeof part === "number" ? `replica ${part}` : `administrator, auditor or client ${part}`;
    if (!known.has(part))
      throw new ConfigurationError(`there is no ${what}: compare it with destiny organisations list`);
    const other = owners.get(part) ?? name;
    if (other !== name)
      throw new ConfigurationError(
        `${quoteName(other)} and ${quoteName(name)} both claim the ${what}: record each with --name`,
      );
    owners.set(part, name);
  }
}

/** Why a person could misread the name of an organisation; null if there is no reason. */
export function mistakeInOwners({ organisations = [], admission }: Genesis): string | null {
  const names = Object.fromEntries(organisations.map(({ name }, index) => [index, name]));
  return mistakeInNames({ ...admission.names, ...names }, admission.issuers);
}

/** The error for a mistyped name. */
export function unknownOrganisationError(current: Genesis, name: string): ConfigurationError {
  const known = organisationsIn(current).map(quoteName).join(", ");
  return new ConfigurationError(
    `there is no organisation ${quoteName(name)}: ${known ? `the cluster has ${known}` : "first run destiny organisations record"}`,
  );
}
