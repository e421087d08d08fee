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
      for (const [i, { reached }] of rows.entries()) column[i] = reached[coordinator] ?? 0;
      column.sort();
      eligible[coordinator] = column[rows.length - quorum] ?? 0;
    }
  }
  for (const { signer, start } of rows) {
    eligible[signer] = Math.max(eligible[signer] ?? 0, start - 1);
  }
  return eligible;
}

/** Whether the summaries make any batch beyond `numbers` eligible. Much cheaper than `eligibleBy`. */
export function areAhead(
  rows: readonly PrimeSummary[],
  numbers: Numbers,
  { n, quorum }: Pick<FaultModel, "n" | "quorum">,
): boolean {
  if (rows.some(({ signer, start }) => start - 1 > (numbers[signer] ?? 0))) return true;
  if (rows.length < quorum) return false;
  for (let coordinator = 0; coordinator < n; coordinator += 1) {
    if (isAbove(rows, coordinator, numbers[coordinator] ?? 0, quorum)) return true;
  }
  return false;
}

/** Whether a quorum of the rows reports a batch number above `number` for this coordinator. */
function isAbove(
  rows: readonly PrimeSummary[],
  coordinator: ReplicaId,
  number: SequenceNumber,
  quorum: number,
): boolean {
  let spare = rows.length - quorum;
  for (let row = 0; row < rows.length && spare >= 0; row += 1) {
    if (((rows[row] as PrimeSummary).reached[coordinator] ?? 0) <= number) spare -= 1;
  }
  return spare >= 0;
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
