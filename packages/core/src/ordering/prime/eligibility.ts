import type { FaultModel } from "../../kernel/fault-model.ts";
import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import type { PrimeSummary } from "./messages.ts";

/** By coordinator: the number of a batch. */
export type Numbers = readonly SequenceNumber[];

/**
 * Up to which batch of each coordinator these summaries make batches eligible: the quorum-th largest number, so that f + 1 correct
 * replicas hold them (prime.md 5).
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

/** Whether they make anything eligible beyond these numbers. Much cheaper than to say what. */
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

/** Whether a quorum of the rows has more of a coordinator than this number. */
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

/** The larger number of each coordinator. */
export function joined(a: Numbers, b: Numbers): Numbers {
  return a.map((number, coordinator) => Math.max(number, b[coordinator] ?? 0));
}

/** Whether no number of `b` is above that of `a`. */
export function covers(a: Numbers, b: Numbers): boolean {
  return b.every((number, coordinator) => number <= (a[coordinator] ?? 0));
}

export function zeros(n: number): Numbers {
  return new Array<SequenceNumber>(n).fill(0);
}

export function numberOf(numbers: Numbers, coordinator: ReplicaId): SequenceNumber {
  return numbers[coordinator] ?? 0;
}
