import type { Digest } from "../../../kernel/ids.ts";
import type { Parameters } from "../../../parameters.ts";
import { SERVICE_CALLER } from "../../../wire/clients/service-caller.ts";
import { fromHex } from "../../../wire/hex.ts";
import { toDigest } from "../../../wire/reader.ts";

/** The identities' shares, as an epoch's parameters set them. */
export class StorageShares {
  /** The identities that have a share of their own. */
  readonly named: ReadonlyMap<Digest, number>;
  readonly #usualBytes: number | undefined;

  constructor({ shares = {}, shareBytes }: Pick<Parameters, "shares" | "shareBytes">) {
    this.named = new Map(Object.entries(shares).map(([id, bytes]) => [toDigest(fromHex(id)), bytes]));
    this.#usualBytes = shareBytes;
  }

  get isEmpty(): boolean {
    return this.named.size === 0 && this.#usualBytes === undefined;
  }

  /** Undefined for an identity without a share. */
  of(identity: Digest): number | undefined {
    // One share would not hold what recurring commands store for all clients.
    return identity === SERVICE_CALLER ? undefined : (this.named.get(identity) ?? this.#usualBytes);
  }
}
