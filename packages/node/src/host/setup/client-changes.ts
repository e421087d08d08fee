import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Digest } from "@destiny/core/kernel/ids";
import type { ClientChange, ClientLoss } from "@destiny/core/replica/state/members/client-change";
import { accountOf, isUserOrOrganisation } from "@destiny/core/wire/clients/user-id";
import { toHex } from "@destiny/core/wire/hex";
import type { Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { writablePrefixesOf } from "../../genesis/access-rules.ts";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import { isClientChange, policyTestOf } from "../../genesis/client-policy.ts";
import { type DescriptionReader, decodeDescription } from "../../genesis/description.ts";
import { digestOfHex, memberOf } from "../../genesis/epoch.ts";
import type { Genesis } from "../../genesis/genesis.ts";
import { organisationsById } from "../../genesis/issuers.ts";
import { recordOf } from "../../genesis/owners.ts";

/** Returns the function by which the core of an epoch learns what a change does to the clients. */
export function clientChangesAfter(
  current: Genesis,
  decode: DescriptionReader = decodeDescription,
): (change: Reconfiguration) => ClientChange | null {
  let last: { readonly change: Reconfiguration; readonly facts: ClientChange | null } | undefined;
  return (change) => {
    if (last?.change !== change) {
      const next = readDescription(change, current, decode);
      last = {
        change,
        facts: next && factsOf(current, next),
      };
    }
    return last.facts;
  };
}

/** Null for a description that this version cannot read. A faulty member can be ready for such a change. */
function readDescription(
  { description }: Reconfiguration,
  current: Genesis,
  decode: DescriptionReader,
): Genesis | null {
  try {
    return decode(description, current);
  } catch (error) {
    if (error instanceof ConfigurationError) return null;
    throw error;
  }
}

/** Returns a function that says whether a caller is admitted. A user is while its organisation has an issuer. */
function callerTestOf({ admission }: Genesis): (caller: string) => boolean {
  const admits = policyTestOf(admission);
  const organisations = organisationsById(admission);
  return (caller) => {
    const id = digestOfHex(caller);
    return isUserOrOrganisation(id) ? organisations.has(toHex(accountOf(id))) : admits(caller);
  };
}

/** The gateways that leave with their machines, except those of a retired organisation. */
function sparedGateways(current: Genesis, next: Genesis): string[] {
  const retired = current.organisations?.flatMap(({ name, replicas }) =>
    recordOf(next, name) ? [] : replicas,
  );
  return current.replicas
    .filter((replica) => !retired?.includes(memberOf(replica)))
    .map(({ gatewayKey }) => gatewayKey)
    .filter((key) => next.replicas.every(({ gatewayKey }) => gatewayKey !== key));
}

function factsOf(current: Genesis, next: Genesis): ClientChange {
  const wasAdmitted = callerTestOf(current);
  const isAdmitted = callerTestOf(next);
  const writableBefore = writablePrefixesOf(current);
  const writableAfter = writablePrefixesOf(next);
  const spared = sparedGateways(current, next);
  const findLoss = (client: string): ClientLoss | null => {
    // The leases of a former member's gateway run out, because its HTTP clients rely on their time to live.
    if (!wasAdmitted(client) || spared.includes(client)) return null;
    if (!isAdmitted(client)) return "admission";
    const kept = writableAfter(client);
    const isKept = (prefix: string): boolean => kept.some((each) => prefix.startsWith(each));
    return writableBefore(client).every(isKept) ? null : "writes";
  };
  const losses = new Map<Digest, ClientLoss | null>();
  return {
    readyNeeded: isClientChange(current, next) ? faultsOfGenesis(next).available : Number.POSITIVE_INFINITY,
    externalSigners: current.replicas.flatMap(({ signer, hostKey }) =>
      signer.external ? digestOfHex(hostKey) : [],
    ),
    lossOf(client) {
      if (!losses.has(client)) losses.set(client, findLoss(toHex(client)));
      return losses.get(client) ?? null;
    },
  };
}
