// Who owns what in a genesis that is assembled from cards.

import type { Genesis } from "@destiny/node/genesis/genesis";
import { ownersIn } from "@destiny/node/genesis/key-list";
import { recordsFor } from "@destiny/node/genesis/owners";
import type { Founder } from "./founding-cards.ts";

/** The records of the cards' organisations. An administrator that several of them name has no owner. */
export function recordsOfFounders(genesis: Genesis, founders: readonly Founder[]): Genesis["organisations"] {
  const records = founders.flatMap(({ organisation, administrator, seat }) => {
    if (organisation === undefined) return [];
    const naming = founders.filter((each) => each.organisation && each.administrator === administrator);
    return {
      name: organisation.name,
      replicas: genesis.replicas.filter(({ hostKey }) => hostKey === seat.hostKey).map(({ id }) => id),
      keys: [organisation.client, ...(administrator && naming.length === 1 ? [administrator] : [])],
    };
  });
  return recordsFor(genesis, records);
}

/** Whether the genesis gives the replica or a key of this card to another organisation. */
export function hasOtherOwner(
  genesis: Genesis,
  { organisation, administrator }: Founder,
  member: number,
): boolean {
  if (organisation === undefined || genesis.organisations === undefined) return false;
  const owners = ownersIn(genesis);
  const { name, client, auditor } = organisation;
  const isAuditorTaken = genesis.organisations.some(({ keys }) => keys.includes(auditor));
  return (
    isAuditorTaken ||
    [member, client, administrator].some((part) => part !== undefined && (owners.get(part) ?? name) !== name)
  );
}
