import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { EpochKeys } from "../history/epoch-keys.ts";
import { EpochReplay, type EpochReplayOptions } from "../history/epoch-replay.ts";
import { executeRecords } from "../history/execute-records.ts";
import { MissingCodeError } from "../history/finding.ts";
import type { ReplayObserver } from "../history/replay-observer.ts";
import { Changes } from "./changes.ts";
import type { HistoryFeed, Slots } from "./history-feed.ts";
import type { MirrorWriter } from "./mirror-writer.ts";
import { MirroredState } from "./mirrored-state.ts";
import type { Checkpoint, SavedState } from "./saved-state.ts";

/** The shortest time between two saves of the state. A restart executes the slots since the last one again. */
const SAVE_MILLIS = 10_000;
/** The most slots in one transaction, whose changes are in memory. */
const TRANSACTION_SLOTS_MAX = 128;

interface MirrorParts extends Omit<EpochReplayOptions, "observer"> {
  readonly nodes: SavedState;
  readonly keys: EpochKeys;
  readonly feed: HistoryFeed;
  readonly writer: MirrorWriter;
  readonly onWritten?: ((slot: SequenceNumber) => void) | undefined;
}

/**
 * Executes the history from one state on, and writes its effects. A checkpoint is saved only when the database
 * has its slot, so a restart skips no call.
 */
export class MirrorReplay {
  readonly #parts: MirrorParts & { readonly replay: EpochReplay };
  #state: MirroredState | undefined;
  #changes: Changes;
  #unsaved: Checkpoint | null;
  #savedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: MirrorParts) {
    const { start, nodes, writer } = parts;
    this.#changes = new Changes(start?.slot ?? 0, writer.keepsHistory);
    this.#unsaved = start && { ...start, end: nodes.end };
    const observer: ReplayObserver = {
      onEpoch: (epoch) => {
        const newest = parts.epochs.all.at(-1)?.service;
        this.#state = new MirroredState(epoch, newest?.version !== epoch.genesis.service?.version);
      },
      onCall: (call) => this.#changes.add(call, present(this.#state, "an open epoch")),
      onCheckpoint: (checkpoint) => {
        this.#unsaved = { ...checkpoint, end: nodes.end };
      },
    };
    this.#parts = { ...parts, replay: new EpochReplay({ ...parts, observer }) };
  }

  /**
   * Runs until the database has the slot `goal` or the last slot before a later feature level, or until the replay
   * must begin again from the saved state. `known` is a slot that the cluster has executed.
   */
  async run(known: SequenceNumber, goal: SequenceNumber): Promise<"done" | "again"> {
    const { feed, replay } = this.#parts;
    await this.#execute({ records: [], through: replay.after });
    const history = feed.slotsAfter(replay.after);
    while (this.#changes.after < goal && !replay.hasReachedLaterLevel) {
      const { value: slots } = await history.next();
      await replay.prepare(Math.max(known, slots.through));
      try {
        while (this.#changes.after < slots.through) await this.#execute(this.#nextOf(slots));
      } catch (error) {
        // The slot that converts the data can arrive before the handover, which names the conversion's code.
        const mayEnd = replay.replay.change !== undefined && slots.through >= known;
        if (!(error instanceof MissingCodeError && mayEnd && this.#finalSlot() === undefined)) throw error;
        await feed.until((last) => last > slots.through || this.#finalSlot() !== undefined);
        return "again";
      }
    }
    await this.#save();
    return "done";
  }

  /** The last slot of the replay's epoch, if its handover is known. */
  #finalSlot(): SequenceNumber | undefined {
    return this.#parts.epochs.handovers[this.#parts.replay.epoch]?.slot;
  }

  /** A transaction ends with its epoch, so that the history has a conversion's values before later ones. */
  #nextOf(slots: Slots): Slots {
    const { after } = this.#changes;
    const through = Math.min(
      slots.through,
      after + TRANSACTION_SLOTS_MAX,
      this.#finalSlot() ?? slots.through,
    );
    return { records: slots.records.filter(({ seq }) => seq > after && seq <= through), through };
  }

  async #execute({ records, through: slot }: Slots): Promise<void> {
    const {
      replay: { replay },
      feed,
      writer,
      nodes,
      onWritten,
    } = this.#parts;
    await executeRecords(this.#parts, records, slot);
    if (replay.finalSlot !== null) {
      await feed.until(() => this.#finalSlot() !== undefined);
      await executeRecords(this.#parts, [], slot);
    }
    const state = present(this.#state, "an open epoch");
    await writer.write({ slot, state, events: replay.state.events, changes: this.#changes });
    this.#changes = new Changes(slot, writer.keepsHistory);
    onWritten?.(writer.slot);
    if (nodes.isFilling || performance.now() > this.#savedAt + SAVE_MILLIS) await this.#save();
  }

  async #save(): Promise<void> {
    if (this.#unsaved === null) return;
    await this.#parts.nodes.beginSave(this.#unsaved);
    this.#unsaved = null;
    this.#savedAt = performance.now();
  }
}
