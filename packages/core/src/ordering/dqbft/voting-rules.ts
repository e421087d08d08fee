import { Verdict } from "../../agreement/agreement.ts";
import { type Evidence, Proposal } from "../../wire/peers/messages.ts";
import type { Value } from "../../wire/value.ts";
import { type OrderLimits, orderListOf, type Reference, withinLimits } from "./order-value.ts";

/** Tells whether this replica has its own copy of the evidence for a reference: a header or a certificate. */
export type HasEvidence = (reference: Reference) => boolean;

/**
 * Decides whether a backup votes for a new proposal of the ordering instance (dqbft.md 4.3). Acceptance never
 * requires a batch, a decision or an earlier reference to be present locally, so every correct backup accepts
 * a correct primary's proposal at once (dqbft.md H1, H3, H8). The driver has checked the signatures in the
 * evidence.
 *
 * The proposal's signature does not cover the evidence, so a relay may have damaged it. Evidence that this
 * replica holds itself therefore also counts (dqbft.md H29). The limit on references to undecided slots is
 * not checked, because the primary may know of decisions that this replica has not seen (dqbft.md H28).
 */
export function judgeOrder(
  value: Value,
  evidence: readonly Evidence[],
  limits: OrderLimits,
  hasEvidence: HasEvidence = () => false,
): Verdict {
  const list = orderListOf(value);
  if (!withinLimits(list, limits)) return Verdict.Fault;
  let used = 0;
  for (const entry of list.entries) {
    if (entry.type === "assign") {
      if (entry.request.valid !== true) return Verdict.Fault;
      continue;
    }
    if (!justifiesReference(evidence[used], entry) && !hasEvidence(entry)) return Verdict.Fault;
    used += 1;
  }
  return evidence.length <= used ? Verdict.Accept : Verdict.Fault;
}

/**
 * Whether an item of evidence justifies a reference: it is the commit certificate or the header of that slot.
 * A header does not suffice for a slot on probation (see {@link isPessimistic}). The header itself shows
 * whether the slot is on probation, so a primary that uses such a header is provably faulty (dqbft.md 4.2).
 */
function justifiesReference(evidence: Evidence | undefined, reference: Reference): boolean {
  if (evidence === undefined || evidence.instance !== reference.instance) return false;
  if (evidence.message.seq !== reference.seq) return false;
  return !(evidence.message instanceof Proposal) || !isPessimistic(evidence.message);
}

/**
 * Whether the header's slot is on probation: among the first slots after a view change, which may be ordered
 * only once they are committed. The header's `extension` is the last slot of the probation.
 */
export function isPessimistic(header: Proposal): boolean {
  return header.seq <= header.extension;
}

/**
 * Whether the primary of a dissemination instance may propose a new value with this many commands. The
 * instance's own replica leads the views that are multiples of n. In other views the primary is a substitute,
 * which may propose only no-ops (dqbft.md 4.1).
 */
export function mayDisseminate(view: number, n: number, commands: number): boolean {
  return view % n === 0 || commands === 0;
}
