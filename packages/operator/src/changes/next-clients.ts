import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { ANYONE } from "@destiny/node/genesis/access-rules";
import { mergeNames, namesIn, withNames } from "@destiny/node/genesis/client-names";
import { anyoneExcept, policyTestOf } from "@destiny/node/genesis/client-policy";
import { memberOf } from "@destiny/node/genesis/epoch";
import type {
  ClientNames,
  Genesis,
  GenesisAccessRule,
  GenesisClientPolicy,
  IssuingKeys,
} from "@destiny/node/genesis/genesis";
import { checkIssuerNames, withIssuers } from "@destiny/node/genesis/issuers";
import { keysIn, keysOfKind, keysOver } from "@destiny/node/genesis/key-list";

/** A change of who may use the cluster. Keys are in lower-case hex. */
export type ClientsIntent =
  /** With `only`, the cluster admits no other keys than these and the gateways'. */
  | {
      readonly type: "add-clients";
      readonly clients: readonly string[];
      readonly only?: boolean | undefined;
      /** Keys that are absent here keep their names. */
      readonly names?: ClientNames | undefined;
    }
  | {
      readonly type: "remove-clients";
      readonly clients: readonly string[];
      readonly dropsNames?: boolean | undefined;
    }
  /** All keys are admitted, except those that have been removed. */
  | { readonly type: "admit-anyone" }
  /** The cluster has exactly these issuers. */
  | { readonly type: "issuers"; readonly issuers: IssuingKeys }
  /** Without rules, every client may read and write every key. */
  | { readonly type: "access"; readonly rules: readonly GenesisAccessRule[] | undefined };

type Clients = Pick<Genesis, "admission" | "access">;

/**
 * The clients and access rules that follow `current`, the last of `epochs`. A key that loses its admission
 * also leaves the rules. Throws {@link ConfigurationError}.
 */
export function nextClients(epochs: readonly Genesis[], current: Genesis, intent: ClientsIntent): Clients {
  if (intent.type === "access")
    return { admission: current.admission, access: checkedRules(current, intent.rules) };
  const admission = withIssuers(
    withNames(nextAdmission(epochs, current, intent), nextNames(current.admission, intent)),
    intent.type === "issuers" ? intent.issuers : current.admission.issuers,
  );
  const known = namesIn(current.admission);
  if ([...namesIn(admission)].some((name) => !known.has(name))) checkIssuerNames(admission);
  checkSomeClientStays(current, admission);
  const admits = policyTestOf(admission);
  const access = current.access
    ?.map((rule) => ({ ...rule, clients: rule.clients.filter((key) => key === ANYONE || admits(key)) }))
    .filter(({ clients }) => clients.length > 0);
  if (access?.length !== 0) return { admission, access };
  throw new ConfigurationError(
    "no access rule would be left, and nobody could use the store: first give another client a rule with destiny access FILE",
  );
}

/** The clients of any epoch that the present epoch does not admit, without former gateways that have no name. */
export function removedClientsOf(epochs: readonly Genesis[], current: Genesis): string[] {
  const { admission } = current;
  const past = keysOver([...epochs, current]);
  const gateways = new Set(keysOfKind(past, "gateway").filter((key) => !admission.names?.[key]));
  const ended = past.filter(({ isInForce, key }) => !isInForce && !gateways.has(key));
  const excluded = admission.type === "anyone" ? (admission.removed ?? []) : [];
  return [...new Set([...excluded, ...keysOfKind(ended, "client")])];
}

function nextAdmission(
  epochs: readonly Genesis[],
  current: Genesis,
  intent: Exclude<ClientsIntent, { type: "access" }>,
): GenesisClientPolicy {
  const { admission } = current;
  if (intent.type === "issuers") return admission;
  if (intent.type === "admit-anyone") return anyoneExcept(removedClientsOf(epochs, current));
  const named = new Set(intent.clients);
  const isOther = (key: string): boolean => !named.has(key);
  if (intent.type === "remove-clients") {
    checkRemovable(epochs, current, named);
    if (admission.type === "list") return { type: "list", clients: admission.clients.filter(isOther) };
    return anyoneExcept([...(admission.removed ?? []), ...named]);
  }
  if (admission.type === "anyone" && !intent.only) return anyoneExcept(admission.removed?.filter(isOther));
  const wanted = new Set([...gatewayKeysOf(current), ...named]);
  const listed = admission.type === "list" ? admission.clients : [];
  const kept = listed.filter((key) => !intent.only || wanted.has(key));
  return { type: "list", clients: [...new Set([...kept, ...wanted])] };
}

function nextNames({ names = {} }: GenesisClientPolicy, intent: ClientsIntent): ClientNames {
  if (intent.type === "add-clients") return mergeNames(names, intent.names);
  const dropped = new Set(intent.type === "remove-clients" && intent.dropsNames ? intent.clients : []);
  return Object.fromEntries(Object.entries(names).filter(([key]) => !dropped.has(key)));
}

function checkRemovable(epochs: readonly Genesis[], current: Genesis, named: ReadonlySet<string>): void {
  const owner = current.replicas.find(({ gatewayKey }) => named.has(gatewayKey));
  if (owner !== undefined) {
    throw new ConfigurationError(
      `${owner.gatewayKey} is the key of the gateway of replica ${memberOf(owner)}: give that replica new keys with destiny rotate`,
    );
  }
  // A mistyped id must not look like a removal that has succeeded.
  const admits = policyTestOf(current.admission);
  const former = new Set(keysOfKind(keysOver([...epochs, current]), "client", "gateway"));
  const unknown = [...named].find((key) => !admits(key) && !former.has(key));
  if (unknown === undefined) return;
  throw new ConfigurationError(
    `${unknown} is not on the cluster's list: compare it with destiny clients list`,
  );
}

function checkSomeClientStays(current: Genesis, admission: GenesisClientPolicy): void {
  const gateways = gatewayKeysOf(current);
  const hasClient = (policy: GenesisClientPolicy): boolean =>
    policy.type === "anyone" || policy.clients.some((key) => !gateways.includes(key));
  if (hasClient(admission) || !hasClient(current.admission)) return;
  throw new ConfigurationError(
    "no client would be left to submit the next change: put a new key in the place of the last one with destiny clients add NEW --only",
  );
}

function checkedRules(current: Genesis, rules: Clients["access"]): Clients["access"] {
  const unordered = (each: Clients["access"]) =>
    each?.map((rule) => ({ ...rule, clients: new Set(rule.clients) }));
  if (isDeepStrictEqual(unordered(rules), unordered(current.access))) return current.access;
  const admits = policyTestOf(current.admission);
  const outside = rules?.flatMap(({ clients }) => clients).find((key) => key !== ANYONE && !admits(key));
  if (outside === undefined) return rules;
  throw new ConfigurationError(
    `the rules name ${outside}, which the cluster does not admit: take that key out of the rules, or first run destiny clients add`,
  );
}

function gatewayKeysOf(genesis: Genesis): string[] {
  return keysOfKind(keysIn(genesis), "gateway");
}
