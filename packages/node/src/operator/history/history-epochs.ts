import { existsSync } from "node:fs";
import { join } from "node:path";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { verifyHandoverChecks } from "@destiny/client/epochs/chain-cryptography";
import { EpochChain } from "@destiny/client/epochs/epoch-chain";
import { HandoverError } from "@destiny/client/epochs/errors";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { approvalChecks } from "@destiny/core/wire/change";
import { decodeHandover, type Handover } from "@destiny/core/wire/handover";
import { toHex } from "@destiny/core/wire/hex";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { handoverFile, readHandover } from "../../configuration/chain-files.ts";
import { describeCluster } from "../../genesis/describe-cluster.ts";
import { genesisAfter } from "../../genesis/description.ts";
import type { Genesis } from "../../genesis/genesis.ts";
import { parseIdentity } from "../../genesis/read-genesis.ts";
import type { Span } from "../../host/history/questions.ts";
import type { Finding } from "./finding.ts";

/** The epochs of a history: the genesis, and the epoch that each verified handover begins. */
export class HistoryEpochs {
  readonly #chain: EpochChain;
  readonly #configurations: Genesis[];
  readonly #handovers: Handover[] = [];
  /** The epoch that has signed the last page. */
  #lastSigningEpoch = 0;

  /** `identity` has the bytes whose digest is the cluster's identity. */
  constructor(identity: Uint8Array) {
    // Fix the identity now: `parseIdentity` inserts placeholder addresses, and in format 1 the identity is a
    // digest that covers the addresses.
    this.#configurations = [{ ...parseIdentity(identity), identity: toHex(digestOf(identity)) }];
    this.#chain = new EpochChain(describeCluster(this.at(0)));
  }

  /** The configuration of each epoch. */
  get all(): readonly Genesis[] {
    return this.#configurations;
  }

  /**
   * The verified handovers. The one at index i ends epoch i. The signatures of their approvals are checked,
   * and `valid` is set in each.
   */
  get handovers(): readonly Handover[] {
    return this.#handovers;
  }

  /** The newest epoch as a client describes it. In epoch 0 the addresses are placeholders. */
  get description(): ClusterDescription {
    return this.#chain.current;
  }

  at(epoch: number): Genesis {
    return present(this.#configurations[epoch], "a known epoch");
  }

  /** The epoch that has ordered a slot, as far as the handovers tell. */
  epochOf(slot: SequenceNumber): number {
    return this.#handovers.findLastIndex((each) => each.slot < slot) + 1;
  }

  /** Verifies and appends the handover that ends the newest epoch. Rejects with `HandoverError`. Calls must not overlap. */
  async add(bytes: Uint8Array): Promise<void> {
    const [ended, keys] = [this.#chain.epoch, this.#chain.current];
    await this.#chain.extend({ handovers: [bytes] });
    if (this.#chain.epoch === ended) throw new HandoverError("it is the handover of an earlier epoch");
    const handover = decodeHandover(bytes, digestOf);
    const approvals = approvalChecks(handover.approved);
    applyVerdicts(approvals, await verifyHandoverChecks(approvals, keys));
    this.#configurations.push(genesisAfter(handover));
    this.#handovers.push(handover);
  }

  /**
   * Reads and appends the handovers in a follower's folder that are not known yet. Returns the finding about
   * the first invalid one, or null.
   */
  async read(dir: string): Promise<Finding | null> {
    for (;;) {
      const next = this.#configurations.length;
      const file = handoverFile(next);
      const hasLater = existsSync(join(dir, handoverFile(next + 1)));
      const bytes = readHandover(dir, next);
      if (bytes === "missing")
        return hasLater ? { kind: "missing", message: "The file is missing.", file } : null;
      const finding = await this.#addStoredHandover(bytes);
      if (finding !== null) return { ...finding, file };
    }
  }

  /**
   * Whether the page with this span is signed by an epoch that may vouch for it, as `hasSigned` tells. An
   * epoch may vouch for its own slots and earlier ones, never for later ones.
   */
  async isVouched({ to }: Span, hasSigned: (epoch: number) => Promise<boolean>): Promise<boolean> {
    const first = this.epochOf(to.offset === 0 ? to.slot - 1 : to.slot);
    const epochs = [...this.#configurations.keys()].slice(first);
    // A follower moves from epoch to epoch, so the signer of the last page is tried first.
    const likely = Math.max(0, this.#lastSigningEpoch - first);
    for (const epoch of [...epochs.slice(likely), ...epochs.slice(0, likely)]) {
      if (!(await hasSigned(epoch))) continue;
      this.#lastSigningEpoch = epoch;
      return true;
    }
    return false;
  }

  async #addStoredHandover(bytes: Uint8Array | "damaged"): Promise<Finding | null> {
    if (bytes === "damaged") return { kind: "damaged", message: "The file does not match its checksum." };
    try {
      await this.add(bytes);
      return null;
    } catch (error) {
      if (!(error instanceof HandoverError)) throw error;
      const message = `The checksum matches, but this is no proof of epoch ${this.#configurations.length}: ${error.message}.`;
      return { kind: "handover", message };
    }
  }
}
