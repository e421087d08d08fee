import { withNames } from "@destiny/node/genesis/client-names";
import { anyoneExcept } from "@destiny/node/genesis/client-policy";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis, GenesisClientPolicy } from "@destiny/node/genesis/genesis";
import { withIssuers } from "@destiny/node/genesis/issuers";

/**
 * `next` with the present epoch's admission list and access rules, in which the gateways' keys follow the
 * members. A member's new gateway gets the rights and the name of its former one. The gateway of an added
 * member gets the rights that all present gateways have. A former gateway that has a name is removed even
 * where anyone is admitted, because it could otherwise go on acting under that name.
 */
export function withGateways(current: Genesis, next: Genesis): Genesis {
  const before = gatewayKeysByMember(current);
  const after = gatewayKeysByMember(next);
  const successors = new Map([...before].map(([member, key]) => [key, after.get(member)]));
  const added = [...after].filter(([member]) => !before.has(member)).map(([, key]) => key);
  const follow = (clients: readonly string[]): string[] => {
    const kept = clients.flatMap((key) => (successors.has(key) ? (successors.get(key) ?? []) : key));
    const hasAll = [...before.values()].every((key) => clients.includes(key));
    return [...new Set(hasAll ? [...kept, ...added] : kept)];
  };
  const { admission, access } = current;
  const rules = access?.map((rule) => ({ ...rule, clients: follow(rule.clients) }));
  const names = { ...admission.names };
  for (const [key, successor] of successors) {
    const name = admission.names?.[key];
    if (name !== undefined && successor !== undefined) names[successor] ??= name;
  }
  const retired = [...before.values()].filter((key) => key in names && successors.get(key) !== key);
  const keys: GenesisClientPolicy =
    admission.type === "list"
      ? { type: "list", clients: follow(admission.clients) }
      : anyoneExcept([...(admission.removed ?? []), ...retired]);
  return {
    ...next,
    admission: withIssuers(withNames(keys, names), admission.issuers),
    access: rules?.filter(({ clients }) => clients.length > 0),
  };
}

function gatewayKeysByMember({ replicas }: Genesis): Map<number, string> {
  return new Map(replicas.map((replica) => [memberOf(replica), replica.gatewayKey]));
}
