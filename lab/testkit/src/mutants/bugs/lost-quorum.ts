import { type PlantedBug, plant } from "../planted-bug.ts";

const SOURCE = "docs/design.md#signs-of-life";
const CONFIRMATIONS = "packages/core/src/replica/peers/confirmations.ts";
const SIMULATIONS = "lab/check/src/callers/live/lost-quorum.slow.test.ts";

/** Bugs of the rule that a sign of life proves a quorum. */
export const LOST_QUORUM_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "current-without-quorum": {
    title: "keeps feeds at a replica that hears no peer",
    source: SOURCE,
    file: "packages/core/src/replica/reads/served/served-state.ts",
    find: " && this.#progress.status.isConfirmed",
    test: [SIMULATIONS, "all watchers are stale without a quorum"],
  },
  "current-by-one-peer": {
    title: "takes the word of one peer, which may lie, that the replica is current",
    source: SOURCE,
    file: CONFIRMATIONS,
    find: "faults.quorumBeside(1)",
    replace: "1",
    test: [SIMULATIONS, "a liar does not keep a cut-off replica current"],
  },
  "current-despite-lag": {
    title: "counts a peer that is ahead as confirming a replica that executes nothing",
    source: SOURCE,
    file: CONFIRMATIONS,
    find: "executed >= this.#firstConfirmed",
    replace: "executed >= 0 && Number.isFinite(this.#firstConfirmed)",
    test: [SIMULATIONS, "hear all statuses, and execute nothing"],
  },
  "current-by-newest-status": {
    title: "is current only while no status is ahead, and so never under load",
    source: SOURCE,
    file: CONFIRMATIONS,
    find: "Math.min(slot, ",
    replace: "Math.max(slot, ",
    test: [SIMULATIONS, "replicas stay current under load"],
  },
});
