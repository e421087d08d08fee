import { type PlantedBug, plant } from "../planted-bug.ts";

const VOTING = "packages/core/src/agreement/shared/trusted/voting.ts";
const SLOT_LOG = "packages/core/src/agreement/shared/trusted/slot.ts";
const ORDERING = "packages/core/src/agreement/shared/trusted/ordering.ts";
const SLOT = "packages/core/src/agreement/shared/trusted/slot.ts";
const SHARES = "packages/core/src/effects/share-collection.ts";
const FALLBACK = "packages/core/src/agreement/linear-hybster/collector-fallback.ts";
const SLOT_RING = "packages/core/src/kernel/containers/slot-ring.ts";
const VIEW_CHANGE_MOMENTS = "lab/testkit/src/agreement/view-change-moments.slow.test.ts";

/** Linear Hybster in one view. */
export const AGREEMENT_BUGS: readonly PlantedBug[] = plant("single-linear-hybster", 3, {
  "sign-before-durable": {
    title:
      "asks the trusted subsystem to sign before the Prepare is durable: a crash leaves a hole in the counter",
    source: "hybster.md 10.2; S9c",
    file: SLOT_LOG,
    find: "port.persist(slot.seq, proposal);",
    replace: "port.note(slot.seq, proposal);",
  },
  "no-intent-log": {
    title: "forgets a proposal on a crash before its subsystem signed: it is in no log",
    source: "hybster.md 10.2",
    file: VOTING,
    find: "persistProposal(this.#context.port, slot, proposal);",
    replace: "slot.logged = proposal.header();",
  },
  "decided-digest-unchecked": {
    title: "hands up the value of the proposal that it has, whatever the commit certificate is for",
    source: "digest check skipped",
    file: SLOT,
    find: "if (proposal !== null && proposal.value !== null && proposal.digest === digest) return proposal;",
    replace: "if (proposal !== null && proposal.value !== null) return proposal;",
    protocol: "destiny",
  },
  "condemned-share-again": {
    title: "combines with a share that was found bad, again and again",
    source: "linear-hybster.md 4, blame",
    file: SHARES,
    find: " && this.#culprits?.has(signer) !== true",
    test: [VIEW_CHANGE_MOMENTS, "a bad share is combined once"],
    replicas: 5,
  },
  "no-fallback-collector": {
    title: "sends its share to the first collector only: who withholds the Commit stops the slot",
    source: "linear-hybster.md 4, fallback collectors",
    file: FALLBACK,
    find: "if (slot.share !== null) this.#context.port.broadcast(ownVote(slot));",
    more: [{ file: FALLBACK, find: "if (slot.share !== null && due) this.#sendShare(slot, rank);" }],
    test: [
      "lab/testkit/src/agreement/linear-hybster.slow.test.ts",
      "linear-hybster, n = 3: a proposal that everybody lost",
    ],
  },
  "window-not-checked": {
    title: "keeps slots above the high watermark: a place of the ring is shared by two live slots",
    source: "S14, bounded memory",
    file: SLOT_RING,
    find: "return seq > this.low && seq <= this.high;",
    replace: "return seq > this.low;",
    test: ["packages/core/src/kernel/containers/slot-ring.test.ts", "holds what a map would hold"],
    protocol: "destiny",
  },
  "commit-not-logged": {
    title:
      "a decision is not in the log: after a restart it is asked for again, and nobody may have it any more",
    source: "linear-hybster.md 8",
    file: ORDERING,
    find: "this.context.port.note(slot.seq, commit);",
    test: [
      "lab/testkit/src/agreement/linear-hybster.slow.test.ts",
      "linear-hybster, n = 3: what was decided without our share",
    ],
  },
  "vote-out-of-order": {
    title: "hands up decided slots as the contiguous prefix though one between them is not decided",
    source: "C3; S5",
    file: "packages/core/src/agreement/shared/trusted/slot-window.ts",
    find: "while (this.slots.find(this.decided + 1)?.delivered === true) this.decided += 1;",
    replace: "this.decided = Math.max(this.decided, this.known);",
    protocol: "destiny",
  },
});
