// The part of a draft that concerns whole organisations.

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Genesis, OrganisationRecord } from "@destiny/node/genesis/genesis";
import { organisationsIn, recordsFor } from "@destiny/node/genesis/owners";
import type { Intent } from "../intent.ts";
import { checkAdmission, withAdmitted } from "./admit.ts";
import {
  checkRecords,
  mistakeInOwners,
  recordOfAdditions,
  recordOfCard,
  unknownOrganisationError,
} from "./records.ts";
import { checkRetirement, withoutRetired } from "./retire.ts";

/** Throws {@link ConfigurationError} if what the intent says of organisations does not fit the cluster. */
export function checkOrganisations(epochs: readonly Genesis[], current: Genesis, intent: Intent): void {
  const { type, owner } = intent;
  if (owner !== undefined && !organisationsIn(current).includes(owner))
    throw unknownOrganisationError(current, owner);
  if (type === "admit") checkAdmission(epochs, current, intent.organisation);
  if (type === "retire") checkRetirement(epochs, current, intent.name);
  if (type === "record") checkRecords(current, intent.records);
}

/** Completes a draft that has the next members: an organisation's keys join or leave, and the records follow. */
export function withNextOrganisations(
  epochs: readonly Genesis[],
  current: Genesis,
  draft: Genesis,
  intent: Intent,
): Genesis {
  let next = draft;
  if (intent.type === "admit") next = withAdmitted(epochs, draft, intent);
  if (intent.type === "retire") next = withoutRetired(epochs, current, draft, intent);
  const added = addedRecords(current, next, intent);
  next = { ...next, organisations: recordsFor(next, [...(next.organisations ?? []), ...added]) };
  const mistake = added.length === 0 ? null : mistakeInOwners(next);
  if (mistake !== null) throw new ConfigurationError(mistake);
  return next;
}

function addedRecords(current: Genesis, next: Genesis, intent: Intent): readonly OrganisationRecord[] {
  if (intent.type === "record") return intent.records;
  if (intent.type === "admit") return [recordOfCard([next], next, intent.organisation)];
  return intent.owner === undefined ? [] : [recordOfAdditions(current, next, intent.owner)];
}
