import type { SequenceNumber } from "../../kernel/ids.ts";
import type { Rules } from "../../kernel/rules.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import type { EntryListener, ExecutedEntry } from "../execution/entry-step.ts";
import { AMPLE } from "../state/quota/disk-reports.ts";

/**
 * A command counts as at least this many bytes, because small commands take about as long to execute as
 * commands of this size.
 */
const COMMAND_BYTES_MIN = 512;
/**
 * A background step counts as 4 MiB. A checkpoint hashes the pages that the steps have changed, and clients
 * wait meanwhile.
 */
const STEP_BYTES = 4_194_304;
/** A unit of work counts as this many bytes, because a short command can change thousands of entries. */
const UNIT_BYTES = 16;
/**
 * Scattered commands change a page each until most pages have changed, so a large state has its checkpoints farther
 * apart: by the state's size in these units, 128 MiB. The highest factor bounds what a restart replays, and the batches
 * in memory.
 */
const DISTANCE = { stateBytes: 134_217_728, factorMax: 8, factorMaxAtLevel9: 4 } as const;
/** A requested checkpoint comes at least this many slots after the previous checkpoint, whoever asks. */
const REQUESTED_SLOTS_MIN = 16;

/** What the disks demand of checkpoints. */
interface DiskDemand {
  hasDiskRefusal: boolean;
  readonly account: { readonly checkpointBytes: number };
}

/**
 * Measures the work that has executed since the last checkpoint, so that a busy cluster takes the next
 * checkpoint before the period ends. This bounds the batches that replicas hold in memory and execute again
 * after a restart. Every replica executes the same entries and resumes only from checkpoints, so all replicas
 * find a checkpoint due after the same slot.
 */
export class CheckpointWork implements EntryListener {
  readonly #bytesMax: number;
  readonly #quota: DiskDemand;
  readonly #rules: Rules;
  #bytes = 0;
  #batchBytes = 0;
  #units = 0;
  #distanceFactor = 1;
  #slots = 0;
  #lastSlot: SequenceNumber = 0;
  #isRequested = false;

  /** Without `bytesMax`, only requests and small disks make a checkpoint due. */
  constructor(bytesMax: number | undefined, quota: DiskDemand, rules: Rules) {
    this.#bytesMax = bytesMax ?? Number.POSITIVE_INFINITY;
    this.#quota = quota;
    this.#rules = rules;
  }

  get isCheckpointDue(): boolean {
    if (this.#batchBytes >= this.#quota.account.checkpointBytes) return true;
    const distance = this.#distanceFactor * this.#bytesMax;
    if (this.#units * UNIT_BYTES >= (this.#rules.distantCheckpoints ? distance : this.#bytesMax)) return true;
    if (this.#bytes >= distance) return true;
    return this.#isRequested && this.#slots >= REQUESTED_SLOTS_MIN;
  }

  onExecuted({ seq, value }: Delivery, entry: ExecutedEntry): void {
    this.add(value.bytes.length, entry.commands, entry.steps, seq);
    this.addUnits(entry.units);
    this.noteState(entry.serviceBytes);
    if (entry.requestsCheckpoint) this.request();
  }

  /** Notes a client's request, which holds until the next checkpoint (docs/design.md#checkpoints). */
  request(): void {
    this.#isRequested = true;
  }

  /**
   * Counts an executed entry: the size of its batch, and the numbers of commands and background steps that it
   * ran.
   */
  add(batchBytes: number, commands: number, steps: number, slot: SequenceNumber): void {
    if (slot !== this.#lastSlot) this.#slots += 1;
    this.#lastSlot = slot;
    this.#batchBytes += batchBytes;
    this.#bytes += Math.max(batchBytes, commands * COMMAND_BYTES_MIN) + steps * STEP_BYTES;
    if (!this.#quota.hasDiskRefusal) return;
    // Only checkpoints free deleted state, so an entry with a write that full disks have refused counts like a step.
    this.#quota.hasDiskRefusal = false;
    this.#bytes += STEP_BYTES;
  }

  /** Counts the units of work of an entry's commands. */
  addUnits(units: number): void {
    this.#units += units;
  }

  /** Notes the size of the service's state after an entry, which is equal at all replicas. */
  noteState(bytes: number): void {
    this.#distanceFactor = Math.min(this.#factorMax, Math.max(1, bytes / DISTANCE.stateBytes));
  }

  get #factorMax(): number {
    if (!this.#rules.distantCheckpoints) return DISTANCE.factorMaxAtLevel9;
    // The old versions of all changed pages stay on the disks until the next checkpoint is stable.
    return this.#quota.account.checkpointBytes < AMPLE ? 1 : DISTANCE.factorMax;
  }

  /** Called when this replica takes a checkpoint, or installs the state of one. */
  reset(): void {
    this.#bytes = 0;
    this.#batchBytes = 0;
    this.#units = 0;
    this.#slots = 0;
    this.#isRequested = false;
  }
}
