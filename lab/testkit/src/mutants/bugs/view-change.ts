import { type PlantedBug, plant } from "../planted-bug.ts";

const DEPARTING = "packages/core/src/agreement/shared/trusted/view-change-builder.ts";
const VOTING = "packages/core/src/agreement/shared/trusted/voting.ts";
const VALIDITY = "packages/core/src/agreement/shared/trusted/validity.ts";
const CHECKS = "packages/core/src/agreement/shared/trusted/checks.ts";
const LINEAGE = "packages/core/src/agreement/shared/trusted/new-view-store.ts";
const FORGED_VIEW_CHANGES = "lab/testkit/src/agreement/forged-view-changes.test.ts";
const VIEW_CHANGE_MOMENTS = "lab/testkit/src/agreement/view-change-moments.slow.test.ts";

/** What view changes of Linear Hybster must not accept: the safety variants of hybster.md 14. */
export const VIEW_CHANGE_SAFETY_BUGS: readonly PlantedBug[] = plant("single-linear-hybster", 3, {
  "newest-link-only": {
    title: "of the steps of a counter looks at the newest alone",
    source: "hybster.md 14, newest link only",
    file: VALIDITY,
    find: "if (!isContiguous([...viewChange.chain, viewChange.link], viewChange)) return false;",
    replace: "if (viewChange.link.old.seq > 0 && !isContiguous([viewChange.link], viewChange)) return false;",
    test: [FORGED_VIEW_CHANGES, "the newest step of a counter alone is not enough"],
  },
  "first-and-newest-link": {
    title: "of the steps of a counter looks at the first and the newest alone",
    source: "hybster.md 14, first plus newest link",
    file: VALIDITY,
    find: "return before === undefined || equal(link.old, { view: before.to, seq: 0 });",
    replace: "return before === undefined || index < links.length - 1 || link.old.seq === 0;",
    test: [FORGED_VIEW_CHANGES, "a failed view between two others cannot be hidden"],
  },
  "chain-not-contiguous": {
    title: "does not look whether each step of a counter begins where the one before ended",
    source: "hybster.md 6.2.1",
    file: VALIDITY,
    find: "return before === undefined || equal(link.old, { view: before.to, seq: 0 });",
    replace: "return before === undefined || link.to >= before.to;",
    test: [FORGED_VIEW_CHANGES, "an act between two steps of a counter cannot be hidden"],
  },
  "first-link-anywhere": {
    title: "believes what a departure says of its acts in the base, whatever its counter shows",
    source: "hybster.md 6.2.1",
    file: VALIDITY,
    find: "if (!(actedInBase || neverActed)) return false;",
    test: [FORGED_VIEW_CHANGES, "a departure cannot say less of its acts than its counter"],
  },
  "independent-departure": {
    title: "does not check that the certificate of a step is for the old value that it names",
    source: "hybster.md 14, independent certificate",
    file: CHECKS,
    find: 'this.#checks.push({ type: "identity", signer, claim, certificate: link.certificate });',
    replace:
      'if (signer < 0) this.#checks.push({ type: "identity", signer, claim, certificate: link.certificate });',
    test: [FORGED_VIEW_CHANGES, "a departure names the old value that its certificate reveals"],
  },
  "reproposals-forgotten": {
    title:
      "a departure need not list what its base's NewView re-proposed, if its sender has not voted for it",
    source: "hybster.md 14, re-proposals not acknowledged are forgotten",
    file: VALIDITY,
    find: "const last = Math.max(oLast, base.standing.maximum);",
    replace: "const last = oLast;",
    more: [{ file: DEPARTING, find: "Math.max(oLast, base.standing.maximum)", replace: "oLast" }],
    test: [FORGED_VIEW_CHANGES, "a departure lists what the NewView of its base has proposed again"],
  },
  "base-without-new-view": {
    title: "takes a departure on a base whose NewView is not known: it may never have been opened",
    source: "hybster.md 14, base without NewView",
    file: LINEAGE,
    find: "if (base === null) return { missing: viewChange.base };\n    if (this.#validViewChanges.has(viewChange)) return { valid: true };",
    replace: "if (base === null || this.#validViewChanges.has(viewChange)) return { valid: true };",
    test: [FORGED_VIEW_CHANGES, "a departure on a base that nobody has opened does not count"],
  },
  "base-digest-unchecked": {
    title: "does not compare the NewView that a departure names as its base with the one that is known",
    source: "hybster.md 6.2.2",
    file: VALIDITY,
    find: "if (viewChange.baseDigest !== (base.newView?.digest ?? FIRST_VIEW_DIGEST)) return false;",
    replace: "void FIRST_VIEW_DIGEST;",
    test: [FORGED_VIEW_CHANGES, "a departure names the NewView of its base by its digest"],
  },
  "checkpoint-below-base": {
    title: "takes a departure whose checkpoint is below its base's, with an empty list",
    source: "hybster.md 14, checkpoint below the base's with an empty list",
    file: VALIDITY,
    find: "if (low < base.low || last > low + validityRules.window) return false;",
    replace: "if (last > low + validityRules.window) return false;",
    more: [
      {
        file: VALIDITY,
        find: "const maximum = Math.max(low, newView.prepares.at(-1)?.seq ?? 0);",
        replace: "const maximum = newView.prepares.at(-1)?.seq ?? 0;",
      },
    ],
    test: [FORGED_VIEW_CHANGES, "a departure shows no older checkpoint than its base"],
  },
  "bare-prepare": {
    title: "takes Prepares of older views where those of the base belong",
    source: "hybster.md 14, bare Prepare",
    file: CHECKS,
    find: "prepares.every((prepare, index) => prepare.view === view && prepare.seq === first + index)",
    replace: "prepares.every((prepare, index) => prepare.view <= view && prepare.seq === first + index)",
    test: [FORGED_VIEW_CHANGES, "a Prepare of an older view is no act in the base"],
  },
  "reproposal-replaced": {
    title: "does not compare what a departure lists with what its base's NewView re-proposed",
    source: "hybster.md 6.2.4",
    file: VALIDITY,
    find: "return prepares.every((prepare) => prepare.seq > base.standing.maximum || isFromBase(prepare, base));",
    replace: "return prepares.every((prepare) => prepare.seq > 0 || isFromBase(prepare, base));",
    test: [FORGED_VIEW_CHANGES, "a departure cannot replace what the NewView of its base has proposed again"],
  },
  "holes-in-list": {
    title: "takes a departure that leaves slots out of its list",
    source: "hybster.md 14, holes in the list",
    file: VALIDITY,
    find: "if (prepares.length !== Math.max(0, last - low)) return false;",
    more: [
      {
        file: VALIDITY,
        find: "if (prepares.length > 0 && prepares[0]?.seq !== low + 1) return false;",
      },
    ],
    test: [FORGED_VIEW_CHANGES, "a departure cannot leave a slot out"],
  },
  "not-highest-view": {
    title: "re-proposes the first Prepare that it finds for a slot, not the one of the highest view",
    source: "hybster.md 14, not the highest view",
    file: VALIDITY,
    find: "if (prepare.view >= (newest.get(prepare.seq)?.view ?? 0)) newest.set(prepare.seq, prepare);",
    replace: "if (!newest.has(prepare.seq)) newest.set(prepare.seq, prepare);",
    test: [FORGED_VIEW_CHANGES, "of two values for a slot, that of the higher view is proposed again"],
  },
  "new-view-unchecked": {
    title: "enters a view on its primary's certificate, whatever the NewView proposes again",
    source: "hybster.md 14, NewView taken on its V certificate",
    file: LINEAGE,
    find: "return follows(this.#validityRules, newView, bases) ? this.#accept(newView) : this.#refuse(view);",
    replace:
      "return follows(this.#validityRules, newView, bases) || view > 0 ? this.#accept(newView) : this.#refuse(view);",
    test: [FORGED_VIEW_CHANGES, "a NewView proposes again all that its departures show"],
  },
  "new-view-on-too-few": {
    title: "counts one sender's departure several times",
    source: "hybster.md 6.4, f + 1 distinct senders",
    file: CHECKS,
    find: "if (view === 0 || senders.size !== viewChanges.length || senders.size !== faults.oneCorrect) return null;",
    replace:
      "if (view === 0 || senders.size > viewChanges.length || viewChanges.length !== faults.oneCorrect) return null;",
    test: [FORGED_VIEW_CHANGES, "a NewView rests on the departures of f + 1 replicas"],
  },
  "prepared-dropped": {
    title: "opens a view without proposing again what departures list",
    source: "a real bug of another PBFT in TypeScript: prepared certificate dropped on view change",
    file: VALIDITY,
    find: "const highest = Math.max(low, ...newest.keys());",
    replace: "const highest = Math.max(low, newest.size - newest.size);",
  },
  "list-without-reproposed-noop": {
    title: "proposes a no-op again at every slot that departures list",
    source: "hybster.md 6.4; S8",
    file: VALIDITY,
    find: "digests.push(newest.get(seq)?.digest ?? validityRules.noop);",
    replace: "digests.push(newest.size > 0 ? validityRules.noop : validityRules.noop);",
    protocol: "destiny",
  },
  "commit-shortens-list": {
    title: "leaves out of its departure what it knows to be decided",
    source: "hybster.md 14, Commit shortens the list",
    file: DEPARTING,
    find: "ordering.held.headers(stable + 1,",
    replace: "ordering.held.headers(Math.max(stable, ordering.window.decided) + 1,",
  },
  "votes-while-changing": {
    title: "goes on voting in a view that it has left",
    source: "hybster.md 6.1; S7",
    file: VOTING,
    find: "    if (!this.#position.active) return;\n    this.#lastSigned = Math.max(this.#lastSigned, this.#lastCovered);",
    replace: "    this.#lastSigned = Math.max(this.#lastSigned, this.#lastCovered);",
    test: [VIEW_CHANGE_MOMENTS, "a replica asks for no vote in a view that it has left"],
  },
});
