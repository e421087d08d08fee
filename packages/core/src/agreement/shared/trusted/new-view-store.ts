import type { ReplicaId, View } from "../../../kernel/ids.ts";
import type { Certificate } from "../../../wire/peers/messages.ts";
import type { KeptNewView, NewView, NewViewAck, ViewChange } from "./messages.ts";
import { type Base, baseOf, FIRST_BASE, follows, isValidViewChange, type ValidityRules } from "./validity.ts";

/** Maximum number of NewViews awaiting validation. The lowest view is evicted first. */
const CANDIDATES_MAX = 32;
/**
 * Maximum number of valid NewViews kept above the base, the last view whose NewView this replica accepted.
 * The highest are kept, with their dependencies.
 */
const AHEAD_MAX = 32;
/**
 * Maximum number of unestablished NewViews that a base may depend on. A NewView that depends on more becomes
 * a base only once it is established itself. This bounds storage, and since all correct replicas obey the
 * limit, none rejects another's base.
 */
const DEPENDENCIES_MAX = 16;
/** Maximum number of NewViews of one instance in memory, not counting established dependencies. */
export const NEW_VIEWS_MAX: number = CANDIDATES_MAX + AHEAD_MAX + DEPENDENCIES_MAX + 1;
/** Maximum number of acks kept per sender, besides those of stored NewViews. */
const ACKS_MAX = 4;

/** A NewView that this replica has found valid. */
interface ValidNewView {
  readonly base: Base;
  readonly newView: NewView;
  /** A commit certificate of the NewView's view, which proves the NewView valid; null if none has arrived. */
  commit: Certificate | null;
}

/**
 * The result of validating a message: a verdict, or the view whose NewView is needed first. `unestablished`
 * is a valid NewView that exceeds `DEPENDENCIES_MAX`, and which stays a candidate until it is established.
 */
export type Judgement =
  { readonly valid: boolean; readonly unestablished?: NewView } | { readonly missing: View };

/**
 * Keeps the valid NewViews, the candidates awaiting validation, and their acks (hybster.md 6.2). Each
 * ViewChange names its base, the last NewView that its sender accepted, and validating a NewView needs the
 * bases of its ViewChanges. A NewView is established, and needs those bases no longer, once f + 1 replicas
 * have acknowledged it or a slot was decided in its view.
 */
export class NewViewStore {
  readonly #validityRules: ValidityRules;
  /** The number f + 1: so many replicas include at least one correct replica. */
  readonly #oneCorrect: number;
  readonly #validNewViews = new Map<View, ValidNewView>();
  /** The received NewViews that are not validated yet, by view, each with the peer that sent it. */
  readonly #candidates = new Map<View, { readonly newView: NewView; readonly from: ReplicaId }>();
  readonly #acks = new Map<ReplicaId, NewViewAck[]>();
  /** Cache of ViewChanges found valid. The verdict is final, because their bases do not change. */
  readonly #validViewChanges = new WeakSet<ViewChange>();
  /** The commit certificate with the highest view seen so far. */
  #highestCommit: Certificate | null = null;

  constructor(validityRules: ValidityRules, oneCorrect: number) {
    this.#validityRules = validityRules;
    this.#oneCorrect = oneCorrect;
  }

  /**
   * The view's valid NewView with the facts derived from it; null if no valid NewView of the view is known.
   */
  base(view: View): Base | null {
    return view === 0 ? FIRST_BASE : (this.#validNewViews.get(view)?.base ?? null);
  }

  /** Whether the view's NewView has been received, validated or not. */
  has(view: View): boolean {
    return view === 0 || this.#validNewViews.has(view) || this.#candidates.has(view);
  }

  /** Views above this one whose NewViews are valid here, highest first. */
  above(view: View): readonly View[] {
    return [...this.#validNewViews.keys()].filter((each) => each > view).sort((a, b) => b - a);
  }

  /** Views whose NewViews wait to be judged, lowest first. */
  get candidates(): readonly View[] {
    return [...this.#candidates.keys()].sort((a, b) => a - b);
  }

  /** The replica that sent the candidate NewView of a view. */
  sourceOf(view: View): ReplicaId | null {
    return this.#candidates.get(view)?.from ?? null;
  }

  /** The valid NewView of a view with its acks and commit certificate, or null if it is not known. */
  kept(view: View): KeptNewView | null {
    const known = this.#validNewViews.get(view);
    if (known === undefined) return null;
    return { newView: known.newView, acks: this.#acksFor(known.newView), commit: known.commit };
  }

  /** Adds an authenticated NewView as a candidate for validation. */
  offer(newView: NewView, from: ReplicaId): void {
    if (this.has(newView.view)) return;
    this.#candidates.set(newView.view, { newView, from });
    const [lowest] = this.candidates;
    if (this.#candidates.size > CANDIDATES_MAX && lowest !== undefined) this.#candidates.delete(lowest);
  }

  /** Later acks never displace the ack of a stored NewView, which may have no other proof left. */
  onAck(ack: NewViewAck): void {
    const before = this.#acks.get(ack.sender) ?? [];
    if (before.some((each) => each.view === ack.view && this.#isOfStored(each))) return;
    const acks = [...before.filter(({ view }) => view !== ack.view), ack].sort((a, b) => b.view - a.view);
    const kept = acks.filter((each, index) => index < ACKS_MAX || this.#isOfStored(each));
    this.#acks.set(ack.sender, kept);
  }

  #isOfStored({ view, digest }: NewViewAck): boolean {
    return (this.#validNewViews.get(view) ?? this.#candidates.get(view))?.newView.digest === digest;
  }

  onCommit(commit: Certificate): void {
    if (commit.view === 0) return;
    if (commit.view > (this.#highestCommit?.view ?? 0)) this.#highestCommit = commit;
    const known = this.#validNewViews.get(commit.view);
    if (known !== undefined && known.commit === null) known.commit = commit;
  }

  /**
   * Validates a candidate by recomputing it from its ViewChanges, unless it is established. A valid candidate
   * becomes known unless it exceeds `DEPENDENCIES_MAX`. An invalid one is dropped.
   */
  judge(view: View): Judgement {
    const newView = this.#candidates.get(view)?.newView;
    if (newView === undefined) return { valid: this.#validNewViews.has(view) };
    if (this.#isEstablished(newView)) return this.#accept(newView);
    const bases = new Map<View, Base>();
    for (const viewChange of newView.viewChanges) {
      const base = this.base(viewChange.base);
      if (base === null) return { missing: viewChange.base };
      bases.set(viewChange.base, base);
      const judgement = this.judgeViewChange(viewChange);
      if (!("valid" in judgement && judgement.valid)) return this.#refuse(view);
    }
    if (this.hasFewDependencies(newView.viewChanges)) {
      return follows(this.#validityRules, newView, bases) ? this.#accept(newView) : this.#refuse(view);
    }
    return follows(this.#validityRules, newView, bases)
      ? { valid: true, unestablished: newView }
      : this.#refuse(view);
  }

  judgeViewChange(viewChange: ViewChange): Judgement {
    const base = this.base(viewChange.base);
    if (base === null) return { missing: viewChange.base };
    if (this.#validViewChanges.has(viewChange)) return { valid: true };
    const valid = isValidViewChange(this.#validityRules, viewChange, base);
    if (valid) this.#validViewChanges.add(viewChange);
    return { valid };
  }

  #accept(newView: NewView): Judgement {
    this.restore({
      newView,
      acks: [],
      commit: this.#highestCommit?.view === newView.view ? this.#highestCommit : null,
    });
    return { valid: true };
  }

  #refuse(view: View): Judgement {
    this.#candidates.delete(view);
    return { valid: false };
  }

  /** Adds a NewView that is known to be valid, such as this replica's own or one from its log. */
  restore({ newView, acks, commit }: KeptNewView): void {
    this.#candidates.delete(newView.view);
    const base = baseOf(this.#validityRules, newView);
    this.#validNewViews.set(newView.view, { base, newView, commit });
    for (const ack of acks) this.onAck(ack);
  }

  /** The bases of valid ViewChanges. */
  basesOf(viewChanges: readonly ViewChange[]): ReadonlyMap<View, Base> {
    const bases = new Map<View, Base>();
    for (const { base: view } of viewChanges) {
      const base = this.base(view);
      if (base !== null) bases.set(view, base);
    }
    return bases;
  }

  /**
   * The NewViews needed to recompute these bases, transitively back to established ones. A replica must keep
   * them to prove its base to another replica (hybster.md 6.2).
   */
  neededFor(bases: readonly View[]): readonly KeptNewView[] {
    const needed = new Set<View>();
    const open = [...bases];
    for (let view = open.pop(); view !== undefined; view = open.pop()) {
      const known = this.#validNewViews.get(view);
      if (known === undefined || needed.has(view)) continue;
      needed.add(view);
      if (this.isEstablished(view)) continue;
      for (const viewChange of known.newView.viewChanges) open.push(viewChange.base);
    }
    return [...needed].map((view) => this.kept(view)).filter((each) => each !== null);
  }

  /**
   * Whether a NewView built from these ViewChanges depends on at most `DEPENDENCIES_MAX` unestablished
   * NewViews.
   */
  hasFewDependencies(viewChanges: readonly ViewChange[]): boolean {
    const needed = this.neededFor(viewChanges.map(({ base }) => base));
    return needed.filter(({ newView }) => !this.#isEstablished(newView)).length <= DEPENDENCIES_MAX;
  }

  /**
   * Drops the lowest NewViews above the base if there are more than `AHEAD_MAX`. They can be fetched again.
   */
  trim(base: View): void {
    const ahead = this.above(base);
    if (ahead.length <= AHEAD_MAX) return;
    let kept = new Set<View>();
    for (const view of ahead) {
      const more = new Set([...kept, ...this.neededFor([view]).map(({ newView }) => newView.view)]);
      if (more.size <= AHEAD_MAX) kept = more;
    }
    for (const view of ahead) if (!kept.has(view)) this.#validNewViews.delete(view);
  }

  /** Drops the NewViews below `base` that are not needed to prove it. */
  forget(base: View): void {
    const needed = new Set(this.neededFor([base]).map(({ newView }) => newView.view));
    for (const view of this.#validNewViews.keys())
      if (view < base && !needed.has(view)) this.#validNewViews.delete(view);
    for (const view of this.#candidates.keys()) if (view < base) this.#candidates.delete(view);
  }

  /** Whether the view's NewView is valid and can be proven so without the NewViews that it depends on. */
  isEstablished(view: View): boolean {
    const known = this.#validNewViews.get(view);
    return known !== undefined && this.#isEstablished(known.newView);
  }

  /** f + 1 acks, or a decision in the view, prove that a correct replica has recomputed the NewView. */
  #isEstablished(newView: NewView): boolean {
    if (this.#highestCommit?.view === newView.view || this.#validNewViews.get(newView.view)?.commit != null)
      return true;
    return this.#acksFor(newView).length >= this.#oneCorrect;
  }

  #acksFor({ view, digest }: NewView): NewViewAck[] {
    const acks: NewViewAck[] = [];
    for (const each of this.#acks.values()) {
      const ack = each.find((one) => one.view === view && one.digest === digest);
      if (ack !== undefined) acks.push(ack);
    }
    return acks;
  }
}
