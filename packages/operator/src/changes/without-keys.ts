// How a key of each kind leaves a description, in a retirement and in a restore.

import { withNames } from "@destiny/node/genesis/client-names";
import { anyoneExcept } from "@destiny/node/genesis/client-policy";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { auditorServersFor, chooseHistory, historyOf } from "@destiny/node/genesis/history-readers";
import { issuersOf, withIssuers } from "@destiny/node/genesis/issuers";
import { type Key, type KeyKind, keysOfKind } from "@destiny/node/genesis/key-list";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";

type Removal = (genesis: Genesis, keys: ReadonlySet<string>) => Partial<Genesis>;

/** Null for the keys that leave only with their replicas. */
const REMOVALS: Record<KeyKind, Removal | null> = {
  certificate: null,
  host: null,
  signer: null,
  share: null,
  group: null,
  gateway: withoutClients,
  client: withoutClients,
  administrator: ({ administrators: before }, keys) => ({
    administrators: before && { ...before, keys: before.keys.filter((key) => !keys.has(key)) },
  }),
  auditor: (genesis, keys) => ({
    history: chooseHistory(
      { auditors: historyOf(genesis).auditors.filter((key) => !keys.has(key)) },
      genesis.history,
    ),
    auditorServers: auditorServersFor(
      Object.entries(genesis.auditorServers ?? {}).filter(([key]) => !keys.has(key)),
    ),
  }),
  issuer: ({ admission }, keys) => ({
    admission: withIssuers(
      admission,
      Object.fromEntries([...issuersOf(admission)].filter(([, key]) => !keys.has(key))),
    ),
  }),
  sealing: ({ sealingKeys }, keys) => ({
    sealingKeys: mergeSealingKeys(sealingKeys?.filter(({ recipient }) => !keys.has(recipient))),
  }),
};

/** The description in which these keys have no rights. The caller adjusts the replicas, records and threshold. */
export function withoutKeys(genesis: Genesis, leaving: readonly Key[]): Genesis {
  let next = genesis;
  for (const kind of new Set(leaving.map((each) => each.kind)))
    next = { ...next, ...REMOVALS[kind]?.(next, new Set(keysOfKind(leaving, kind))) };
  return next;
}

/** A removed key keeps its name, for the commands that it has scheduled. */
function withoutClients({ admission, access }: Genesis, keys: ReadonlySet<string>): Partial<Genesis> {
  const stays = (key: string): boolean => !keys.has(key);
  const admitted =
    admission.type === "list"
      ? { type: admission.type, clients: admission.clients.filter(stays) }
      : anyoneExcept([...(admission.removed ?? []), ...keys]);
  return {
    admission: withIssuers(withNames(admitted, admission.names), admission.issuers),
    access: access
      ?.map((rule) => ({ ...rule, clients: rule.clients.filter(stays) }))
      .filter(({ clients }) => clients.length > 0),
  };
}
