// What a restored cluster takes from each field of the exported cluster's description.

import { present } from "@destiny/core/kernel/invariant";
import { mergeNames } from "@destiny/node/genesis/client-names";
import type { Genesis, GenesisAccessRule } from "@destiny/node/genesis/genesis";
import { auditorsWithoutServer, chooseHistory, historyOf } from "@destiny/node/genesis/history-readers";
import { keysIn, keysOfKind } from "@destiny/node/genesis/key-list";
import { portableAccessRules } from "../init/access-file.ts";
import { type ClusterPlan, LIST_REPLICAS_MAX } from "../init/init-cluster.ts";
import { parametersAfter } from "./inherited-parameters.ts";

/** The plan of a restored cluster, without its folder. In a choice, each member replaces the export's setting. */
export type InheritedPlan = Omit<ClusterPlan, "directory">;

type Inheritance = (old: Genesis, chosen: InheritedPlan, epochs: readonly Genesis[]) => InheritedPlan;

/** A field that is added to the genesis does not compile without an entry. Null if the new cluster has its own. */
const INHERITANCES: Record<keyof Genesis, Inheritance | null> = {
  format: null,
  identity: null,
  epoch: null,
  start: null,
  // These two name members of the old cluster. The cards of a founding bring new records.
  auditorServers: null,
  organisations: null,
  // The operator names the protocol's file again, because the export has only its digest.
  protocolFile: null,
  name: (old, { name = old.name }) => ({ name }),
  protocol: (old, { protocol = old.protocol }) => ({ protocol }),
  replicas: (old, { replicas = old.replicas.length }) => ({ replicas }),
  schemes: (old, chosen) => ({ schemes: { ...schemesOf(old, chosen), ...chosen.schemes } }),
  parameters: (_, chosen, epochs) => ({ parameters: parametersAfter(epochs, chosen) }),
  service: ({ service }) => ({ service }),
  programDigest: (old, { pinProgram = old.programDigest === undefined ? undefined : true }) => ({
    pinProgram,
  }),
  founding: ({ founding }) => ({ founding }),
  // The export has the state, so the new cluster runs no `initial`, and needs no data that the export only names.
  foundingDigest: () => ({}),
  // The only administrator's key may be lost or stolen, and whoever restores a cluster alone sees all its keys anyway.
  administrators: (old, { administrators = severalAdministratorsOf(old) }) => ({ administrators }),
  admission: (old, chosen) => ({
    admission: chosen.admission ?? clientPolicyOf(old, chosen.access ?? portableAccessRules(old)),
    clientNames: mergeNames(old.admission.names, chosen.clientNames),
    issuers: { ...old.admission.issuers, ...chosen.issuers },
    removedClients: excludedAfter(old),
  }),
  history: (old, chosen) => {
    const before = { ...historyOf(old), auditors: auditorsWithoutServer(old) };
    return { history: historyOf({ history: chooseHistory(chosen.history, before) }) };
  },
  sealingKeys: ({ sealingKeys }) => ({ sealingKeys }),
  access: (old, { access = portableAccessRules(old) }) => ({ access }),
};

/** The choices, completed from the last of `epochs`, which is the export's. */
export function inheritedPlan(epochs: readonly Genesis[], chosen: InheritedPlan): InheritedPlan {
  const old = present(epochs.at(-1), "the export's epoch");
  const parts = Object.values(INHERITANCES).map((inherit) => inherit?.(old, chosen, epochs));
  return Object.assign({}, chosen, ...parts);
}

/** The administrators of a cluster that has more than one. */
export function severalAdministratorsOf({ administrators }: Genesis): Genesis["administrators"] {
  return administrators !== undefined && administrators.keys.length > 1 ? administrators : undefined;
}

/** A cluster that grows gets the default of its size in place of lists, which could become too long. */
function schemesOf(
  { schemes, replicas: members }: Genesis,
  { replicas = 0 }: InheritedPlan,
): ClusterPlan["schemes"] {
  const { commits, replies } = schemes;
  const outgrows = commits.kind === "list" && replicas > Math.max(LIST_REPLICAS_MAX, members.length);
  return outgrows ? undefined : { commits: commits.kind, replies: replies.kind };
}

/**
 * The admitted clients of the new cluster. The old gateways' keys are dropped, because they lie on the lost
 * machines. A gateway's key that an access rule still names is kept.
 */
function clientPolicyOf(old: Genesis, access: readonly GenesisAccessRule[] = []): ClusterPlan["admission"] {
  const { admission } = old;
  if (admission.type === "anyone") return "anyone";
  const dropped = new Set(keysOfKind(keysIn(old), "gateway"));
  for (const { clients } of access) for (const key of clients) dropped.delete(key);
  return admission.clients.filter((key) => !dropped.has(key));
}

/**
 * The keys that the new cluster excludes if it admits anyone. Neither a removed key nor the gateway of a lost
 * machine may act under the name that it keeps.
 */
function excludedAfter(old: Genesis): string[] | undefined {
  const { names = {} } = old.admission;
  const excluded = keysIn({ ...old, access: undefined }).filter(({ kind, key, isInForce }) =>
    kind === "gateway" ? key in names : !isInForce,
  );
  return excluded.length === 0 ? undefined : keysOfKind(excluded, "client", "gateway");
}
