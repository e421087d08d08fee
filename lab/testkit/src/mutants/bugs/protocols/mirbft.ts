import { type PlantedBug, plant } from "../../planted-bug.ts";

const FOLDER = "lab/protocols/src/mirbft";
const ORDERER = `${FOLDER}/mirbft.ts`;
const SCHEDULE = `${FOLDER}/schedule.ts`;
const ORDERER_TEST = `${FOLDER}/mirbft.test.ts`;
const SHARED = "packages/core/src/agreement/shared/untrusted";
const LEADERS_TEST = "lab/testkit/src/agreement/many-leaders.test.ts";

export const MIRBFT_BUGS: readonly PlantedBug[] = plant("mirbft", 4, {
  "mirbft-no-barrier": {
    title: "proposes in the next turn before this one is executed: commands are proposed twice",
    source: "mirbft.md 3 and 9",
    file: SCHEDULE,
    find: "return this.#agreement.mayPropose && this.#agreement.nextSlot <= this.#turns.lastOf(this.turn);",
    replace: "return this.#agreement.mayPropose;",
    test: [ORDERER_TEST, "3: no leader proposes in a turn before"],
  },
  "mirbft-foreign-buckets": {
    title: "votes for commands of clients that belong to another leader",
    source: "mirbft.md 3",
    file: ORDERER,
    find: "const verdict = isOwner ? judgeBatch(batch, this.#context.hash) : Verdict.Fault;",
    replace: "const verdict = isOwner || turn >= 0 ? judgeBatch(batch, this.#context.hash) : Verdict.Fault;",
    test: [ORDERER_TEST, "3: commands of another leader's clients"],
  },
  "mirbft-empty-slots": {
    title: "a leader without clients proposes nothing, and everybody waits for it",
    source: "mirbft.md 4",
    file: ORDERER,
    find: "this.#agreement.nextSlot + left <= this.#schedule.goal",
    replace: "this.#agreement.nextSlot + left < 0",
  },
  "mirbft-turn-without-end": {
    title: "fills no slots at the end of a turn: who has used up its own waits for ever",
    source: "mirbft.md 4",
    file: SCHEDULE,
    find: "known > last - this.leaders.length ? last : known",
    replace: "Math.min(known, last)",
    test: [ORDERER_TEST, "4: in the last round of a turn"],
  },
  "mirbft-lost-batches": {
    title: "forgets the batches that a new epoch drops",
    source: "mirbft.md 5",
    file: ORDERER,
    find: "this.#execution.drop((seq) => seq > maximum);",
    replace: "this.#execution.drop((seq) => seq < 0 * maximum);",
    test: [ORDERER_TEST, "5: own proposals above the new epoch's first"],
  },
  "mirbft-no-return": {
    title: "a replica that was down once never leads again",
    source: "mirbft.md 5",
    file: ORDERER,
    find: "    this.#callBack();\n",
    test: ["lab/testkit/src/mirbft.slow.test.ts", "mirbft with replica"],
  },
  "mirbft-stolen-slot": {
    title: "votes for a proposal of who does not lead in that slot",
    source: "mirbft.md 2",
    file: `${SHARED}/proposals.ts`,
    find: "if (this.#instance.signerOf(proposal) === this.#instance.leaderOf(proposal.seq)) return false;",
    replace: "if (this.#instance.signerOf(proposal) >= 0) return false;",
    test: [LEADERS_TEST, "mirbft.md 2: nobody votes for a proposal"],
  },
  "mirbft-leader-counts-twice": {
    title: "counts a leader's Prepare beside its proposal",
    source: "mirbft.md 2 and 9",
    file: "packages/core/src/agreement/pbft/normal-case.ts",
    find: "return prepares.count(view, digest) >= faults.quorum;",
    replace: "return prepares.count(view, digest) + 1 >= faults.quorum;",
    test: [LEADERS_TEST, "mirbft.md 2: a leader's proposal is its Prepare"],
  },
  "mirbft-two-beginnings": {
    title: "begins an epoch by the first NewView that it sees: others may have other leaders",
    source: "mirbft.md 5 and 9",
    file: `${FOLDER}/new-view-broadcast.ts`,
    find: "return broadcast.certified(NEW_VIEW) === digest;",
    replace: "return broadcast.certified(NEW_VIEW) === null || broadcast.certified(NEW_VIEW) === digest;",
    test: [`${FOLDER}/new-view-broadcast.test.ts`, "5: an epoch begins when a quorum"],
  },
  "mirbft-doubted-leads": {
    title: "whoever held up an epoch leads in the next one, too",
    source: "mirbft.md 5",
    file: `${SHARED}/choose-leaders.ts`,
    find: "return resends < 2 ? trusted : all;",
    replace: "return all;",
    test: [LEADERS_TEST, "mirbft.md 5: those lead whose view changes"],
  },
});
