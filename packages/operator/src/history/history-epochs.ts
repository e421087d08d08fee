import { existsSync } from "node:fs";
import { join } from "node:path";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { EpochChain } from "@destiny/client/epochs/epoch-chain";
import { mayVouch } from "@destiny/client/epochs/vouching";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import type { Handover } from "@destiny/core/wire/members/handover";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { handoverFile, readHandover } from "@destiny/node/configuration/chain-files";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { genesisOfIdentity } from "@destiny/node/genesis/verified-epochs";
import { lastSlotIn, type Span } from "@destiny/node/host/history/questions";
import type { Finding } from "./finding.ts";
import { isLaterLevel, type LaterEpoch, readNextEpoch } from "./later-level.ts";

/** The epochs of a history: the genesis, and the epoch that each verified handover begins. */
export class HistoryEpochs {
  /** The bytes whose digest is the cluster's identity. */
  readonly identity: Uint8Array;
  readonly #chain: EpochChain;
  readonly #configurations: Genesis[];
  readonly #trusted: ClusterDescription | undefined;
  /** The epoch that has signed the last page. */
  #lastSigningEpoch = 0;

  /** `trusted` is the user's `client.json`, which may know of epochs that the history lacks. */
  constructor(identity: Uint8Array, trusted?: ClusterDescription) {
    const genesis = { ...genesisOfIdentity(identity), identity: toHex(digestOf(identity)) };
    this.identity = identity;
    this.#chain = new EpochChain(describeCluster(genesis), trusted);
    this.#configurations = [genesis];
    this.#trusted = trusted;
  }

  /** The configuration of each epoch before {@link later}. Throws `ConfigurationError` if one is invalid. */
  get all(): readonly Genesis[] {
    const last = this.later?.epoch ?? this.handovers.length + 1;
    return Array.from({ length: last }, (_, epoch) => this.at(epoch));
  }

  /** The first epoch of a feature level that this version lacks. From there on, only keys are read. */
  get later(): LaterEpoch | null {
    const ended = this.handovers.findIndex((_, at) => isLaterLevel(this.keysOf(at + 1).featureLevel));
    if (ended < 0) return null;
    const { featureLevel = 0, slotsBefore = 0 } = this.keysOf(ended + 1);
    return { epoch: ended + 1, featureLevel, after: slotsBefore };
  }

  /** The last slot that this version can execute. */
  get lastExecutable(): SequenceNumber {
    return this.later?.after ?? Number.POSITIVE_INFINITY;
  }

  /** The encoded {@link handovers}. */
  get encodedHandovers(): readonly Uint8Array[] {
    return this.#chain.handovers;
  }

  /**
   * The verified handovers. The one at index i ends epoch i. The signatures of their approvals are checked,
   * and `valid` is set in each.
   */
  get handovers(): readonly Handover[] {
    return this.#chain.decoded;
  }

  /**
   * The later of the trusted description and the history's newest epoch. Without a trusted description, the
   * addresses of epoch 0 are placeholders.
   */
  get description(): ClusterDescription {
    const trusted = this.#trusted;
    return trusted !== undefined && (trusted.epoch ?? 0) >= this.#chain.epoch ? trusted : this.#chain.current;
  }

  /** The configuration of an epoch. For {@link later}, it has only what this version knows. */
  at(epoch: number): Genesis {
    const known = this.#configurations;
    for (const { approved, slot, state } of this.handovers.slice(known.length - 1, epoch)) {
      const next = readNextEpoch(approved.change.description, present(known.at(-1), "a genesis"));
      known.push({ ...next, start: { slot, state: toHex(state) } });
    }
    return present(known[epoch], "a known epoch");
  }

  /** What clients know of an epoch of any feature level. */
  keysOf(epoch: number): ClusterDescription {
    return present(this.#chain.describe(epoch), "a known epoch");
  }

  /** The epoch that has ordered a slot, as far as the handovers tell. */
  epochOf(slot: SequenceNumber): number {
    return this.handovers.findLastIndex((each) => each.slot < slot) + 1;
  }

  /**
   * Verifies and appends the handover that ends the newest epoch. Returns why the handover is invalid, or
   * null.
   */
  async add(bytes: Uint8Array): Promise<string | null> {
    const ended = this.#chain.epoch;
    const error = await this.#chain.tryExtend({ handovers: [bytes] });
    return this.#chain.epoch > ended ? null : (error?.message ?? "it is the handover of an earlier epoch");
  }

  /**
   * Reads and appends the handovers in a follower's folder that are not known yet. Returns the finding about
   * the first invalid one, or null.
   */
  async read(dir: string): Promise<Finding | null> {
    for (;;) {
      const next = this.handovers.length + 1;
      const file = handoverFile(next);
      const hasLater = existsSync(join(dir, handoverFile(next + 1)));
      const bytes = readHandover(dir, next);
      if (bytes === "missing")
        return hasLater ? { kind: "missing", message: "The file is missing.", file } : null;
      const finding = await this.#addStoredHandover(bytes);
      if (finding !== null) return { ...finding, file };
    }
  }

  /** Whether the page with this span is signed by an epoch that may vouch for it, as `hasSigned` tells. */
  async isVouched(span: Span, hasSigned: (epoch: number) => Promise<boolean>): Promise<boolean> {
    const epochs = this.vouchersOf(span);
    // A follower moves from epoch to epoch, so the signer of the last page is tried first.
    const likely = Math.max(0, epochs.indexOf(this.#lastSigningEpoch));
    for (const epoch of [...epochs.slice(likely), ...epochs.slice(0, likely)]) {
      if (!(await hasSigned(epoch))) continue;
      this.#lastSigningEpoch = epoch;
      return true;
    }
    return false;
  }

  /** The history's epochs whose keys may certify the page with this span. */
  vouchersOf(span: Span): number[] {
    const last = lastSlotIn(span);
    return [...this.handovers.keys(), this.handovers.length].filter((epoch) =>
      mayVouch(this.description, epoch, last),
    );
  }

  async #addStoredHandover(bytes: Uint8Array | "damaged"): Promise<Finding | null> {
    if (bytes === "damaged") return { kind: "damaged", message: "The file does not match its checksum." };
    const reason = await this.add(bytes);
    if (reason === null) return null;
    return {
      kind: "handover",
      message: `The checksum matches, but this is no proof of epoch ${this.handovers.length + 1}: ${reason}.`,
    };
  }
}
