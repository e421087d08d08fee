import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { requestsOf } from "@destiny/core/wire/peers/batch";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { handoverFile } from "@destiny/node/configuration/chain-files";
import type { Genesis } from "@destiny/node/genesis/genesis";
import type { HistoryRecord } from "@destiny/node/host/history/records";
import { clientChangesAfter } from "@destiny/node/host/setup/client-changes";
import { executionOptionsOf } from "@destiny/node/host/setup/from-genesis";
import { identitiesWithoutSigner } from "@destiny/node/host/setup/subsystems";
import type { ServiceVersions } from "@destiny/node/versions/service-versions";
import { refuseAfterOverflow } from "@destiny/runtime/execution/stack-check";
import { type Finding, MissingCodeError } from "./finding.ts";
import type { HistoryEpochs } from "./history-epochs.ts";
import { readNextEpoch } from "./later-level.ts";
import { Replay, type ReplayOptions } from "./replay.ts";
import type { ReplayNodes } from "./replay-nodes.ts";
import { CallEffects, type ReplayedEpoch, type ReplayObserver, type SavedStart } from "./replay-observer.ts";

/** The service of each epoch, and the conversion of its data. */
export interface AuditedServices extends Pick<ServiceVersions, "open" | "convert"> {
  readonly current?: ServiceVersions["current"];
  /** Loads the code of consecutive epochs. Throws `ConfigurationError` if some is missing, is not allowed or needs the bridge. */
  prepare?(...epochs: readonly Genesis[]): Promise<void>;
  /** As `prepare`, for a pending change. Returns false if its code is not at hand. */
  prepareChange?(change: Reconfiguration): Promise<boolean>;
  /** The genesis with its founding data, for a replay from the first slot. Throws `ConfigurationError` without that data. */
  founded?(genesis: Genesis): Genesis;
  /** Whether the code that a change brings into force is missing. */
  lacks?(change: Reconfiguration): boolean;
  /** Why the open epoch may have run other code than at the replicas, with advice; null if it has not. */
  doubt?(): string | null;
}

export interface EpochReplayOptions {
  readonly epochs: HistoryEpochs;
  readonly services: AuditedServices;
  readonly isPartitioned: boolean;
  readonly nodes: ReplayNodes;
  /** The state in `nodes` with which the replay begins; null for the genesis. */
  readonly start: SavedStart | null;
  readonly observer?: ReplayObserver | undefined;
}

/** Replays a history through its epochs, and compares the end of each epoch with its handover. */
export class EpochReplay {
  readonly replay: Replay;
  /** The last slot that the first state includes. */
  readonly after: SequenceNumber;
  readonly observer: ReplayObserver | undefined;
  readonly #options: EpochReplayOptions;
  #epoch: number;
  #hasEnded = false;
  /** The root of the last state for which a handover vouches. */
  #firstRoot: number | null;
  /** The digest of the last change that needs no further code. */
  #loadedChange: string | undefined;
  #effects: CallEffects | undefined;
  /** The slot of the last record, the last slot that the observer knows, and the last one that is certified. */
  readonly #slots: Record<"running" | "told" | "certified", SequenceNumber>;

  constructor(options: EpochReplayOptions) {
    this.#options = options;
    this.#epoch = options.start?.epoch ?? 0;
    this.after = options.start?.slot ?? 0;
    this.#firstRoot = options.start?.opensEpoch ? options.start.rootId : null;
    this.observer = options.observer;
    this.#slots = { running: this.after, told: this.after, certified: this.after };
    const opened = this.#open(this.after);
    this.replay = new Replay(opened.options, options.nodes, options.start);
    this.#observe(opened.epoch);
  }

  /** The last epoch whose slots the replay has begun to execute. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The first epoch whose end has not been compared with its handover. */
  get unfinished(): number {
    return this.#epoch + Number(this.#hasEnded);
  }

  /** Whether the replay has the state with which an epoch of a later feature level begins. */
  get hasReachedLaterLevel(): boolean {
    return this.unfinished === this.#options.epochs.later?.epoch;
  }

  /** The tree with which the epoch {@link unfinished} begins, if the replay has executed no slot of that epoch. */
  get handedOverRoot(): number | null {
    const { slot } = this.#options.epochs.handovers[this.unfinished - 1] ?? {};
    return slot === this.#slots.running ? this.#firstRoot : null;
  }

  /** Loads the code of the known epochs. The history is certified up to the slot `through`. */
  async prepare(through: SequenceNumber): Promise<void> {
    const { services, epochs } = this.#options;
    this.#slots.certified = Math.max(this.#slots.certified, through);
    await services.prepare?.(...epochs.all.slice(this.#epoch));
  }

  /** Loads the code of the pending change if the record may run it: from the last `Ready` on, steps prepare the data. */
  async prepareFor(record: HistoryRecord): Promise<void> {
    const epochState = this.replay.state.epoch;
    const { pending } = epochState;
    if (
      pending === null ||
      pending.digest === this.#loadedChange ||
      epochState.hasEnded ||
      record.type !== "entry"
    )
      return;
    const isAwaited = requestsOf(record.value, digestOf).some(
      (each) => each.valid && epochState.awaits(each),
    );
    if (
      (epochState.isPreparing || isAwaited) &&
      (await this.#options.services.prepareChange?.(pending.change))
    )
      this.#loadedChange = pending.digest;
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
      return this.#execute(record);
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
      this.#firstRoot = this.replay.rootId;
      // Only the next epoch's version can read the converted state.
      if (this.observer !== undefined) this.#enterNextEpoch();
    }
    this.#tellSlot(slot);
    return null;
  }

  #execute(record: HistoryRecord): Finding | null {
    const { seq: slot } = record;
    this.#slots.running = slot;
    const difference = this.replay.apply(record);
    refuseAfterOverflow();
    if (difference !== null) return this.#unlessDoubted(difference);
    if (record.type !== "checkpoint" || this.replay.finalSlot !== null) return null;
    this.#tellSlot(slot);
    this.observer?.onCheckpoint?.({
      epoch: this.#epoch,
      slot,
      rootId: this.replay.rootId,
      opensEpoch: false,
    });
    return null;
  }

  /** A difference counts against the history only if the replay has run the replicas' code. */
  #unlessDoubted(difference: Finding): Finding {
    const doubt = this.#options.services.doubt?.() ?? null;
    if (doubt === null) return difference;
    throw new MissingCodeError(`slot ${difference.slot} cannot be checked: ${doubt}`);
  }

  #tellSlot(slot: SequenceNumber): void {
    if (slot <= this.#slots.told || this.replay.finalSlot !== null) return;
    this.#slots.told = slot;
    this.observer?.onSlot?.(slot);
  }

  #compareEndWithHandover(): Finding | null {
    const { slot, state, approved } = present(this.#options.epochs.handovers[this.#epoch], "a handover");
    const { finalSlot, change } = this.replay;
    const finding = (what: string): Finding =>
      this.#unlessDoubted({
        kind: "handover",
        file: handoverFile(this.#epoch + 1),
        slot: Math.min(slot, finalSlot ?? slot),
        message: `The handover ends epoch ${this.#epoch} ${what}.`,
      });
    if (finalSlot === null) return finding(`in slot ${slot}, but the executed history has not ended there`);
    if (finalSlot !== slot)
      return finding(`in slot ${slot}, but the executed history ends in slot ${finalSlot}`);
    if (change !== approved.digest) return finding("with another change than the executed history");
    return this.replay.hashTree() === state ? null : finding("with another state than the executed history");
  }

  #enterNextEpoch(): void {
    this.#epoch += 1;
    this.#hasEnded = false;
    const slot = present(this.replay.finalSlot ?? undefined, "an ended epoch");
    const { rootId } = this.replay;
    const { options, epoch } = this.#open(slot);
    this.replay.enter(options);
    this.#observe(epoch);
    this.#tellSlot(slot);
    this.observer?.onCheckpoint?.({ epoch: this.#epoch, slot, rootId, opensEpoch: true });
  }

  #observe(epoch: ReplayedEpoch): void {
    if (this.observer?.onCall !== undefined) this.#effects = new CallEffects(this.replay.state);
    if (this.replay.finalSlot === null) this.observer?.onEpoch?.(epoch);
  }

  #open(after: SequenceNumber): { options: ReplayOptions; epoch: ReplayedEpoch } {
    const { epochs, services, isPartitioned } = this.#options;
    const { options, epoch } = openEpoch(services, epochs.at(this.#epoch), after);
    // No replica keeps a version whose conversion has failed. Such a change has left the data as it was.
    const convert: ReplayOptions["convert"] = (change, ...parts) =>
      !(this.#epochGoesOn() && services.lacks?.(change)) && services.convert(change, ...parts);
    const onCall: ReplayOptions["onCall"] = (run) => {
      const call = this.#effects?.take(run);
      refuseAfterOverflow();
      if (call) this.observer?.onCall?.({ ...call, epoch: this.#epoch, slot: this.#slots.running });
    };
    return {
      options: { ...options, convert, onCall, onUserCall: onCall, isPartitioned: () => isPartitioned },
      epoch,
    };
  }

  /** Whether the replicas have certified that the running slot is not the epoch's last. */
  #epochGoesOn(): boolean {
    return this.#slots.running < (this.#options.epochs.handovers[this.#epoch]?.slot ?? this.#slots.certified);
  }
}

/** Makes an epoch's service, for a state that includes the slot `after`. */
export function openEpoch(
  services: AuditedServices,
  genesis: Genesis,
  after: SequenceNumber,
): { options: Omit<ReplayOptions, "isPartitioned">; epoch: ReplayedEpoch } {
  const service = services.open((after === 0 && services.founded?.(genesis)) || genesis);
  const { state } = services.current ?? service;
  return {
    options: {
      ...executionOptionsOf(genesis),
      clientChangeOf: clientChangesAfter(genesis, readNextEpoch),
      identities: identitiesWithoutSigner(genesis),
      service,
    },
    epoch: { number: genesis.epoch ?? 0, genesis, after, service, view: () => state.view?.() },
  };
}
