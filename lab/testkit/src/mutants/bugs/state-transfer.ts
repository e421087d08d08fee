import { type PlantedBug, plant } from "../planted-bug.ts";

const TRANSFER = "packages/core/src/replica/checkpoints/transfer";
const NEED = `${TRANSFER}/transfer-trigger.ts`;
const TREE_TRANSFER = `${TRANSFER}/tree-collecting.ts`;
const TREE = "packages/core/src/state-tree/sorted/tree-shape.ts";
const HOT_NODES = "packages/core/src/state-tree/hot-nodes.ts";
const PARTS = "packages/core/src/replica/state/tree/tree-parts.ts";
const CHECKPOINTER = "packages/core/src/replica/checkpoints/checkpointer.ts";
const UNSTABLE_TEST = "lab/testkit/src/faults/unstable-checkpoint.slow.test.ts";
const DQBFT = "packages/core/src/ordering/dqbft/dqbft.ts";
const SEQUENCER = "packages/core/src/ordering/dqbft/sequencer.ts";

/** Fetching the state from peers. */
export const STATE_TRANSFER_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "state-never-fetched": {
    title: "never fetches the state: who has lost its disk waits for slots that nobody has any more",
    source: "dqbft.md 5; L7",
    file: NEED,
    find: "if (newest === null || newest.seq <= executed) return false;",
    replace: "if (newest === null || newest.seq >= 0) return false;",
  },
  "unstable-state-dropped": {
    title:
      "keeps only the newest states that are not stable, although a late proof can make an older one stable",
    source: "dqbft.md 5",
    file: `${TRANSFER}/snapshots.ts`,
    find: "seqs.filter((seq) => seq > stable)",
    replace: "seqs.filter((seq) => seq > stable).slice(-4)",
    test: [UNSTABLE_TEST, "after a late proof, unbounded"],
  },
  "unstable-states-unbounded": {
    title: "executes on, however many checkpoints are not stable",
    source: "dqbft.md 5",
    file: "packages/core/src/replica/wiring/upcalls.ts",
    find: "checkpointer.awaitsAnchor()",
    replace: "false",
    test: [UNSTABLE_TEST, "that gets no proofs"],
  },
  "unstable-states-anchor-unasked": {
    title: "waits for the next status although it knows that a later checkpoint is stable",
    source: "dqbft.md 5",
    file: CHECKPOINTER,
    find: "this.#askForAnchor();",
    test: [UNSTABLE_TEST, "waits for an anchor"],
  },
  "node-unchecked": {
    title: "takes over parts of a state's tree that it has not compared with their digests",
    source: "S10, installed state = certified state",
    file: TREE_TRANSFER,
    find: "if (digest !== node.digest) return { culprit: from, next: groupIntoTasks(found) };",
    test: [`${TRANSFER}/tree-collecting.slow.test.ts`, "a wrong node"],
  },
  "digest-of-before": {
    title: "gives a changed part of the state's tree the digest that it had before",
    source: "dqbft.md 5, a checkpoint's digest says what the state is",
    file: "packages/core/src/state-tree/tree-hashing.ts",
    find: "if (node.digest !== null) return 1;",
    replace: "if (node.digest !== null || node.depth > 8) return 1;",
    test: ["packages/core/src/state-tree/level-9/state-tree.slow.test.ts", "hashing costs what has changed"],
  },
  "checkpoint-of-later": {
    title: "writes into pages of the state's tree that a checkpoint is being taken of",
    source: "dqbft.md 5, a checkpoint is of the state after its slot",
    file: TREE,
    find: "page.owner === this.#changes.owner && page.tally === null",
    replace: "page.tally === null",
    test: [
      "packages/core/src/replica/checkpoints/forms/tree-form.slow.test.ts",
      "a checkpoint has the state of its start",
    ],
  },
  "disk-believed": {
    title: "believes what the disk gives back of the state's tree",
    source: "S9c, what a restart finds is the newest checkpoint",
    file: HOT_NODES,
    find: "if (this.hash(bytes) !== node.digest) throw this.#damageError(node.id);",
    test: ["packages/core/src/state-tree/level-9/state-tree.slow.test.ts", "a node that the disk lost"],
  },
  "kept-node-deleted": {
    title: "deletes parts of an older checkpoint from the disk that peers are fetching",
    source: "dqbft.md 5, a stable checkpoint stays until the next one is stable",
    file: "packages/core/src/state-tree/garbage.ts",
    find: "if (id >= end) free.push(id);",
    replace: "free.push(id);",
    test: ["packages/core/src/replica/checkpoints/forms/tree-form.slow.test.ts", "of an older checkpoint"],
  },
  "node-shared": {
    title: "lets two places of the state's tree share what lies on the disk once",
    source: "S9c, what a restart finds is the newest checkpoint",
    file: `${TRANSFER}/local-tree.ts`,
    find: "!isBlank(wanted) || (local.bound === wanted.bound && local.bits === wanted.bits)",
    replace: "true",
    test: [`${TRANSFER}/tree-collecting.slow.test.ts`, "every place"],
  },
  "clients-not-transferred": {
    title: "takes over the service of a transferred state, and not what it says of clients",
    source: "H10; S13",
    file: PARTS,
    find: "this.#clients.loadRecords([...found.values()]);",
  },
  "jump-without-cut": {
    title: "goes on from a transferred state with the D-instances where they were",
    source: "dqbft.md 5",
    file: DQBFT,
    find: "    this.#sequencer.restore(part);\n    log.restore(part);\n    const covered",
    replace:
      "    this.#sequencer.restore({ executed: part.executed, cut: this.#sequencer.cut });\n    log.restore(part);\n    const covered",
  },
  "forecast-not-transferred": {
    title: "goes on from a transferred state with the forecast of the order where it was",
    source: "dqbft.md 3, simNext",
    file: DQBFT,
    find: "    this.#sequencer.restore(part);\n    log.restore(part);\n    const covered",
    replace: "    this.#sequencer.restore(part);\n    const covered",
    test: ["lab/testkit/src/attacks/whole.test.ts", "H34"],
  },
  "installed-not-saved": {
    title: "goes on from a transferred state that is in no store",
    source: "S9c; S13",
    file: CHECKPOINTER,
    find: "    this.#save(seq, taken, true);\n    this.#trigger.onInstalled();",
    replace: "    this.#trigger.onInstalled();",
    test: ["lab/testkit/src/faults/state-transfer.slow.test.ts", "a fetched state is saved"],
  },
  "half-slot-kept": {
    title: "goes on in the middle of a slot after a state has replaced what it had executed",
    source: "dqbft.md 4.4",
    file: SEQUENCER,
    find: "    this.#entriesDone = 0;\n    for (const seq",
    replace: "    for (const seq",
    test: ["packages/core/src/ordering/dqbft/sequencer.test.ts", "restoring a state drops the slots that it"],
  },
});
