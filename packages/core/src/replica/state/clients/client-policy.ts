import type { Digest } from "../../../kernel/ids.ts";
import { OperationKind } from "../../../service/interface/operation.ts";
import { type ClientId, identityOf } from "../../../wire/clients/client-id.ts";
import { Control } from "../../../wire/clients/control-operations.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { accountOf, organisationIdOf } from "../../../wire/clients/user-id.ts";
import type { Hash } from "../../../wire/value.ts";

/** The organisations that certify keys (docs/design.md#users). */
export interface Issuers {
  /** The issuing key that the administrators have approved for each name. */
  readonly keys: ReadonlyMap<string, Digest>;
  readonly cluster: Digest;
  /** Verifies an Ed25519 signature. Must not throw, and must give the same answer at all replicas. */
  verify(key: Digest, message: Uint8Array, signature: Uint8Array): boolean;
}

/** The policy for which clients may submit requests, as the epoch's description sets it. */
export type ClientPolicy = {
  /** The names of keys. A removed key keeps its name for the commands that it has scheduled. */
  readonly names?: ReadonlyMap<Digest, string> | undefined;
  /** The organisations that own keys. */
  readonly owners?: ReadonlyMap<Digest, string> | undefined;
  readonly issuers?: Issuers | undefined;
  /** Absent if the history is open and has no auditors (docs/design.md#readers). */
  readonly history?:
    | {
        readonly isClosed: boolean;
        /** The auditors and administrators. They need not be admitted. */
        readonly trustedReaders: ReadonlySet<Digest>;
      }
    | undefined;
} & (
  | {
      readonly type: "anyone";
      readonly clientsMax: number;
      readonly removed?: ReadonlySet<Digest> | undefined;
    }
  | { readonly type: "list"; readonly clients: ReadonlySet<Digest> }
);

/**
 * Whether the policy admits a client's key. Where anyone may submit, the client table may still lack room.
 */
export function isAdmitted(policy: ClientPolicy, client: ClientId): boolean {
  const identity = identityOf(client);
  return policy.type === "list" ? policy.clients.has(identity) : policy.removed?.has(identity) !== true;
}

/** Whether the key reads the history regardless of its admission, of access rules and of private events. */
export function isTrustedReader({ history }: ClientPolicy, client: ClientId): boolean {
  return history?.trustedReaders.has(identityOf(client)) === true;
}

/** Whether the epoch lists, names or has removed the key. Such a key cannot act for a user. */
export function mentions(policy: ClientPolicy, key: Digest): boolean {
  const keys = policy.type === "list" ? policy.clients : policy.removed;
  return keys?.has(key) === true || policy.names?.has(key) === true || isTrustedReader(policy, key);
}

/** Whether a trusted reader asks for the checkpoint of an export. Such a request never reaches the service. */
export function isExportRequest(policy: ClientPolicy, { client, soleOperation }: Request): boolean {
  if (soleOperation?.length !== 1 || !isTrustedReader(policy, client)) return false;
  return soleOperation[0] === Control.Checkpoint || soleOperation[0] === OperationKind.Barrier;
}

/** The names that a caller can have, and those that removed keys have kept. */
export function namesOf({ names, issuers }: ClientPolicy): Set<string> {
  return new Set([...(names?.values() ?? []), ...(issuers?.keys.keys() ?? [])]);
}

/** The id of the organisation of a user or key. A key without an owner is its own. */
export function ownerOf({ owners }: Pick<ClientPolicy, "owners">, caller: Digest, hash: Hash): Digest {
  const name = owners?.get(caller);
  return name === undefined ? accountOf(caller) : organisationIdOf(name, hash);
}
