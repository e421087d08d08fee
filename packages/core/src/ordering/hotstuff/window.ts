import { proposalWindowOf } from "../../kernel/containers/slot-ring.ts";
import type { SequenceNumber } from "../../kernel/ids.ts";
import type { HotStuffBlock } from "./messages.ts";

/** Blocks with commands get no vote if they are more than this many windows above the stable checkpoint. */
const WINDOWS_WITH_COMMANDS = 2;
/** No block gets a vote while this many windows are executed above the stable checkpoint. */
const WINDOWS_EXECUTED = 3;
/** A gap of more than this many windows is left to a state transfer, if there is a state to fetch. */
export const WINDOWS_MAX = 4;

/** Limits how far the chain grows above the last stable checkpoint (hotstuff.md 6). */
export class Window {
  /** Height of the last stable checkpoint. */
  low: SequenceNumber = 0;
  readonly #size: number;

  constructor(size: number) {
    this.#size = size;
  }

  /** Whether a leader may propose commands on top of the block at this height. */
  allowsCommandsAfter(height: SequenceNumber): boolean {
    return height < this.low + proposalWindowOf(this.#size);
  }

  allowsVote({ seq, value }: HotStuffBlock, executed: SequenceNumber): boolean {
    const hasRoom = value.bytes.length === 0 || seq <= this.low + WINDOWS_WITH_COMMANDS * this.#size;
    return hasRoom && !this.isFull(executed);
  }

  /** Whether the chain must wait until a checkpoint becomes stable, which needs no further block. */
  isFull(executed: SequenceNumber): boolean {
    return executed >= this.low + WINDOWS_EXECUTED * this.#size;
  }
}
