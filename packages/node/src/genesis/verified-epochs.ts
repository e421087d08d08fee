import type { ClusterDescription } from "@destiny/client/cluster-description";
import { EpochChain } from "@destiny/client/epochs/epoch-chain";
import { present } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { describeCluster } from "./describe-cluster.ts";
import { genesisAfter } from "./description.ts";
import type { Genesis } from "./genesis.ts";
import { parseIdentity } from "./read-genesis.ts";

/**
 * An `EpochChain` that also gives the whole configuration of each epoch, of which clients read only a part.
 */
export class VerifiedEpochs extends EpochChain {
  readonly #configurations: Genesis[];

  constructor(first: Genesis, trusted?: ClusterDescription) {
    super(describeCluster(first), trusted);
    this.#configurations = [first];
  }

  /**
   * The configuration of each epoch, from the first of the chain on. Throws `ConfigurationError` if this
   * version cannot read one.
   */
  get all(): readonly Genesis[] {
    for (const handover of this.decoded.slice(this.#configurations.length - 1))
      this.#configurations.push(genesisAfter(handover));
    return this.#configurations;
  }

  /** The configuration of the newest epoch. Throws like {@link all}. */
  get newest(): Genesis {
    return present(this.all.at(-1), "a chain has an epoch");
  }
}

/** The genesis in the bytes whose digest is a cluster's identity, with placeholders for the addresses. */
export function genesisOfIdentity(identity: Uint8Array): Genesis {
  const genesis = parseIdentity(identity);
  // In format 1 the identity is a digest that covers the addresses, so the identity is fixed here.
  return { ...genesis, identity: genesis.identity ?? toHex(digestOf(identity)) };
}
