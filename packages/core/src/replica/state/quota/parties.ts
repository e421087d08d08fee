import type { Digest } from "../../../kernel/ids.ts";
import { SERVICE_CALLER } from "../../../wire/clients/service-caller.ts";
import { accountOf, organisationIdOf } from "../../../wire/clients/user-id.ts";
import type { Hash } from "../../../wire/value.ts";
import { type ClientPolicy, isAdmitted } from "../clients/client-policy.ts";

/** The name of the party of all keys without an owner, where anyone may submit. No organisation can have it. */
export const STRANGERS = "";

/**
 * Tells for whom a caller stores. A party is an organisation with its users and keys, a listed key without an
 * owner, all strangers together, or the service itself. So only the administrators can add a party.
 */
export class Parties {
  /** The number of names that have an issuer or an admitted key. */
  readonly organisations: number;
  readonly #policy: ClientPolicy;
  readonly #ids = new Map<string, Digest>();
  readonly #strangers: Digest;

  constructor(policy: ClientPolicy, hash: Hash) {
    this.#policy = policy;
    this.#strangers = organisationIdOf(STRANGERS, hash);
    const active = new Set(policy.issuers?.keys.keys());
    for (const [key, name] of policy.owners ?? []) if (isAdmitted(policy, key)) active.add(name);
    for (const name of new Set([...active, ...(policy.owners?.values() ?? [])]))
      this.#ids.set(name, organisationIdOf(name, hash));
    this.organisations = active.size;
  }

  /** The parties that the epoch knows. */
  get all(): Digest[] {
    const policy = this.#policy;
    const others = policy.type === "list" ? [...policy.clients].map(this.of) : [this.#strangers];
    return [...new Set([...this.#ids.values(), ...others])];
  }

  readonly of = (caller: Digest): Digest => {
    if (caller === SERVICE_CALLER) return caller;
    const name = this.#policy.owners?.get(caller);
    if (name !== undefined) return this.#ids.get(name) as Digest;
    const account = accountOf(caller);
    return account === caller && this.#policy.type === "anyone" ? this.#strangers : account;
  };
}
