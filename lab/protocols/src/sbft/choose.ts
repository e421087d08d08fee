import {
  type Decision,
  type DecisionInputs,
  decideSlots,
} from "@destiny/core/agreement/shared/untrusted/decision";
import type { Digest, SequenceNumber, View } from "@destiny/core/kernel/ids";
import type { SbftViewChange, SlotReport } from "./messages.ts";

/** A candidate digest and the view of its evidence. The candidate with the higher view wins. */
interface Candidate {
  readonly view: View;
  readonly digest: Digest;
}

/**
 * SBFT's decision procedure for a new view (sbft.md 7), a pure function. Returns null unless there are
 * exactly `faults.available` view changes: among more, two digests could both appear to have been decided on
 * the fast path (sbft.md 10.4).
 */
export function decide(changes: readonly SbftViewChange[], inputs: DecisionInputs): Decision | null {
  const { faults, noop } = inputs;
  if (changes.length !== faults.available) return null;
  const reports = new Map<SequenceNumber, SlotReport[]>();
  for (const report of changes.flatMap(({ slots }) => slots)) {
    const known = reports.get(report.seq) ?? [];
    reports.set(report.seq, known);
    known.push(report);
  }
  return decideSlots(changes, inputs, lastReportedSlotOf, (seq) => [
    choose(reports.get(seq) ?? [], faults.fastWitnesses) ?? noop,
  ]);
}

function lastReportedSlotOf({ slots }: SbftViewChange): SequenceNumber {
  return slots.at(-1)?.seq ?? 0;
}

/**
 * The digest that may have been decided at a slot: that of the highest prepare certificate, or one for which
 * `witnesses` replicas voted in later views. Null if none can have been decided (`choose` of sbft.md 7).
 */
export function choose(reports: readonly SlotReport[], witnesses: number): Digest | null {
  const slow = highestPrepared(reports);
  const fast = fastPathCandidate(reports, witnesses);
  if (fast === null) return slow?.digest ?? null;
  // If the prepare certificate and the votes are of the same view, the certificate wins (sbft.md 10.1).
  return slow !== null && slow.view >= fast.view ? slow.digest : fast.digest;
}

function highestPrepared(reports: readonly SlotReport[]): Candidate | null {
  let highest: Candidate | null = null;
  for (const { slow } of reports) {
    if (slow !== null && slow.view > (highest?.view ?? -1)) highest = slow;
  }
  return highest;
}

/** The digest with at least `witnesses` votes, and the lowest view among its `witnesses` newest votes. */
function fastPathCandidate(reports: readonly SlotReport[], witnesses: number): Candidate | null {
  const views = new Map<Digest, View[]>();
  for (const { fast } of reports) {
    if (fast === null) continue;
    const of = views.get(fast.digest) ?? [];
    views.set(fast.digest, of);
    of.push(fast.view);
  }
  for (const [digest, of] of views) {
    const view = of.sort((a, b) => b - a)[witnesses - 1];
    if (view !== undefined) return { view, digest };
  }
  return null;
}
