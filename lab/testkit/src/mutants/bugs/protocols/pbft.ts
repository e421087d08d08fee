import { type PlantedBug, plant } from "../../planted-bug.ts";

const PBFT_FOLDER = "packages/core/src/agreement/pbft";
const DECIDE = `${PBFT_FOLDER}/decide.ts`;
const NORMAL = `${PBFT_FOLDER}/normal-case.ts`;
const SHARED = "packages/core/src/agreement/shared/untrusted";
const CHANGER = `${SHARED}/view-changer.ts`;
const PROPOSALS = `${SHARED}/proposals.ts`;
const CHECKS = `${PBFT_FOLDER}/checks.ts`;
const FAULT_MODEL = "packages/core/src/kernel/fault-model.ts";
const OWN_NEW_VIEW = "lab/testkit/src/agreement/own-new-view.test.ts";
const PBFT_DECISIONS = "lab/testkit/src/agreement/pbft-decisions.test.ts";
const VIEW_CHANGE_MOMENTS = "lab/testkit/src/agreement/view-change-moments.slow.test.ts";

/** PBFT, alone and under DQBFT. */
export const PBFT_BUGS: readonly PlantedBug[] = plant("single-pbft", 4, {
  "pbft-quorum-one-less": {
    title: "decides with one vote less than a quorum, Byzantine faults",
    source: "pbft.md 4",
    file: FAULT_MODEL,
    find: "quorum: Math.ceil((n + f + 1) / 2) });",
    replace: "quorum: Math.ceil((n + f + 1) / 2) - 1 });",
  },
  "pbft-prepares-one-less": {
    title: "takes a proposal for prepared with one Prepare less than it takes",
    source: "pbft.md 4",
    file: NORMAL,
    find: "return prepares.count(view, digest) >= faults.quorumBeside(1);",
    replace: "return prepares.count(view, digest) >= faults.quorumBeside(2);",
  },
  "pbft-primary-prepares": {
    title: "counts a Prepare of the primary beside its pre-prepare",
    source: "pbft.md 12.4",
    file: NORMAL,
    find: "if (isPrimary && context.leadership === undefined) return",
    replace: "if (isPrimary && context.leadership !== undefined) return",
    test: ["lab/testkit/src/agreement/pbft-attacks.test.ts", "4: the primary's Prepare does not count"],
  },
  "pbft-prepared-dropped": {
    title: "drops what was prepared on a view change",
    source: "a real bug: raijin#8, a PBFT in TypeScript",
    file: DECIDE,
    find: "return prepared.at(-1)?.seq ?? 0;",
    replace: "return prepared.length > 99 ? 1 : 0;",
  },
  "pbft-no-witness": {
    title: "believes one replica that a value was prepared",
    source: "pbft.md 7, A2",
    file: DECIDE,
    find: "witnesses.length >= faults.oneCorrect;",
    replace: "witnesses.length >= 1;",
    test: [PBFT_DECISIONS, "one replica alone does not make a value prepared"],
  },
  "pbft-not-compatible": {
    title: "believes what was prepared though a quorum does not agree that nothing later was",
    source: "pbft.md 7, A1",
    file: DECIDE,
    find: "compatible.length >= faults.quorum &&",
    replace: "compatible.length >= 1 &&",
    test: [PBFT_DECISIONS, "the value that was prepared last is proposed"],
  },
  "pbft-unproven-noop": {
    title: "fills a slot with a no-op though somebody may have committed there",
    source: "pbft.md 7, B",
    file: DECIDE,
    find: "if (without >= faults.quorum &&",
    replace: "if (without >= faults.oneCorrect &&",
    test: [PBFT_DECISIONS, "a slot that may be committed gets no no-op"],
  },
  "pbft-new-view-believed": {
    title: "enters a view without recomputing what its NewView proposes again",
    source: "pbft.md 12.9",
    file: `${SHARED}/new-view-review.ts`,
    find: "decision !== null && follows(newView, decision)",
    replace: "decision !== null && (follows(newView, decision) || newView.view > 0)",
    test: [VIEW_CHANGE_MOMENTS, "a NewView that leaves out a decision is not entered"],
  },
  "pbft-prepared-not-durable": {
    title: "says Commit before the log knows that the slot is prepared",
    source: "pbft.md 3; S9c",
    file: NORMAL,
    find: "context.port.persist(slot.seq, slot.prepared);",
  },
  "pbft-proposal-not-durable": {
    title: "says Prepare before the log holds the proposal",
    source: "pbft.md 3; S9c",
    file: PROPOSALS,
    find: "else context.port.persist(slot.seq, proposal);",
    replace: "this.#instance.context.port.note(slot.seq, proposal);",
    test: ["lab/testkit/src/agreement/pbft.slow.test.ts", "pbft, n = 4: what was not durable before a crash"],
  },
  "pbft-view-not-durable": {
    title: "forgets in a crash that it has left its view",
    source: "pbft.md 7; S7",
    file: CHANGER,
    find: "context.port.persist(0, this.#rules.state(this.#ownChange, this.#help.newView));",
    more: [{ file: CHANGER, find: "context.port.persist(0, this.#rules.state(this.#ownChange, newView));" }],
  },
  "pbft-decided-on-one-word": {
    title: "takes one peer's word for a decision",
    source: "pbft.md 12.5",
    file: NORMAL,
    find: "slot.claims.reached(context.faults.oneCorrect);",
    replace: "slot.claims.reached(1);",
  },
  "pbft-evidence-of-f": {
    title: "takes f statements for evidence that a slot is disseminated: perhaps of no correct replica",
    source: "dqbft.md H30",
    file: CHECKS,
    find: "if (statements === null || statements.length < address.faults.oneCorrect) return null;",
    replace: "if (statements === null || statements.length < address.faults.f) return null;",
    test: [PBFT_DECISIONS, "evidence takes the statements of f + 1 replicas"],
    protocol: "dqpbft",
  },
  "pbft-believes-view-changes": {
    title: "a new primary believes view changes that nobody else has acknowledged",
    source: "pbft.md 7, acknowledgements",
    file: CHANGER,
    find: "const acksNeeded = this.#rules.signed ? 0 : context.faults.quorumBeside(2);",
    replace: "const acksNeeded = context.faults.n > 0 ? 0 : self;",
    test: [VIEW_CHANGE_MOMENTS, "a view change that only the new primary has seen is not believed"],
  },
  "pbft-votes-added-over-views": {
    title: "adds up the votes of two views",
    source: "pbft.md 4; hybster.md 14, votes of two views added",
    file: "packages/core/src/agreement/shared/votes.ts",
    find: "return this.digest === digest && this.view === view;",
    replace: "return this.digest === digest && this.view >= 0 && view >= 0;",
  },
  "pbft-late-earlier-view": {
    title: "does not show its view change to a peer that asks for an earlier view",
    source: "a real bug of this program; pbft.md 11",
    file: CHANGER,
    find: " else if (isRepeated && decided <= standing.maximum) context.port.send(from, own);",
    test: [OWN_NEW_VIEW, "11: a peer that asks for an earlier view"],
  },
  "pbft-restart-forgets-slots": {
    title: "does not time the open slots of a later view after a restart",
    source: "a real bug of this program",
    file: `${SHARED}/untrusted-instance.ts`,
    find: "this.#instance.known = Math.max(this.#instance.known, seq);",
    test: [VIEW_CHANGE_MOMENTS, "a restarted replica still knows the open slots"],
  },
  "pbft-late-passes-view": {
    title: "starts the timer of a late peer although the view decides",
    source: "pbft.md 11",
    file: CHANGER,
    find: " && decided <= standing.maximum",
    test: [VIEW_CHANGE_MOMENTS, "a replica that asks for an earlier view does not pass"],
  },
  "pbft-late-unsigned": {
    title: "never signs its view change once it has entered the view",
    source: "a real bug of this program; pbft.md 11",
    file: CHANGER,
    find: "if (isRepeated) this.#sign(own);",
    test: [OWN_NEW_VIEW, "11: a replica that entered before"],
  },
  "pbft-answers-with-view-changes": {
    title: "answers a late view change as its own is sent: two replicas that are in the view do so for ever",
    source: "a real bug of this program; L8",
    file: CHANGER,
    find: "context.port.send(from, this.#rules.forward(own));",
    replace: "context.port.send(from, own);",
  },
});
