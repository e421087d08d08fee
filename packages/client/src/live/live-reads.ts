import type { OrderPosition } from "@destiny/core/replica/base/order-position";
import { BEYOND_LIMITS, JOINED_MAX } from "@destiny/core/wire/clients/joined-digest";
import { encodeOutcome, type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { Timing } from "@destiny/system/time/running-time";
import { longestWaitMillis } from "../links/line.ts";
import { Piece } from "./piece.ts";

/** Further reads wait here, so that they do not fill the queue of the connection's calls. */
const READS_MAX = 512;
const READ_MILLIS = 10_000;

/** Makes a verified, linearizable read of one state. */
export type LiveRead = (
  operations: readonly Uint8Array[],
  limits: { readonly deadlineMillis: number; readonly signal: AbortSignal },
) => Promise<OrderPosition & { readonly outcomes: readonly Outcome[] }>;

/** The outcomes of a read, as a replica's feed would have them. */
export interface ReadPieces extends OrderPosition {
  readonly pieces: readonly Piece[];
}

/** The reads on which live queries fall back when hints do not agree. */
export class LiveReads {
  readonly #read: LiveRead;
  readonly #line: Timing;
  readonly #waiting: (() => void)[] = [];
  #count = 0;

  constructor(read: LiveRead, line: Timing) {
    this.#read = read;
    this.#line = line;
  }

  /** Gives undefined if the read is no longer wanted at its turn, or if the cluster is overloaded. */
  async read(operations: readonly Uint8Array[], isWanted: () => boolean): Promise<ReadPieces | undefined> {
    this.#count += 1;
    if (this.#count > READS_MAX) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const late = new AbortController();
    const timer = new this.#line.Countdown(READ_MILLIS, () => late.abort());
    try {
      if (!isWanted()) return undefined;
      const limits = { deadlineMillis: longestWaitMillis(READ_MILLIS), signal: late.signal };
      const { outcomes, seq, entry } = await this.#read(operations, limits);
      if (outcomes.some((outcome) => !outcome.ok && outcome.code === OutcomeCode.Overloaded))
        return undefined;
      return { pieces: piecesOf(outcomes), seq, entry };
    } finally {
      timer.stop();
      this.#count -= 1;
      this.#waiting.shift()?.();
    }
  }
}

function piecesOf(outcomes: readonly Outcome[]): Piece[] {
  let size = 0;
  return outcomes.map((outcome) => {
    const bytes = size < JOINED_MAX.bytes ? encodeOutcome(outcome) : BEYOND_LIMITS;
    size += bytes.length;
    return new Piece(bytes);
  });
}
