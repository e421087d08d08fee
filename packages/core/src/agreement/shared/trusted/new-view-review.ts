import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { NewView } from "./messages.ts";
import type { Base } from "./validity.ts";
import type { Views } from "./views.ts";

/**
 * Validates the received NewViews, lowest view first, because later NewViews depend on earlier ones. Requests
 * the NewViews that are missing for that, and reports the primaries of invalid ones. Returns the newest valid
 * NewView that needs acks before it may become a base, because it depends on too many unestablished NewViews;
 * or null.
 */
export function judgeNewViews({ newViews, fetcher, context, position }: Views): NewView | null {
  let unestablished: NewView | null = null;
  for (const view of newViews.candidates) {
    const source = newViews.sourceOf(view);
    const judgement = newViews.judge(view);
    if ("missing" in judgement) {
      const { missing } = judgement;
      if (source !== null && !newViews.has(missing)) fetcher.requestViewNow(missing, source);
    } else if (!judgement.valid) {
      context.port.report(position.primary(view), Misbehaviour.BadEvidence);
    } else unestablished = judgement.unestablished ?? unestablished;
  }
  return unestablished;
}

/** The newest valid NewView above the base whose values are all here, or null. Requests missing values. */
export function findNextBase(views: Views): Base | null {
  for (const view of views.newViews.above(views.position.baseView)) {
    const base = views.newViews.base(view);
    if (base !== null && gatherValues(views, base)) return base;
  }
  return null;
}

/**
 * Requests the missing values that the NewView re-proposes, and returns whether all are present. Until then
 * the base must not change and nothing is signed in the new view: a single share there would break this
 * replica's chain of counter steps (linear-hybster.md 6).
 */
export function gatherValues(views: Views, base: Base): boolean {
  const { position, ordering, fetcher } = views;
  const { view, maximum } = base.standing;
  const { slots, held, low } = ordering;
  if (maximum > slots.high) {
    views.outrun(base.newView?.anchor ?? null);
    return false;
  }
  const covered = Math.max(base.low, position.stable, low);
  const missing = (base.newView?.prepares ?? []).filter(
    (header) => header.seq > covered && held.valueOf(header) === null,
  );
  for (const header of missing) fetcher.body(header, position.primary(view));
  return missing.length === 0;
}
