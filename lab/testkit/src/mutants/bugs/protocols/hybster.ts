import { type PlantedBug, plant } from "../../planted-bug.ts";

const PHASE = "lab/protocols/src/hybster/commit-phase.ts";
const CHECKS = "lab/protocols/src/hybster/checks.ts";
const PHASE_TEST = "lab/protocols/src/hybster/commit-phase.test.ts";
const CHECKS_TEST = "lab/protocols/src/hybster/checks.test.ts";
const RULES_TEST = "lab/testkit/src/agreement/hybster-rules.test.ts";
const SUITE = "lab/testkit/src/agreement/hybster.slow.test.ts";

/** The second phase of Hybster; its views are those of Linear Hybster, with the bugs planted there. */
export const HYBSTER_BUGS: readonly PlantedBug[] = plant("single-hybster", 3, {
  "hybster-f-plus-one": {
    title: "decides with f + 1 at n = 4, where two pairs that do not meet can each decide",
    source: "hybster.md head and 14, f+1 commits at N = 4",
    file: PHASE,
    find: "faults.quorumBeside(1);",
    replace: "faults.f;",
    more: [{ file: CHECKS, find: "address.faults.quorumBeside(1)", replace: "address.faults.f" }],
    replicas: 4,
  },
  "hybster-prepare-counts-twice": {
    title: "counts a primary's Prepare as two Commits",
    source: "hybster.md 4 and 12",
    file: PHASE,
    find: "faults.quorumBeside(1);",
    replace: "faults.quorumBeside(2);",
    more: [
      { file: CHECKS, find: "address.faults.quorumBeside(1)", replace: "address.faults.quorumBeside(2)" },
    ],
    replicas: 5,
  },
  "hybster-votes-added-over-views": {
    title: "adds up the Commits of two views",
    source: "hybster.md 3 and 14, votes of two views added",
    file: PHASE,
    find: "if (prepare.length === 0 || slot.commits.count(view, digest) < needed) continue;",
    replace: "if (prepare.length === 0 || slot.commits.supporting(digest, null).length < needed) continue;",
    more: [
      {
        file: PHASE,
        find: "slot.commits.supporting(digest, view)",
        replace: "slot.commits.supporting(digest, null)",
      },
    ],
    test: [PHASE_TEST, "3: Commits of two views are never added up"],
    replicas: 5,
  },
  "hybster-own-view-only": {
    title: "counts Commits of the view that it is in, and of no other",
    source: "hybster.md 4",
    file: PHASE,
    find: "countsVotesOf(): boolean {\n    return true;",
    replace: "countsVotesOf(view: View): boolean {\n    return view === this.#position.view;",
    test: [RULES_TEST, "hybster.md 4, n = 3: who has left the view alone"],
  },
  "hybster-commits-unchecked": {
    title: "does not check whose Commit it is, and for which value of the counter",
    source: "hybster.md 2, signature check skipped",
    file: CHECKS,
    find: "return [identity(signed.signer, commitClaim(address.instance, vote), signed.signature)];",
    replace: "return [];",
    test: [CHECKS_TEST, "2: a Prepare needs the primary's signature and"],
  },
  "hybster-primary-commits": {
    title:
      "takes a primary's Commit beside its Prepare: with a broken counter there would be two voters less",
    source: "hybster.md 4, distinct others",
    file: CHECKS,
    find: "return replica < address.faults.n && replica !== primaryOf(address, view);",
    replace: "return replica < address.faults.n && view >= 0;",
    test: [CHECKS_TEST, "12: a Commit of the primary or of"],
  },
  "hybster-signer-twice": {
    title: "takes a certificate in which one backup's Commit stands twice",
    source: "hybster.md 4, distinct others",
    file: CHECKS,
    find: "if (signer <= last || ",
    replace: "if (signer < last || ",
    test: [CHECKS_TEST, "4: a certificate is a Prepare and as many Commits"],
    replicas: 5,
  },
  "hybster-short-certificate": {
    title: "takes a certificate of any length: its sender's own Commit is enough",
    source: "hybster.md 14, own certificate per order",
    file: CHECKS,
    find: "if (proof === null || proof.commits.length !== address.faults.quorumBeside(1)) return null;",
    replace: "if (proof === null) return null;",
    test: [CHECKS_TEST, "4: a certificate is a Prepare and as many Commits"],
    replicas: 5,
  },
  "hybster-no-repeat": {
    title: "says nothing again of a slot that waits: what everybody lost is lost",
    source: "hybster.md 11.1",
    file: PHASE,
    find: "    this.#repeat(slot);\n",
    test: [SUITE, "hybster, n = 3: whatever is lost for two seconds"],
  },
  "hybster-commit-tells-nothing": {
    title: "does not ask for the Prepare that a Commit speaks of",
    source: "hybster.md 4 and 11.4",
    file: PHASE,
    find: "return !slot.hasProposalOf(view);",
    replace: "return false;",
    test: [RULES_TEST, "hybster.md 4 and 11.4, n = 3"],
  },
});
