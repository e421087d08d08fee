import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { admissionTestOf } from "@destiny/node/genesis/admission";
import { quoteName, withNames } from "@destiny/node/genesis/client-names";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { auditorServersFor, chooseHistory, historyOf } from "@destiny/node/genesis/history-readers";
import { issuersOf, withIssuers } from "@destiny/node/genesis/issuers";
import { nameParts, ownersIn, partsIn, partsOf, recordOf } from "@destiny/node/genesis/owners";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";
import { nextClients } from "../next-clients.ts";
import { unknownOrganisationError } from "./records.ts";
import { nextAdministrators } from "./threshold.ts";

/** Removes all replicas and keys of an organisation. */
export interface Retirement {
  readonly type: "retire";
  readonly name: string;
  /** How many administrators approve later changes. */
  readonly threshold?: number | undefined;
}

/** Whether the organisation has had parts, and is known to have none now. */
export function isRetired(epochs: readonly Genesis[], current: Genesis, name: string): boolean {
  const last = epochs.findLast((epoch) => exists(epoch, name));
  return !exists(current, name) && last !== undefined && doubtfulParts(last, name).length === 0;
}

/** Throws {@link ConfigurationError} unless the cluster knows what the organisation owns. */
export function checkRetirement(epochs: readonly Genesis[], current: Genesis, name: string): void {
  if (!epochs.some((epoch) => exists(epoch, name))) throw unknownOrganisationError(current, name);
  const [doubtful] = doubtfulParts(current, name);
  if (doubtful === undefined) return;
  throw new ConfigurationError(
    `the cluster has no record of what ${quoteName(name)} owns, and ${doubtful} has no owner: first run destiny organisations record`,
  );
}

/** Takes the organisation's keys out of `next`, which already lacks its replicas. */
export function withoutRetired(
  epochs: readonly Genesis[],
  current: Genesis,
  next: Genesis,
  { name, threshold }: Retirement,
): Genesis {
  const owners = ownersIn(current);
  const gateways = new Set(next.replicas.map(({ gatewayKey }) => gatewayKey));
  const stays = (key: string): boolean => owners.get(key) !== name || gateways.has(key);
  const others = partsIn(next).administrators.filter((key) => owners.get(key) !== name);
  const administrators = nextAdministrators(next, others, threshold);
  const admits = admissionTestOf(next.admission);
  const clients = [...owners.keys()]
    .filter((part) => typeof part === "string")
    .filter((key) => !stays(key) && admits(key));
  const { admission, access } = nextClients(epochs, next, { type: "remove-clients", clients });
  const issuers = [...issuersOf(admission)].filter(([each]) => each !== name);
  // Another owner's key must not go on acting under the name. Removed keys keep it for their scheduled commands.
  const names = Object.entries(admission.names ?? {}).filter(([key, each]) => each !== name || !stays(key));
  const { replicas } = partsIn(next);
  // An auditor's key on a leaving server is known to that server's owner, whoever is recorded for the key.
  const servers = Object.entries(next.auditorServers ?? {});
  const exposed = servers.filter(([, member]) => !replicas.includes(member)).map(([key]) => key);
  const auditors = historyOf(next).auditors.filter((key) => stays(key) && !exposed.includes(key));
  return {
    ...{ ...next, administrators, access },
    admission: withIssuers(withNames(admission, Object.fromEntries(names)), Object.fromEntries(issuers)),
    history: chooseHistory({ auditors }, next.history),
    auditorServers: auditorServersFor(
      next,
      servers.filter(([key]) => auditors.includes(key)),
    ),
    organisations: next.organisations?.filter((each) => each.name !== name),
    sealingKeys: mergeSealingKeys(next.sealingKeys?.filter((each) => each.organisation !== name)),
  };
}

function exists(genesis: Genesis, name: string): boolean {
  return recordOf(genesis, name) !== undefined || nameParts(partsOf(genesis, name)).length > 0;
}

/** The parts that can read everything, and that an organisation without a record might own. */
function doubtfulParts(genesis: Genesis, name: string): string[] {
  return recordOf(genesis, name) ? [] : nameParts({ ...partsOf(genesis, undefined), clients: [] });
}
