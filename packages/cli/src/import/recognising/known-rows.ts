import { Failure } from "../../output/failure.ts";
import type { CheckedFile } from "../reading/check-file.ts";
import { type Identity, RowIndex } from "./row-digests.ts";
import { comparedOf, digestIn, type StepNote } from "./step-note.ts";

/** Each identity costs one reading of the file. */
const IDENTITIES_MAX = 16;

/** What an earlier import has done with a row. A new row has 0. */
export const Mark = { Imported: 1, ImportedWithOtherValues: 2, Uncertain: 3 } as const;

/** The rows of a file that other imports have sent. */
export interface KnownRows {
  /** A {@link Mark} for each position in the file. */
  readonly marks: Uint8Array;
  /** The rows' numbers in the sheet; empty if no row is marked. */
  readonly numbers: Uint32Array;
  /** One note of each import that has sent rows of the file, also refused ones. */
  readonly sources: readonly StepNote[];
  /** The files that were imported without this import's identity. */
  readonly withOtherIdentity: ReadonlySet<string>;
}

interface Run {
  /** Only those that announce rows of the file, by their first position. */
  readonly notes: Map<number, StepNote>;
  readonly refused: Set<number>;
  settled: number;
  endedAt: number;
}

/** Compares a file with notes. One execution accounts for one row, so a further equal row is new. */
export class RowMatcher {
  readonly #file: CheckedFile;
  readonly #identity: Identity;
  readonly #indexes = new Map<string, RowIndex>();
  readonly #runs = new Map<string, Run>();
  readonly #withOtherIdentity = new Set<string>();

  constructor(file: CheckedFile, identity: Identity) {
    this.#file = file;
    this.#identity = identity;
  }

  async add(note: StepNote): Promise<void> {
    const run: Run = this.#runs.get(note.run) ?? {
      notes: new Map(),
      refused: new Set(),
      settled: 0,
      endedAt: -1,
    };
    this.#runs.set(note.run, run);
    run.settled = Math.max(run.settled, note.settled);
    if (note.isLast) run.endedAt = Math.max(run.endedAt, note.settled);
    for (const position of note.refused) run.refused.add(position);
    const { identity, digests } = comparedOf(note, this.#identity);
    if (identity.length < this.#identity.length) this.#withOtherIdentity.add(note.file);
    if (note.values.length <= (run.notes.get(note.from)?.values.length ?? 0)) return;
    const index = await this.#indexBy(identity);
    if (digests.some((digest) => index.find(digest) >= 0)) run.notes.set(note.from, note);
  }

  /** To be called once, after all notes. */
  async finish(): Promise<KnownRows> {
    const marks = new Uint8Array(this.#file.count);
    const runs = [...this.#runs.values()].filter(({ notes }) => notes.size > 0);
    for (const run of runs) await this.#mark(marks, run, 0, run.settled);
    for (const run of runs)
      if (run.endedAt < run.settled) await this.#mark(marks, run, run.settled, Number.POSITIVE_INFINITY);
    return {
      marks,
      numbers: runs.length > 0 ? (await this.#indexBy([])).numbers : new Uint32Array(),
      sources: runs.flatMap(({ notes }) => [...notes.values()].slice(0, 1)),
      withOtherIdentity: this.#withOtherIdentity,
    };
  }

  async #mark(marks: Uint8Array, run: Run, start: number, end: number): Promise<void> {
    const byValues = await this.#indexBy([]);
    const markRow = (index: RowIndex, digest: string, values: string): void => {
      const equal = byValues.find(values, marks);
      const [at, mark] =
        equal >= 0 ? [equal, Mark.Imported] : [index.find(digest, marks), Mark.ImportedWithOtherValues];
      if (at >= 0) marks[at] = start < run.settled ? mark : Mark.Uncertain;
    };
    // The notes of a continued import overlap.
    let next = start;
    for (const [from, note] of [...run.notes].sort(([one], [other]) => one - other)) {
      const { identity, digests } = comparedOf(note, this.#identity);
      const index = await this.#indexBy(identity);
      for (next = Math.max(next, from); next < Math.min(end, from + digests.length); next += 1) {
        if (!run.refused.has(next))
          markRow(index, digests[next - from] as string, digestIn(note.values, next - from));
      }
    }
  }

  async #indexBy(identity: Identity): Promise<RowIndex> {
    const index = this.#indexes.get(JSON.stringify(identity)) ?? (await RowIndex.of(this.#file, identity));
    if (this.#indexes.set(JSON.stringify(identity), index).size <= IDENTITIES_MAX) return index;
    throw new Failure(
      `earlier imports have over ${IDENTITIES_MAX} different identities: choose one with --identity`,
    );
  }
}
