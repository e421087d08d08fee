import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { isSoundPoint } from "@destiny/crypto/signatures/ed25519";
import { quoteName } from "@destiny/node/genesis/client-names";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { auditorServersFor, chooseHistory, historyOf } from "@destiny/node/genesis/history-readers";
import { withIssuers } from "@destiny/node/genesis/issuers";
import { keysOver } from "@destiny/node/genesis/key-list";
import { nameParts, partsIn, partsOf, recordOf } from "@destiny/node/genesis/owners";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";
import { seatOf } from "../card-seat.ts";
import { nextClients } from "../next-clients.ts";
import { keysOfSeat } from "../seats.ts";
import type { OrganisationCard } from "./card.ts";
import { nextAdministrators } from "./threshold.ts";

/** Admits all that a card names. */
export interface Admission {
  readonly type: "admit";
  readonly organisation: OrganisationCard;
  /** How many administrators approve later changes. */
  readonly threshold?: number | undefined;
}

/** Whether the organisation has all that its card names. */
export function isAdmitted(current: Genesis, { name, keys, machine }: OrganisationCard): boolean {
  const held = nameParts(partsOf(current, name));
  const hasMachine = !machine || current.replicas.some(({ hostKey }) => hostKey === machine.hostKey);
  return hasMachine && nameParts(keys).every((part) => held.includes(part));
}

/**
 * Throws {@link ConfigurationError} unless the name is free and all keys are new. A card with another's key
 * would take that key away at its retirement, and a former issuing key would revive its certificates.
 */
export function checkAdmission(epochs: readonly Genesis[], current: Genesis, card: OrganisationCard): void {
  const name = quoteName(card.name);
  if (card.cluster !== toHex(clusterOf(current)))
    throw new ConfigurationError(
      `the card of ${name} was made for ${card.cluster === null ? "a founding" : "another cluster"}: make a new one with --cluster and this cluster's client.json`,
    );
  // The card's sealing key replaces one that the name has.
  if (nameParts({ ...partsOf(current, card.name), sealingKeys: [] }).length > 0)
    throw new ConfigurationError(
      `${name} already has keys in this cluster: take another name, or give it more with --owner of destiny add, admins or history`,
    );
  if (recordOf(current, card.name))
    throw new ConfigurationError(
      `${name} is still recorded, without keys: first run destiny organisations retire, or take another name`,
    );
  const own = Object.values(card.keys).flat();
  const unsound = own.find((key) => !isSoundPoint(fromHex(key)));
  if (unsound !== undefined)
    throw new ConfigurationError(
      `${unsound} on the card of ${name} is no sound Ed25519 key: make a new card`,
    );
  const used = new Set(keysOver(epochs).map(({ key }) => key));
  for (const key of [...new Set(card.machine ? keysOfSeat(seatOf(card.machine, 0)) : []), ...own]) {
    if (used.has(key))
      throw new ConfigurationError(
        `the key ${key} on the card of ${name} has or had another use: make a card with new keys`,
      );
    used.add(key);
  }
}

/** Adds the card's keys to `next`, which already has the card's replica. */
export function withAdmitted(epochs: readonly Genesis[], next: Genesis, intent: Admission): Genesis {
  const { name, keys, sealingKey } = intent.organisation;
  const names = Object.fromEntries(keys.clients.map((key) => [key, name]));
  const { admission } = nextClients(epochs, next, { type: "add-clients", clients: keys.clients, names });
  const issuers = Object.fromEntries(keys.issuers.map((key) => [name, key]));
  const { replicas, administrators } = partsIn(next);
  // An added member has the highest number.
  const servers = keys.auditors.map((key) => [key, Math.max(...replicas)] as const);
  return {
    ...next,
    admission: withIssuers(admission, { ...admission.issuers, ...issuers }),
    administrators: nextAdministrators(next, [...administrators, ...keys.administrators], intent.threshold),
    history: chooseHistory({ auditors: [...historyOf(next).auditors, ...keys.auditors] }, next.history),
    auditorServers: auditorServersFor([...Object.entries(next.auditorServers ?? {}), ...servers]),
    sealingKeys: mergeSealingKeys(
      next.sealingKeys?.filter(({ organisation }) => organisation !== name),
      sealingKey === undefined ? [] : [{ organisation: name, recipient: sealingKey }],
    ),
  };
}
