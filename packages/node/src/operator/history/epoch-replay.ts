import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Identities } from "@destiny/core/replica/state/members/membership";
import { handoverFile } from "../../configuration/chain-files.ts";
import type { Genesis } from "../../genesis/genesis.ts";
import { canReadmit } from "../../genesis/open-schemes.ts";
import type { HistoryRecord } from "../../host/history/records.ts";
import { executionOptionsOf } from "../../host/setup/from-genesis.ts";
import { membersOf } from "../../host/setup/subsystems.ts";
import type { ServiceVersions } from "../../service/service-versions.ts";
import type { Finding } from "./finding.ts";
import type { HistoryEpochs } from "./history-epochs.ts";
import { Replay, type ReplayOptions, type ReplayStart } from "./replay.ts";
import type { ScratchNodes } from "./scratch-nodes.ts";

/** The service of each epoch, and the conversion of its data. */
export type AuditedServices = Pick<ServiceVersions, "open" | "convert">;

export interface EpochReplayOptions {
  readonly epochs: HistoryEpochs;
  readonly services: AuditedServices;
  readonly isPartitioned: boolean;
  readonly nodes: ScratchNodes;
  /** The state in `nodes` with which the replay begins; null for the genesis. */
  readonly start: (ReplayStart & { readonly epoch: number }) | null;
}

/** Replays a history through its epochs, and compares the end of each epoch with its handover. */
export class EpochReplay {
  readonly replay: Replay;
  readonly #options: EpochReplayOptions;
  #epoch: number;
  #hasEnded = false;

  constructor(options: EpochReplayOptions) {
    this.#options = options;
    this.#epoch = options.start?.epoch ?? 0;
    this.replay = new Replay(this.#optionsOfEpoch(), options.nodes, options.start);
  }

  /** The last epoch whose slots the replay has begun to execute. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The first epoch whose end has not been compared with its handover. */
  get unfinished(): number {
    return this.#epoch + Number(this.#hasEnded);
  }

  /**
   * Executes the next record, whose clients' signatures have been checked. Returns the difference, if there
   * is one.
   */
  apply(record: HistoryRecord): Finding | null {
    const difference = this.finish(record.seq - 1);
    if (difference !== null) return difference;
    if (this.#hasEnded) this.#enterNextEpoch();
    const { finalSlot } = this.replay;
    if (finalSlot === null || (record.type === "checkpoint" && record.seq === finalSlot))
      return this.replay.apply(record);
    const file = handoverFile(this.#epoch + 1);
    if (this.#options.epochs.handovers[this.#epoch] !== undefined) return this.#compareEndWithHandover();
    const message = `Epoch ${this.#epoch} has ended in slot ${finalSlot} and the history goes on, but the handover is missing.`;
    return { kind: "missing", message, file, slot: finalSlot + 1 };
  }

  /**
   * Called when all records up to `slot` have been applied. Compares the end of each epoch up to that slot
   * with its handover, and returns the first difference.
   */
  finish(slot: SequenceNumber): Finding | null {
    const handoverOf = (epoch: number) => this.#options.epochs.handovers[epoch]?.slot;
    while ((handoverOf(this.unfinished) ?? Number.POSITIVE_INFINITY) <= slot) {
      if (this.#hasEnded) this.#enterNextEpoch();
      const difference = this.#compareEndWithHandover();
      if (difference !== null) return difference;
      this.#hasEnded = true;
    }
    return null;
  }

  #compareEndWithHandover(): Finding | null {
    const { slot, state, approved } = present(this.#options.epochs.handovers[this.#epoch], "a handover");
    const { finalSlot, change } = this.replay;
    const finding = (what: string): Finding => ({
      ...{ kind: "handover", file: handoverFile(this.#epoch + 1), slot: Math.min(slot, finalSlot ?? slot) },
      message: `The handover ends epoch ${this.#epoch} ${what}.`,
    });
    if (finalSlot === null) return finding(`in slot ${slot}, but the executed history has not ended there`);
    if (finalSlot !== slot)
      return finding(`in slot ${slot}, but the executed history ends in slot ${finalSlot}`);
    if (change !== approved.digest) return finding("with another change than the executed history");
    return this.replay.seal() === state ? null : finding("with another state than the executed history");
  }

  #enterNextEpoch(): void {
    this.#epoch += 1;
    this.#hasEnded = false;
    this.replay.enter(this.#optionsOfEpoch());
  }

  #optionsOfEpoch(): ReplayOptions {
    const { epochs, services, isPartitioned } = this.#options;
    const genesis = epochs.at(this.#epoch);
    return {
      ...executionOptionsOf(genesis),
      identities: identitiesOf(genesis),
      service: services.open(genesis),
      convert: services.convert,
      isPartitioned: () => isPartitioned,
    };
  }
}

/**
 * An audit has no trusted subsystem. Execution does not read `own`, which only tells a replica when to ask
 * for readmission.
 */
function identitiesOf(genesis: Genesis): Identities | undefined {
  const none = new Uint8Array(0);
  const own = {
    bootEpoch: 0,
    tier: 0,
    identityKey: none,
    shareKey: none,
    shareProof: none,
    attestation: none,
  };
  return canReadmit(genesis) ? { genesis: membersOf(genesis), own } : undefined;
}
