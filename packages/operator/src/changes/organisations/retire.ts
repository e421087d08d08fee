import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { quoteName, withNames } from "@destiny/node/genesis/client-names";
import { policyTestOf } from "@destiny/node/genesis/client-policy";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { keysIn, keysOfKind } from "@destiny/node/genesis/key-list";
import { nameParts, partsIn, partsOf, recordOf } from "@destiny/node/genesis/owners";
import { nextClients } from "../next-clients.ts";
import { withoutKeys } from "../without-keys.ts";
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
  const { replicas } = partsIn(next);
  const gateways = new Set(keysOfKind(keysIn(next), "gateway"));
  const isOnLeavingServer = (key: string): boolean => {
    const member = next.auditorServers?.[key];
    return member !== undefined && !replicas.includes(member);
  };
  const owned = keysIn(current).filter(({ owner }) => owner === name);
  // An auditor's key on a leaving server is known to that server's owner, whoever is recorded for the key.
  const exposed = keysIn(current).filter(({ kind, key }) => kind === "auditor" && isOnLeavingServer(key));
  const leaving = [...owned.filter(({ kind, key }) => kind !== "gateway" || !gateways.has(key)), ...exposed];
  // Where anyone is admitted, each key that can sign a request is excluded.
  const callers = keysOfKind(owned, "client", "gateway", "administrator", "auditor", "issuer");
  const clients = callers.filter((key) => !gateways.has(key));
  const removal = {
    type: "remove-clients",
    clients: clients.filter(policyTestOf(next.admission)),
  } as const;
  const rest = withoutKeys({ ...next, ...nextClients(epochs, next, removal) }, leaving);
  // Another owner's key must not go on acting under the name. Removed keys keep it for their scheduled commands.
  const names = Object.entries(rest.admission.names ?? {}).filter(
    ([key, each]) => each !== name || clients.includes(key),
  );
  return {
    ...rest,
    administrators: nextAdministrators(next, partsIn(rest).administrators, threshold),
    admission: withNames(rest.admission, Object.fromEntries(names)),
    organisations: next.organisations?.filter((each) => each.name !== name),
  };
}

function exists(genesis: Genesis, name: string): boolean {
  return recordOf(genesis, name) !== undefined || nameParts(partsOf(genesis, name)).length > 0;
}

/** The parts that can read everything, and that an organisation without a record might own. */
function doubtfulParts(genesis: Genesis, name: string): string[] {
  return recordOf(genesis, name) ? [] : nameParts({ ...partsOf(genesis, undefined), clients: [] });
}
