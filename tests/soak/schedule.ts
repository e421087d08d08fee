import type { Random } from "@destiny/core/kernel/random";

/** Something that the soak runs as one command. */
export interface Piece {
  readonly kind: string;
  readonly name: string;
  /** Whether no other piece of the kind may run beside this one. */
  readonly isAloneInKind?: boolean;
  /** Draws the seeds and settings of one run. */
  command(random: Random): string[];
}

interface Kind {
  readonly pieces: readonly Piece[];
  /** The pieces that have not been drawn in the present round. */
  left: Piece[];
  seconds: number;
  running: Piece[];
}

/** Draws pieces at random. Each kind gets the same time, and repeats no piece before it has run all others. */
export class Schedule {
  readonly #kinds = new Map<string, Kind>();
  readonly #random: Random;

  constructor(pieces: readonly Piece[], random: Random) {
    this.#random = random;
    for (const [name, ofKind] of Map.groupBy(pieces, ({ kind }) => kind))
      this.#kinds.set(name, { pieces: ofKind, left: [], seconds: 0, running: [] });
  }

  /** The next piece, or undefined if none may begin before a running piece ends. */
  begin(): Piece | undefined {
    const [kind] = [...this.#kinds.values()]
      .filter(({ running }) => !running.some(({ isAloneInKind }) => isAloneInKind))
      .sort((a, b) => a.running.length - b.running.length || a.seconds - b.seconds);
    if (kind === undefined) return undefined;

    if (kind.left.length === 0) kind.left = [...kind.pieces];
    const drawn = kind.left.splice(this.#random.below(kind.left.length), 1);
    kind.running.push(...drawn);
    return drawn[0];
  }

  /** Records that a piece has ended after so many seconds. */
  end(piece: Piece, seconds: number): void {
    const kind = this.#kinds.get(piece.kind);
    if (kind === undefined) throw new Error(`no piece is of the kind ${piece.kind}`);
    kind.running.splice(kind.running.indexOf(piece), 1);
    kind.seconds += seconds;
  }
}
