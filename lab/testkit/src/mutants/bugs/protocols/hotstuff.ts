import { type PlantedBug, plant } from "../../planted-bug.ts";

const FOLDER = "lab/protocols/src/hotstuff";
const CHAIN = `${FOLDER}/chain.ts`;
const VOTER = `${FOLDER}/voter.ts`;
const DEMAND = `${FOLDER}/demand.ts`;
const PACEMAKER = `${FOLDER}/pacemaker.ts`;
const HOTSTUFF = `${FOLDER}/hotstuff.ts`;
const VOTER_TEST = `${FOLDER}/voter.test.ts`;
const PACEMAKER_TEST = `${FOLDER}/pacemaker.test.ts`;
const CHAIN_TEST = `${FOLDER}/chain.test.ts`;
const FETCHING_TEST = `${FOLDER}/fetching.test.ts`;
const CLUSTER = "lab/testkit/src/hotstuff.slow.test.ts";

/** Chained HotStuff. */
export const HOTSTUFF_BUGS: readonly PlantedBug[] = plant("chained-hotstuff", 4, {
  "hotstuff-any-three": {
    title: "commits by three blocks that follow each other, whatever views lie between them",
    source: "hotstuff.md 11.2",
    file: CHAIN,
    find: "third.view !== second.view + 1 || second.view !== first.view + 1",
    replace: "third.view <= second.view || second.view <= first.view",
    test: [CHAIN_TEST, "blocks that follow each other with a view between commit nothing"],
  },
  "hotstuff-votes-lost": {
    title: "leaves votes to the next leader alone: with one replica of four crashed nothing ever commits",
    source: "hotstuff.md 11.1",
    file: VOTER,
    find: "      own(vote);",
    replace: "      if (collector === self) own(vote);",
    test: [CLUSTER, "11.1: with replica"],
  },
  "hotstuff-never-quiet": {
    title: "proposes empty blocks although nobody waits for anything",
    source: "hotstuff.md 6",
    file: DEMAND,
    find: "return this.#committedView < this.#lastNonEmptyView || view < this.#requestedView;",
    replace: "return view > 0;",
    test: [CLUSTER, "while there is nothing to do nobody proposes"],
  },
  "hotstuff-block-not-durable": {
    title: "votes for a block that is in no log: a crash of all replicas loses what was answered",
    source: "hotstuff.md 4",
    file: VOTER,
    find: "for (const block of blocks.reverse()) this.#options.port.persist(block.view, block);",
    test: [CLUSTER, "answered commands survive a crash of all replicas"],
  },
  "hotstuff-fetched-not-durable": {
    title: "writes only the block that it votes for, and not those before it that it had to fetch",
    source: "hotstuff.md 4",
    file: VOTER,
    find: "each?.isDurable === false; each = each.parent",
    replace: "each !== null; each = null",
    test: [VOTER_TEST, "4: the blocks that others voted for"],
  },
  "hotstuff-lock-ignored": {
    title: "votes for blocks that leave out the one on which it is locked",
    source: "hotstuff.md 5",
    file: VOTER,
    find: "(block?.justify?.view ?? 0) >= this.#options.chain.lockedView",
    replace: "block !== null",
  },
  "hotstuff-votes-twice": {
    title: "votes for every block of a view that it gets",
    source: "hotstuff.md 5",
    file: VOTER,
    find: "return view > this.#votedView &&",
    replace: "return view >= this.#votedView &&",
    test: [VOTER_TEST, "5: one vote in each view"],
  },
  "hotstuff-vote-forgotten": {
    title: "forgets in a restart in which view it has voted",
    source: "hotstuff.md 4",
    file: VOTER,
    find: "    this.#votedView = votedView;\n",
    replace: "    this.#votedView = 0 * votedView;\n",
    test: [VOTER_TEST, "4: a restart does not give"],
  },
  "hotstuff-leader-uninformed": {
    title: "proposes on a proof that a view has ended, without having heard what a quorum knows",
    source: "hotstuff.md 11.4",
    file: PACEMAKER,
    find: "return this.#countTimeouts((view) => view >= ended) >= this.#options.faults.quorum;",
    replace: "return true;",
    test: [PACEMAKER_TEST, "11.4: a proof that a view has ended"],
  },
  "hotstuff-votes-to-nobody": {
    title: "sends votes only to a collector that is down: every round of leaders has a time-out",
    source: "hotstuff.md 7",
    file: `${FOLDER}/voter.ts`,
    find: "if (unheard.has(collector))",
    replace: "if (unheard.has(self))",
    test: [CLUSTER, "7: leaders that have been down"],
  },
  "hotstuff-left-out-lost": {
    title: "does not propose the commands of a block again that was left out of the chain",
    source: "hotstuff.md 6",
    file: HOTSTUFF,
    find: "if (link.block !== null) this.#context.superior.dropped(link.block.value);",
    test: [CLUSTER, "6: the commands of a block that was left out"],
  },
  "hotstuff-waits-for-lost-proof": {
    title: "withholds its share for the previous view after a restart has lost the proof",
    source: "hotstuff.md 7",
    file: PACEMAKER,
    find: "    if (this.provenView < view - 1) this.#sendTimeout(view - 1);\n",
    test: [CLUSTER, "7: commands commit after a restart has lost"],
  },
  "hotstuff-proves-nothing-ahead": {
    title: "leaves the proof of the previous view's end to the replicas that are still in that view",
    source: "hotstuff.md 7",
    file: PACEMAKER,
    find: "[this.#view, this.#view - 1].find",
    replace: "[this.#view].find",
    test: [CLUSTER, "those ahead prove a view's end"],
  },
  "hotstuff-one-timeout-each": {
    title: "counts only the newest time-out of each replica for a proof",
    source: "hotstuff.md 7",
    file: PACEMAKER,
    find: " + this.#countTimeouts(isFor, this.#earlierTimeouts)",
    test: [CLUSTER, "those ahead prove a view's end"],
  },
  "hotstuff-keeps-invalid-share": {
    title: "combines an invalid share for the previous view again and again",
    source: "hotstuff.md 7",
    file: PACEMAKER,
    find: "        this.#earlierTimeouts.delete(culprit);\n",
    test: [PACEMAKER_TEST, "7: after an invalid share"],
  },
  "hotstuff-late-shares-unused": {
    title: "does not combine the shares that arrived while others were being combined",
    source: "hotstuff.md 7",
    file: PACEMAKER,
    find: "aggregate });\n      this.#combineTimeouts();",
    replace: "aggregate });",
    test: [PACEMAKER_TEST, "7: after an invalid share"],
  },
  "hotstuff-silent-ahead": {
    title: "ignores the time-outs of an earlier view whose end it cannot prove",
    source: "hotstuff.md 7",
    file: `${FOLDER}/demand.ts`,
    find: "timeout <= view",
    replace: "timeout === view",
    test: [CLUSTER, "7: commands commit after a restart has lost"],
  },
  "hotstuff-wishes-once": {
    title: "does not repeat a lost wish for waiting commands",
    source: "hotstuff.md 6",
    file: HOTSTUFF,
    find: "this.#hasCommands || ",
    test: [CLUSTER, "6: a lost wish costs one time-out"],
  },
  "hotstuff-forgets-unstable-blocks": {
    title: "does not serve the blocks below a checkpoint that is not stable after a restart from it",
    source: "hotstuff.md 8",
    file: CHAIN,
    find: "this.#belowRoot.get(digest)",
    replace: "undefined",
    test: [
      "lab/testkit/src/faults/unstable-checkpoint.slow.test.ts",
      "chained-hotstuff: a needed replica catches up",
    ],
  },
  "hotstuff-long-fetch-restarted": {
    title: "begins the fetch of a long gap anew with each certificate",
    source: "hotstuff.md 8",
    file: `${FOLDER}/fetching.ts`,
    find: "return isMoving && this.#isFar(target);",
    replace: "return false;",
    test: [CLUSTER, "8: a long gap is fetched over slow links"],
  },
  "hotstuff-fetch-quadratic": {
    title: "counts all fetched blocks again for each request",
    source: "hotstuff.md 8",
    file: `${FOLDER}/fetching.ts`,
    find: "if (this.#withCommands >",
    replace: "if (this.#blocks.filter(({ value }) => value.bytes.length > 0).length >",
    test: [FETCHING_TEST, "ten times the work"],
  },
  "hotstuff-fetch-empty-answer": {
    title: "sends a request for each empty answer",
    source: "hotstuff.md 8",
    file: `${FOLDER}/fetching.ts`,
    find: "if (blocks.length === 0) return;",
    test: [FETCHING_TEST, "an empty answer"],
  },
  "hotstuff-fetch-tiny-limit": {
    title: "fetches fewer blocks with commands than the smallest window allows above a stable checkpoint",
    source: "hotstuff.md 9",
    file: `${FOLDER}/window.ts`,
    find: "Math.max(size, SIZE_MIN)",
    replace: "size",
    test: [FETCHING_TEST, "with an orderWindow of 2"],
  },
  "hotstuff-never-rests": {
    title: "adds empty blocks for waiting commands while committed blocks wait for a stable checkpoint",
    source: "hotstuff.md 6",
    file: HOTSTUFF,
    find: "return this.#execution.backlog > 0;",
    replace: "return false;",
    test: [CLUSTER, "6: the chain rests"],
  },
  "hotstuff-tiny-window": {
    title: "accepts a window in which no block can carry commands",
    source: "hotstuff.md 6",
    file: `${FOLDER}/window.ts`,
    find: "Math.max(size, SIZE_MIN)",
    replace: "size",
    test: [CLUSTER, "6: every coordinator is served"],
  },
  "hotstuff-limits-empty-blocks": {
    title: "gives no vote to empty blocks far above the stable checkpoint",
    source: "hotstuff.md 6",
    file: `${FOLDER}/window.ts`,
    find: "value.bytes.length === 0 || ",
    test: [CLUSTER, "8: a long chain without a stable checkpoint"],
  },
  "hotstuff-long-gap-not-fetched": {
    title: "leaves a long gap to a state transfer although no stable checkpoint lies in it",
    source: "hotstuff.md 8",
    file: `${FOLDER}/fetching.ts`,
    find: " && this.#options.canFetchState()",
    test: [CLUSTER, "8: a long chain without a stable checkpoint"],
  },
  "hotstuff-same-time": {
    title: "gives each view the same time, however many have failed",
    source: "hotstuff.md 7",
    file: PACEMAKER,
    find: "    if (!this.#isLeaderDown(end.view)) this.#failedViews += 1;\n",
    test: [PACEMAKER_TEST, "7: the time doubles"],
  },
});
