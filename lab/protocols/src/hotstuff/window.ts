import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { HotStuffBlock } from "./messages.ts";

/** A smaller window would be full of the blocks that a commit and the proof of a checkpoint take. */
const SIZE_MIN = 8;
/** Blocks with commands get no vote if they are more than this many windows above the stable checkpoint. */
const WINDOWS_WITH_COMMANDS = 2;
/** A gap of more than this many windows is left to a state transfer, if there is a state to fetch. */
export const WINDOWS_MAX = 4;

/** Limits how far above the last stable checkpoint blocks may carry commands (hotstuff.md 6). */
export class Window {
  /** Height of the last stable checkpoint. */
  low: SequenceNumber = 0;
  readonly size: number;

  constructor(size: number) {
    this.size = Math.max(size, SIZE_MIN);
  }

  /** The longest gap that is fetched although a state could be, and the most blocks with commands in a fetch. */
  get fetchedMax(): number {
    return WINDOWS_MAX * this.size;
  }

  /** Whether a leader may propose commands on top of the block at this height. */
  allowsCommandsAfter(height: SequenceNumber): boolean {
    return height < this.low + proposalWindowOf(this.size);
  }

  /** Empty blocks have no limit, as they may be needed to prove a commit to a replica that lags. */
  allowsVote({ seq, value }: HotStuffBlock): boolean {
    return value.bytes.length === 0 || seq <= this.low + WINDOWS_WITH_COMMANDS * this.size;
  }
}
