import type { FaultModel } from "../../kernel/fault-model.ts";
import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import type { PrimeSummary } from "./messages.ts";

/** One batch number per coordinator, indexed by replica id. */
export type Numbers = readonly SequenceNumber[];

/**
 * The last batch of each coordinator that these summaries make eligible for execution. This is the quorum-th
 * largest number reported, so f + 1 correct replicas hold every eligible batch (prime.md 5).
 */
export function eligibleBy(rows: readonly PrimeSummary[], faults: Pick<FaultModel, "n" | "quorum">): Numbers {
  const { n, quorum } = faults;
  const eligible: SequenceNumber[] = new Array<SequenceNumber>(n).fill(0);
  const column = new Float64Array(rows.length);
  if (rows.length >= quorum) {
    for (let coordinator = 0; coordinator < n; coordinator += 1) {
      for (let row = 0; row < rows.length; row += 1) column[row] = rows[row]?.reached[coordinator] ?? 0;
      column.sort();
      eligible[coordinator] = column[rows.length - quorum] ?? 0;
    }
  }
  for (const { signer, start } of rows) {
    eligible[signer] = Math.max(eligible[signer] ?? 0, start - 1);
  }
  return eligible;
}

/**
 * Tracks whether a changing set of summaries makes any batch beyond fixed numbers eligible. A change of one
 * summary takes n steps, whereas `eligibleBy` sorts n columns.
 */
export class Lead {
  readonly #numbers: Numbers;
  readonly #quorum: number;
  /** By coordinator: the number of summaries that report a batch beyond `#numbers`. */
  readonly #above: number[];
  /** Number of summaries whose signers have abandoned own batches beyond `#numbers`. */
  #restarted = 0;

  constructor(
    rows: Iterable<PrimeSummary>,
    numbers: Numbers,
    { n, quorum }: Pick<FaultModel, "n" | "quorum">,
  ) {
    this.#numbers = numbers;
    this.#quorum = quorum;
    this.#above = new Array<number>(n).fill(0);
    for (const row of rows) this.#count(row, 1);
  }

  get isAhead(): boolean {
    return this.#restarted > 0 || this.#above.some((count) => count >= this.#quorum);
  }

  /** Counts a summary in place of its signer's previous one, if there was one. */
  replace(previous: PrimeSummary | undefined, row: PrimeSummary): void {
    if (previous !== undefined) this.#count(previous, -1);
    this.#count(row, 1);
  }

  #count({ signer, start, reached }: PrimeSummary, step: 1 | -1): void {
    const numbers = this.#numbers;
    const above = this.#above;
    if (start - 1 > numberOf(numbers, signer)) this.#restarted += step;
    for (let coordinator = 0; coordinator < above.length; coordinator += 1) {
      if (numberOf(reached, coordinator) > numberOf(numbers, coordinator))
        above[coordinator] = (above[coordinator] as number) + step;
    }
  }
}

/** The element-wise maximum of two vectors. */
export function joined(a: Numbers, b: Numbers): Numbers {
  return a.map((number, coordinator) => Math.max(number, b[coordinator] ?? 0));
}

/** Whether every element of `b` is at most the corresponding element of `a`. */
export function covers(a: Numbers, b: Numbers): boolean {
  return b.every((number, coordinator) => number <= (a[coordinator] ?? 0));
}

export function zeros(n: number): Numbers {
  return new Array<SequenceNumber>(n).fill(0);
}

export function numberOf(numbers: Numbers, coordinator: ReplicaId): SequenceNumber {
  return numbers[coordinator] ?? 0;
}
