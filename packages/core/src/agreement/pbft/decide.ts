import type { Digest, SequenceNumber, View } from "../../kernel/ids.ts";
import { type Decision, type DecisionInputs, decideSlots } from "../shared/untrusted/decision.ts";
import type { Authentication } from "./checks.ts";
import type { PbftViewChange } from "./messages.ts";

/** The inputs of the new-view decision procedure other than the view changes. */
export interface Rules extends DecisionInputs {
  readonly authentication: Authentication;
}

/**
 * PBFT's decision procedure for a new view (pbft.md 7; with signatures, pbft.md 8): computes which digests
 * the new primary may propose again in each slot. `changes` must be valid and from different senders. Returns
 * null if more view changes are needed.
 *
 * Deviation: the paper accepts a checkpoint only if `f + 1` view changes list it. Here each view change
 * carries the certificate of its stable checkpoint, so the highest checkpoint is chosen. No sender's low
 * watermark is then higher, and the paper's clauses `m.h < n` in conditions A1 and B always hold. Dropping
 * the slots up to that checkpoint is safe: a correct replica executed them before it signed the checkpoint,
 * so they were decided.
 *
 * Deviation: the procedure returns all digests that the conditions admit for a slot, and the primary may
 * choose any. Two digests can be admitted if a faulty replica reports one with a higher view. The slot is
 * then undecided, so either is safe, and a primary that had to take the first could wait forever for a value
 * that no replica has.
 */
export function decide(changes: readonly PbftViewChange[], rules: Rules): Decision | null {
  if (changes.length < rules.faults.quorum) return null;
  const reports = changes.map(reportOf);
  return decideSlots(changes, rules, lastPreparedSlotOf, (seq) => admit(reports, seq, rules));
}

function lastPreparedSlotOf({ prepared }: PbftViewChange): SequenceNumber {
  return prepared.at(-1)?.seq ?? 0;
}

/** One view change's sets `P` (prepared digests) and `Q` (pre-prepared digests), indexed by slot. */
interface Report {
  readonly prepared: ReadonlyMap<SequenceNumber, { readonly digest: Digest; readonly view: View }>;
  readonly preprepared: ReadonlyMap<SequenceNumber, ReadonlyMap<Digest, View>>;
}

function reportOf(change: PbftViewChange): Report {
  const preprepared = new Map<SequenceNumber, Map<Digest, View>>();
  for (const { seq, digest, view } of change.preprepared) {
    const views = preprepared.get(seq) ?? new Map<Digest, View>();
    preprepared.set(seq, views.set(digest, view));
  }
  return { prepared: new Map(change.prepared.map((each) => [each.seq, each])), preprepared };
}

/**
 * The safe digests for a slot. Condition A admits a prepared digest that `f + 1` replicas pre-prepared and a
 * quorum does not contradict. Condition B admits the no-op if a quorum has prepared nothing.
 */
function admit(reports: readonly Report[], seq: SequenceNumber, rules: Rules): readonly Digest[] {
  const { authentication, faults, noop } = rules;
  // With signed prepared certificates, the one of the highest view wins.
  if (authentication === "signature") return [claims(reports, seq)[0]?.digest ?? noop];
  const found: Digest[] = [];
  for (const { digest, view } of claims(reports, seq)) {
    const compatible = reports.filter(({ prepared }) => {
      const other = prepared.get(seq);
      return other === undefined || other.view < view || (other.view === view && other.digest === digest);
    });
    const witnesses = reports.filter(({ preprepared }) => (preprepared.get(seq)?.get(digest) ?? -1) >= view);
    const holds = compatible.length >= faults.quorum && witnesses.length >= faults.oneCorrect;
    if (holds && !found.includes(digest)) found.push(digest);
  }
  const without = reports.filter(({ prepared }) => !prepared.has(seq));
  if (without.length >= faults.quorum && !found.includes(noop)) found.push(noop);
  return found;
}

/**
 * The digests that the view changes report as prepared at this slot, highest view first. Equal reports count
 * once, because testing a claim takes a pass over all view changes.
 */
function claims(
  reports: readonly Report[],
  seq: SequenceNumber,
): readonly { readonly digest: Digest; readonly view: View }[] {
  return reports
    .flatMap(({ prepared }) => prepared.get(seq) ?? [])
    .sort((a, b) => b.view - a.view || (a.digest < b.digest ? -1 : 1))
    .filter(({ view, digest }, at, all) => view !== all[at - 1]?.view || digest !== all[at - 1]?.digest);
}
