/** A command counts as at least this many bytes, because small commands take about as long to execute as commands of this size. */
const COMMAND_BYTES_MIN = 512;
/** A background step counts as 4 MiB. A checkpoint hashes the pages that the steps have changed, and clients wait meanwhile. */
const STEP_BYTES = 4_194_304;

/**
 * Measures the work that has executed since the last checkpoint, so that a busy cluster takes the next checkpoint before the period
 * ends. This bounds the batches that replicas hold in memory and execute again after a restart. Every replica executes the same entries
 * and resumes only from checkpoints, so all replicas find a checkpoint due after the same slot.
 */
export class CheckpointWork {
  readonly #bytesMax: number;
  readonly #quota: { hasDiskRefusal: boolean } | undefined;
  #bytes = 0;

  /** Without `bytesMax`, no amount of work makes a checkpoint due. */
  constructor(bytesMax: number = Number.POSITIVE_INFINITY, quota?: { hasDiskRefusal: boolean }) {
    this.#quota = quota;
    this.#bytesMax = bytesMax;
  }

  get isCheckpointDue(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  /** Counts an executed entry: the size of its batch, and the numbers of commands and background steps that it ran. */
  add(batchBytes: number, commands: number, steps: number): void {
    this.#bytes += Math.max(batchBytes, commands * COMMAND_BYTES_MIN) + steps * STEP_BYTES;
    if (this.#quota?.hasDiskRefusal !== true) return;
    // Only checkpoints free deleted state, so an entry with a write that full disks have refused counts like a step.
    this.#quota.hasDiskRefusal = false;
    this.#bytes += STEP_BYTES;
  }

  /** Called when this replica takes a checkpoint, or installs the state of one. */
  reset(): void {
    this.#bytes = 0;
  }
}
