import type { Digest } from "../../../kernel/ids.ts";
import { type ClientId, identityOf } from "../../../wire/client-id.ts";

/** The policy for which clients may submit requests, as the epoch's description sets it. */
export type ClientPolicy = {
  /** The names of keys. A removed key keeps its name for the commands that it has scheduled. */
  readonly names?: ReadonlyMap<Digest, string> | undefined;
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
