import type { Digest, ReplicaId, SequenceNumber, View } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { type Anchor, newestAnchor } from "../../../wire/peers/anchor.ts";
import type { Proposal } from "../../../wire/peers/messages.ts";
import { type CounterValue, compareCounterValues } from "../../../wire/statement.ts";
import { FIRST_STANDING, faded, type InstanceAddress, type Standing } from "../../agreement.ts";
import { type CounterStep, FIRST_VIEW_DIGEST, type NewView, type ViewChange } from "./messages.ts";

/** The fixed parameters with which one instance validates ViewChanges and NewViews. */
export interface ValidityRules extends Pick<InstanceAddress, "lowOf" | "probation"> {
  readonly window: number;
  /**
   * The lowest base allowed in a ViewChange from `sender` to view `to`: the first view of the configuration
   * that admitted the sender's identity.
   */
  readonly oldestBase: (sender: ReplicaId, to: View) => View;
  /** Digest of the no-op, which fills the slots that no ViewChange lists. */
  readonly noop: Digest;
}

/**
 * A valid NewView and the facts derived from it. A replica's base is the last NewView that it accepted, and
 * each ViewChange names its sender's base. `newView` is null for view 0.
 */
export interface Base {
  readonly newView: NewView | null;
  readonly standing: Standing;
  /** The last slot that the NewView's stable checkpoint (its anchor) covers. */
  readonly low: SequenceNumber;
}

/** The initial base: view 0, whose NewView is implicit and empty. */
export const FIRST_BASE: Base = { newView: null, standing: FIRST_STANDING, low: 0 };

/** The initial state of a view, computed from f + 1 ViewChanges. */
export interface ViewStart {
  readonly anchor: Anchor | null;
  readonly low: SequenceNumber;
  /** The digest that the view proposes for each slot above `low`, in slot order. */
  readonly digests: readonly Digest[];
  readonly standing: Standing;
}

/**
 * The last slot that an anchor covers, or 0 without one. The message checks have already verified the anchor.
 */
export function lowIn(validityRules: Pick<ValidityRules, "lowOf">, anchor: Anchor | null): SequenceNumber {
  return anchor === null
    ? 0
    : present(validityRules.lowOf(anchor), "a verified anchor must have a valid page");
}

/** Reads a base from a NewView without validating it. {@link follows} does the validation. */
export function baseOf(validityRules: ValidityRules, newView: NewView): Base {
  const low = lowIn(validityRules, newView.anchor);
  const { view, count } = newView;
  const maximum = Math.max(low, newView.prepares.at(-1)?.seq ?? 0);
  const standing = { view, maximum, count, extension: maximum + validityRules.probation(count) };
  return { newView, standing, low };
}

/**
 * Whether an authenticated ViewChange is valid (hybster.md 6.2). The verdict depends only on the message and
 * on `base`, the valid NewView that the message names, so all correct replicas agree. A faulty replica cannot
 * produce a valid ViewChange if it skipped values of its trusted counter or omits a Prepare that it signed.
 */
export function isValidViewChange(validityRules: ValidityRules, viewChange: ViewChange, base: Base): boolean {
  const { oLast, prepares } = viewChange;
  if (viewChange.base !== base.standing.view) return false;
  // The sender cannot show what its former identity signed before the readmission (hybster.md 10.1).
  if (viewChange.base < validityRules.oldestBase(viewChange.sender, viewChange.to)) return false;
  if (viewChange.baseDigest !== (base.newView?.digest ?? FIRST_VIEW_DIGEST)) return false;
  if (!isContiguous([...viewChange.chain, viewChange.link], viewChange)) return false;
  const low = lowIn(validityRules, viewChange.anchor);
  const last = Math.max(oLast, base.standing.maximum);
  // A checkpoint older than the base's would hide slots that the base's checkpoint covers (hybster.md 6.2).
  if (low < base.low || last > low + validityRules.window) return false;
  if (prepares.length !== Math.max(0, last - low)) return false;
  if (prepares.length > 0 && prepares[0]?.seq !== low + 1) return false;
  return prepares.every((prepare) => prepare.seq > base.standing.maximum || isFromBase(prepare, base));
}

function isFromBase(prepare: Proposal, { newView, low }: Base): boolean {
  const original = newView?.prepares[prepare.seq - low - 1];
  return original?.digest === prepare.digest && original.extension === prepare.extension;
}

/** Whether the counter steps lead from the base to the target view with no gap that could hide a message. */
function isContiguous(
  links: readonly CounterStep[],
  { base, oLast }: { readonly base: View; readonly oLast: SequenceNumber },
): boolean {
  const [first] = links;
  if (first === undefined || links.some(({ to }) => to <= base)) return false;
  const actedInBase = equal(first.old, { view: base, seq: oLast });
  const neverActed = oLast === 0 && compareCounterValues(first.old, { view: base, seq: 0 }) < 0;
  if (!(actedInBase || neverActed)) return false;
  return links.every((link, index) => {
    const before = links[index - 1];
    return before === undefined || equal(link.old, { view: before.to, seq: 0 });
  });
}

function equal(a: CounterValue, b: CounterValue): boolean {
  return compareCounterValues(a, b) === 0;
}

/** Computes the content of the NewView for `view` from valid ViewChanges and their bases (hybster.md 6.4). */
export function outcomeOf(
  validityRules: ValidityRules,
  view: View,
  viewChanges: readonly ViewChange[],
  bases: ReadonlyMap<View, Base>,
): ViewStart {
  const anchor = newestAnchor(viewChanges);
  const low = lowIn(validityRules, anchor);
  const newest = newestPrepares(viewChanges);
  const highest = Math.max(low, ...newest.keys());
  const digests: Digest[] = [];
  for (let seq = low + 1; seq <= highest; seq += 1)
    digests.push(newest.get(seq)?.digest ?? validityRules.noop);
  const highestBase = Math.max(...viewChanges.map(({ base }) => base));
  const { standing } = present(bases.get(highestBase), "a valid ViewChange must have a known base");
  const count = 1 + faded(standing, highest);
  const extension = highest + validityRules.probation(count);
  return { anchor, low, digests, standing: { view, maximum: highest, count, extension } };
}

/** For each slot, the Prepare of the highest view. */
function newestPrepares(viewChanges: readonly ViewChange[]): ReadonlyMap<SequenceNumber, Proposal> {
  const newest = new Map<SequenceNumber, Proposal>();
  for (const prepare of viewChanges.flatMap(({ prepares }) => prepares)) {
    if (prepare.view >= (newest.get(prepare.seq)?.view ?? 0)) newest.set(prepare.seq, prepare);
  }
  return newest;
}

/** Whether a NewView matches the result recomputed from its ViewChanges, which must all be valid. */
export function follows(
  validityRules: ValidityRules,
  newView: NewView,
  bases: ReadonlyMap<View, Base>,
): boolean {
  const outcome = outcomeOf(validityRules, newView.view, newView.viewChanges, bases);
  const { anchor, prepares, count } = newView;
  const sameAnchor = anchor?.seq === outcome.anchor?.seq && anchor?.proof.root === outcome.anchor?.proof.root;
  if (!sameAnchor || count !== outcome.standing.count) return false;
  if (prepares.length !== outcome.digests.length) return false;
  return prepares.every(
    ({ seq, digest, extension }, index) =>
      seq === outcome.low + 1 + index &&
      digest === outcome.digests[index] &&
      extension === outcome.standing.extension,
  );
}
