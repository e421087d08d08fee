// The list of a cluster's keys, with their owners and their past (docs/design.md#client-policy).
// key-list.test.ts fails if the schema of a description has a field with keys that this list lacks.

import { shareKeysOf } from "@destiny/crypto/certificates/keys";
import { ANYONE } from "./access-rules.ts";
import { quoteName } from "./client-names.ts";
import { namedKeysOf, policyTestOf } from "./client-policy.ts";
import type { Genesis, GenesisReplica } from "./genesis.ts";
import { issuersOf } from "./issuers.ts";

/** The words for each kind of key. Retiring, restoring, approving and the status each have a table by kind. */
export const KEY_KINDS = {
  certificate: "TLS certificate",
  host: "host key",
  gateway: "gateway key",
  signer: "signer key",
  share: "share key",
  group: "threshold key",
  administrator: "administrator",
  auditor: "auditor",
  issuer: "issuer",
  client: "client",
  sealing: "sealing key",
} as const;

/** What a key is used for. */
export type KeyKind = keyof typeof KEY_KINDS;

/** One use of a public key. */
export interface Key {
  readonly kind: KeyKind;
  readonly key: string;
}

/** A key that a description mentions. */
export interface ListedKey extends Key {
  /** The name of the organisation or client. */
  readonly owner?: string | undefined;
  /** For a key of a replica, that replica's member number. */
  readonly member?: number | undefined;
  /** False for a client that is mentioned only as removed, or by the name that it has kept. */
  readonly isInForce: boolean;
}

/** A key that any epoch has mentioned, with its last known owner. */
export interface PastKey extends ListedKey {
  /** The epoch since which the key is not in force. */
  readonly endedIn: number | undefined;
}

const lists = new WeakMap<Genesis, readonly ListedKey[]>();

/** Every key that a description mentions, once for each kind. A gateway's key is not also listed as a client. */
export function keysIn(genesis: Genesis): readonly ListedKey[] {
  const list = lists.get(genesis) ?? [...keysOfReplicas(genesis), ...otherKeysIn(genesis)];
  lists.set(genesis, list);
  return list;
}

/** Every key of these consecutive epochs, in the order of first mention. */
export function keysOver(epochs: readonly Genesis[]): PastKey[] {
  const past = new Map<string, PastKey>();
  for (const genesis of epochs) {
    for (const listed of keysIn(genesis)) {
      const before = past.get(idOf(listed));
      past.set(idOf(listed), { ...listed, owner: listed.owner ?? before?.owner, endedIn: before?.endedIn });
    }
    const hasForce = forceTestOf(genesis);
    for (const [id, each] of past) past.set(id, withForce(each, hasForce(each), genesis));
  }
  return [...past.values()];
}

/** Returns a function that says whether a key is in force. An epoch can admit a client without mentioning it. */
export function forceTestOf(genesis: Genesis): (key: Key) => boolean {
  const admits = policyTestOf(genesis.admission);
  const listed = new Set(keysIn(genesis).map(idOf));
  return (each) => (each.kind === "client" ? admits(each.key) : listed.has(idOf(each)));
}

/** The public keys of these kinds. */
export function keysOfKind(list: readonly Key[], ...kinds: readonly KeyKind[]): string[] {
  return list.filter(({ kind }) => kinds.includes(kind)).map(({ key }) => key);
}

/** A key in words, such as `client 3f… of "acme"`. */
export function nameKey({ kind, key, owner, member }: ListedKey): string {
  const replica = member === undefined ? "" : ` of replica ${member}`;
  return `${KEY_KINDS[kind]} ${key}${replica}${owner === undefined ? "" : ` of ${quoteName(owner)}`}`;
}

/** The keys of one machine, with its keys in the schemes of certificates. */
export function keysOfMachine(machine: Omit<GenesisReplica, "id">, shareKeys: readonly string[]): Key[] {
  return [
    { kind: "certificate", key: machine.certificate.fingerprint },
    { kind: "host", key: machine.hostKey },
    { kind: "gateway", key: machine.gatewayKey },
    { kind: "signer", key: machine.signer.identityKey },
    ...shareKeys.map((key) => ({ kind: "share" as const, key })),
  ];
}

/** The owners of member numbers and keys. A key's record counts before its server, and that before its name. */
export function ownersIn(genesis: Genesis): Map<number | string, string> {
  const { organisations = [], admission, auditorServers = {}, replicas, sealingKeys = [] } = genesis;
  const recorded = new Map(
    organisations.flatMap((each) =>
      [...each.replicas, ...each.keys].map((part) => [part, each.name] as const),
    ),
  );
  const onServers = [
    ...Object.entries(auditorServers),
    ...replicas.map(({ gatewayKey, member, id }) => [gatewayKey, member ?? id] as const),
  ].flatMap(([key, member]) => {
    const name = recorded.get(member);
    return name === undefined ? [] : [[key, name] as const];
  });
  return new Map([
    ...Object.entries(admission.names ?? {}),
    ...[...issuersOf(admission)].map(([name, key]) => [key, name] as const),
    ...sealingKeys.map(({ organisation, recipient }) => [recipient, organisation] as const),
    ...onServers,
    ...recorded,
  ]);
}

function keysOfReplicas(genesis: Genesis): ListedKey[] {
  const owners = ownersIn(genesis);
  const columns = Object.values(genesis.schemes).map((scheme) => (scheme ? shareKeysOf(scheme) : []));
  return genesis.replicas.flatMap((replica) => {
    const member = replica.member ?? replica.id;
    const shareKeys = columns.flatMap((column) => column[replica.id] ?? []);
    return keysOfMachine(replica, shareKeys).map((each) => {
      const owner = owners.get(member) ?? owners.get(each.key);
      return { ...each, owner, member, isInForce: true };
    });
  });
}

function otherKeysIn(genesis: Genesis): ListedKey[] {
  const { schemes, administrators, history, admission, access = [], sealingKeys = [], replicas } = genesis;
  const owners = ownersIn(genesis);
  const admits = policyTestOf(admission);
  const listed = (kind: KeyKind, keys: Iterable<string> = []): ListedKey[] =>
    [...keys].map((key) => ({
      kind,
      key,
      owner: owners.get(key),
      isInForce: kind !== "client" || admits(key),
    }));
  const groupKeys = Object.values(schemes).flatMap((each) =>
    each?.kind === "threshold" ? each.groupKey : [],
  );
  const recipients = sealingKeys.map(({ recipient }) => recipient);
  const clients = new Set([
    ...namedKeysOf(admission),
    ...Object.keys(admission.names ?? {}),
    ...access.flatMap((rule) => rule.clients),
  ]);
  for (const other of [ANYONE, ...replicas.map(({ gatewayKey }) => gatewayKey)]) clients.delete(other);
  return [
    ...listed("group", groupKeys),
    ...listed("administrator", administrators?.keys),
    ...listed("auditor", history?.auditors),
    ...listed("issuer", issuersOf(admission).values()),
    ...listed("client", clients),
    ...listed("sealing", recipients),
  ];
}

function withForce(past: PastKey, isInForce: boolean, { epoch = 0 }: Genesis): PastKey {
  const endedIn = isInForce ? undefined : (past.endedIn ?? epoch);
  return endedIn === past.endedIn ? past : { ...past, isInForce, endedIn };
}

function idOf({ kind, key }: Key): string {
  return `${kind} ${key}`;
}
