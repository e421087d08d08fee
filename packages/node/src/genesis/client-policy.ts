import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { type Genesis, type GenesisClientPolicy, parametersOf } from "./genesis.ts";
import { issuersOf } from "./issuers.ts";
import { quotaOf } from "./quota.ts";

/** The keys that a policy names: the admitted keys of a list, and otherwise the removed keys. */
export function namedKeysOf(admission: GenesisClientPolicy): readonly string[] {
  return admission.type === "list" ? admission.clients : (admission.removed ?? []);
}

/** Returns a function that says whether the policy admits a key, given in hex. */
export function policyTestOf(admission: GenesisClientPolicy): (client: string) => boolean {
  const named = new Set(namedKeysOf(admission));
  return (client) => named.has(client) === (admission.type === "list");
}

/** The policy that admits all keys except these. */
export function anyoneExcept(removed: readonly string[] = []): GenesisClientPolicy {
  return removed.length === 0 ? { type: "anyone" } : { type: "anyone", removed: [...new Set(removed)] };
}

/**
 * Throws {@link ConfigurationError} if a cluster that admits anyone cannot exclude the keys that it names.
 */
export function checkRemovedClients(genesis: Genesis): void {
  const { admission, replicas } = genesis;
  if (admission.type !== "anyone" || admission.removed === undefined) return;
  const removed = new Set(admission.removed);
  const outside = replicas.find(({ gatewayKey }) => removed.has(gatewayKey));
  if (outside === undefined) return;
  throw new ConfigurationError(
    `the gateway of replica ${outside.member ?? outside.id} may not submit: take its gatewayKey out of admission.removed`,
  );
}

/**
 * Whether the change to `next` alters clients, issuers, access rules, readers, owners, sealing keys or the
 * quota, and keeps the members and their program. Such a change needs no particular member.
 * Results depend on this function. It ignores addresses, which may differ among the copies of a genesis.
 */
export function isClientChange(current: Genesis, next: Genesis): boolean {
  const machinesOf = (genesis: Genesis): unknown[] => [
    genesis.replicas.map(({ hostKey, gatewayKey }) => [hostKey, gatewayKey]),
    ...[genesis.service?.name, genesis.service?.version, genesis.programDigest],
    parametersOf(genesis).featureLevel,
  ];
  return isDeepStrictEqual(machinesOf(current), machinesOf(next)) && clientsOf(current) !== clientsOf(next);
}

/** A text that is equal for equal lists, issuers, names, rules, readers, owners, sealing keys and quotas. */
function clientsOf({
  admission,
  access,
  parameters,
  history,
  auditorServers,
  organisations,
  sealingKeys,
}: Genesis): string {
  const rules = access?.map(({ clients, read, write }) => [clients, read, write]);
  const names = Object.entries(admission.names ?? {}).sort(([one], [other]) => (one < other ? -1 : 1));
  const readers = [history?.readers, history?.auditors.map((key) => [key, auditorServers?.[key]])];
  const keys = [admission.type, namedKeysOf(admission), [...issuersOf(admission)]];
  const owners = organisations?.map((each) => [each.name, each.replicas, each.keys]);
  const sealing = sealingKeys?.map((each) => [each.organisation, each.recipient]);
  return JSON.stringify([keys, names, rules, readers, owners, sealing, quotaOf(parameters)]);
}
