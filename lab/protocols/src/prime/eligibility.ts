import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { PrimeSummary } from "./messages.ts";

/** Maximum number of pivots that quickselect tries for one coordinator. */
const PIVOTS_MAX = 8;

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
      eligible[coordinator] = selectLargest(column, quorum);
    }
  }
  for (const { signer, start } of rows) {
    eligible[signer] = Math.max(eligible[signer] ?? 0, start - 1);
  }
  return eligible;
}

/**
 * The rank-th largest of some whole numbers, by quickselect; reorders `values`. Correct replicas report few
 * different numbers for one coordinator, so few pivots suffice. Faulty replicas can choose numbers that make
 * every pivot bad, so the values are sorted after {@link PIVOTS_MAX} pivots.
 */
function selectLargest(values: Float64Array, rank: number): number {
  let first = 0;
  let end = values.length;
  for (let pivots = 0; pivots < PIVOTS_MAX; pivots += 1) {
    const pivot = values[rank - 1] as number;
    const larger = partition(values, first, end, pivot);
    if (rank <= larger) end = larger;
    else {
      first = partition(values, larger, end, pivot - 1);
      if (rank <= first) return pivot;
    }
  }
  return values.sort()[values.length - rank] as number;
}

/**
 * Moves the values above `bound` to the front of a range. Returns the index after the last of these values.
 */
function partition(values: Float64Array, first: number, end: number, bound: number): number {
  let next = first;
  for (let index = first; index < end; index += 1) {
    const value = values[index] as number;
    if (value <= bound) continue;
    values[index] = values[next] as number;
    values[next] = value;
    next += 1;
  }
  return next;
}

/**
 * Tracks whether a changing set of summaries makes any batch beyond fixed numbers eligible. A change of one
 * summary takes n steps, whereas `eligibleBy` reads n columns.
 */
export class Lead {
  readonly #numbers: Float64Array;
  readonly #quorum: number;
  /** By coordinator: the number of summaries that report a batch beyond `#numbers`. */
  readonly #above: Int32Array;
  /** Number of coordinators for which a quorum of summaries reports such a batch. */
  #ahead = 0;
  /** Number of summaries whose signers have abandoned own batches beyond `#numbers`. */
  #restarted = 0;

  constructor(
    rows: Iterable<PrimeSummary>,
    numbers: Numbers,
    { n, quorum }: Pick<FaultModel, "n" | "quorum">,
  ) {
    this.#numbers = Float64Array.from({ length: n }, (_, coordinator) => numberOf(numbers, coordinator));
    this.#quorum = quorum;
    this.#above = new Int32Array(n);
    for (const row of rows) this.replace(undefined, row);
  }

  get isAhead(): boolean {
    return this.#restarted > 0 || this.#ahead > 0;
  }

  /** Counts a summary in place of its signer's previous one, if there was one. */
  replace(previous: PrimeSummary | undefined, row: PrimeSummary): void {
    if (previous !== undefined && this.#hasRestarted(previous)) this.#restarted -= 1;
    if (this.#hasRestarted(row)) this.#restarted += 1;
    const numbers = this.#numbers;
    for (let coordinator = 0; coordinator < numbers.length; coordinator += 1) {
      const number = numbers[coordinator] as number;
      const wasAbove = previous !== undefined && (previous.reached[coordinator] ?? 0) > number;
      const isAbove = (row.reached[coordinator] ?? 0) > number;
      if (isAbove !== wasAbove) this.#count(coordinator, isAbove ? 1 : -1);
    }
  }

  #hasRestarted({ signer, start }: PrimeSummary): boolean {
    return start - 1 > (this.#numbers[signer] ?? 0);
  }

  #count(coordinator: ReplicaId, step: 1 | -1): void {
    const before = this.#above[coordinator] as number;
    this.#above[coordinator] = before + step;
    if (Math.max(before, before + step) === this.#quorum) this.#ahead += step;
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
