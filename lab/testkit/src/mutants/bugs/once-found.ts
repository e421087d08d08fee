import { type PlantedBug, plant } from "../planted-bug.ts";

const SOURCE = "a real bug that a campaign found";
const ORDERING = "packages/core/src/agreement/shared/trusted/ordering.ts";

/** Bugs that a campaign once found, planted again to show that a test still finds them. */
export const ONCE_FOUND_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "once-found-own-reinstatement-vote": {
    title: "a coordinator does not vote for its own reinstatement",
    source: SOURCE,
    file: "packages/core/src/ordering/dqbft/reinstatement.ts",
    find: "if (instance === this.#options.self) return this.#sign(",
    replace: "if (instance === this.#options.self) return; if (false) return this.#sign(",
    test: ["packages/core/src/ordering/dqbft/reinstatement.test.ts", "own confirmation counts"],
  },
  "once-found-acks-not-fetched": {
    title: "a replica asks only for the base of a NewView, which its peers have dropped",
    source: SOURCE,
    file: "packages/core/src/agreement/shared/trusted/fetcher.ts",
    find: "[...overdue, ...dependants]",
    replace: "overdue",
    test: ["lab/testkit/src/agreement/hybster-bounds.test.ts", "a replica gets the acks of a NewView"],
  },
  "once-found-acks-displaced": {
    title: "acks of later views displace the proof of a stored NewView",
    source: SOURCE,
    file: "packages/core/src/agreement/shared/trusted/new-view-store.ts",
    find: "index < ACKS_MAX || this.#isOfStored(each)",
    replace: "index < ACKS_MAX",
    test: ["lab/testkit/src/agreement/hybster-bounds.test.ts", "a replica gets the acks of a NewView"],
  },
  "once-found-acks-withdrawn": {
    title: "an ack of another digest replaces the proof of a stored NewView",
    source: SOURCE,
    file: "packages/core/src/agreement/shared/trusted/new-view-store.ts",
    find: "each.view === ack.view && this.#isOfStored(each)",
    replace: "false",
    test: ["lab/testkit/src/agreement/hybster-bounds.test.ts", "a replica gets the acks of a NewView"],
  },
  "once-found-complaint-between-views": {
    title: "a coordinator that has left its view repeats an outdated complaint",
    source: SOURCE,
    file: "packages/core/src/ordering/suspicion/watch.ts",
    find: "agreement.primary : instance",
    replace: "agreement.primary : -1",
    test: ["packages/core/src/ordering/suspicion/suspicion.test.ts", "has left its own view complains"],
  },
  "once-found-proposal-below-checkpoint": {
    title: "a primary proposes below a checkpoint that it has learned of",
    source: SOURCE,
    file: ORDERING,
    find: "Math.max(this.#lastProposedSlot, this.position.stable) + 1",
    replace: "this.#lastProposedSlot + 1",
    more: [{ file: ORDERING, find: "&& this.voting.next === seq" }],
    test: ["lab/testkit/src/agreement/view-change-moments.slow.test.ts", "a primary that was cut off"],
  },
  "once-found-damaged-key-tables": {
    title: "the checker compares correct replicas with the key tables of a damaged log",
    source: SOURCE,
    protocol: "single-linear-hybster",
    replicas: 7,
    file: "lab/check/src/faults/memory-faults.ts",
    find: "harness.world.trust.estrange?.(replica);",
    test: ["lab/check/src/faults/memory-faults.slow.test.ts", "may have other key tables"],
  },
  "once-found-hidden-commit": {
    title: "does not show a peer a commit that later blocks do not show",
    source: SOURCE,
    protocol: "chained-hotstuff",
    replicas: 5,
    file: "lab/protocols/src/hotstuff/chain.ts",
    find: "return isHidden && committed",
    replace: "return false && committed",
    test: ["lab/protocols/src/hotstuff/chain.test.ts", "the proof of a commit"],
  },
});
