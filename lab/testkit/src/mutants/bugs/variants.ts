import { type Edit, type PlantedBug, plant } from "../planted-bug.ts";

const PARAMETERS = "packages/core/src/parameters.ts";
const CLIENT_TABLE = "packages/core/src/replica/state/clients/client-table.ts";
const EXECUTOR = "packages/core/src/replica/execution/executor.ts";
const CHECKPOINTS = "packages/core/src/replica/checkpoints/checkpoints.ts";
const SEQUENCER = "packages/core/src/ordering/dqbft/sequencer.ts";
const WATCH = "packages/core/src/ordering/suspicion/watch.ts";
const TIMER = "packages/core/src/agreement/shared/view-change-timer.ts";
const CHANGER = "packages/core/src/agreement/shared/trusted/view-changer.ts";
const CHECKS = "packages/core/src/agreement/shared/trusted/checks.ts";
const ORDERING = "packages/core/src/agreement/shared/trusted/ordering.ts";
const PROPOSALS = "packages/core/src/agreement/shared/untrusted/proposals.ts";
const SLOT = "packages/core/src/agreement/linear-hybster/slot.ts";
const VARIANTS = "lab/testkit/src/attacks/broken-variants.test.ts";
const EVIDENCE = "lab/testkit/src/attacks/evidence.test.ts";
const NEW_VIEW = "lab/testkit/src/attacks/new-view.test.ts";
const FORGED_VIEW_CHANGES = "lab/testkit/src/agreement/forged-view-changes.test.ts";
const VIEW_CHANGE_MOMENTS = "lab/testkit/src/agreement/view-change-moments.slow.test.ts";

/** What execution must skip, whichever way it came in, and limits that must hold: variants of dqbft.md 14 and its adversaries. */
const EXECUTION: readonly PlantedBug[] = plant("destiny", 3, {
  "share-beyond-window": {
    title: "allows more references to one D-instance in an O-value than surely fit its window",
    source: "dqbft.md 14, b > W_D/2+1 (H21)",
    file: PARAMETERS,
    find: "referencesPerInstanceMax <= disseminationWindow / 2 + 1,",
    replace: "referencesPerInstanceMax <= disseminationWindow + 1,",
    test: [VARIANTS, "with the largest b there is"],
  },
  "forged-request-of-new-view": {
    title: "executes whatever a batch holds that a NewView proposed again, signed by its client or not",
    source: "dqbft.md 12, adversary (h); H8",
    file: EXECUTOR,
    find: "if (request.valid !== true) return false;\n    if (request.mayBeControl &&",
    replace: "if (request.mayBeControl &&",
    test: [NEW_VIEW, "adversary (h): a batch with a forged"],
  },
  "unknown-instance-referenced": {
    title: "does not skip a reference to a D-instance that does not exist",
    source: "dqbft.md 4.4; H12",
    file: SEQUENCER,
    find: "    if (reference.instance >= this.#options.limits.n) return true;\n",
    test: [NEW_VIEW, "H12"],
  },
  "assign-once-per-epoch": {
    title: "lets a client move once until the next checkpoint",
    source: "dqbft.md 14, one Assign per epoch (H25)",
    file: CLIENT_TABLE,
    find: "if (nonce <= this.nonce(client)) return false;",
    replace:
      "if (nonce <= this.nonce(client)) return false;\n    if (this.nonce(client) > 0 && this.#dirtyPages.has(pageOf(client))) return false;",
    test: [VARIANTS, "dqbft.md 14, one Assign per epoch"],
  },
  "no-vote-after-snapshot": {
    title: "vouches for no checkpoint once it has installed a state that others took",
    source: "dqbft.md 14, no vote after installing a snapshot (H34)",
    file: CHECKPOINTS,
    find: "  #newestTaken: SequenceNumber = 0;\n",
    replace: "  #newestTaken: SequenceNumber = 0;\n  #installed = false;\n",
    more: [
      {
        file: CHECKPOINTS,
        find: "    const claim = checkpointClaim(this.#options.faults, { seq, root });\n",
        replace:
          "    const claim = checkpointClaim(this.#options.faults, { seq, root });\n    if (this.#installed) return;\n",
      },
      {
        file: CHECKPOINTS,
        find: "    const claim = checkpointClaim(this.#options.faults, proof);\n",
        replace:
          "    this.#installed = true;\n    if (this.#installed) return;\n    const claim = checkpointClaim(this.#options.faults, proof);\n",
      },
    ],
    test: ["lab/testkit/src/attacks/whole.test.ts", "H34"],
  },
});

/** Evidence that a relay has damaged, and that is there before its view is (dqbft.md 9, H29). Both were in the product once. */
const RELAYS: readonly PlantedBug[] = plant("destiny", 5, {
  "fault-on-evidence-relayed-early": {
    title: "blames a new O-primary for evidence that a relay damaged and showed before the view was entered",
    source: "a bug that a directed test found: dqbft.md H29",
    file: ORDERING,
    find: "const relayed = from !== this.position.primary(proposal.view) && !wanted;",
    replace: "const relayed = from < 0 && !wanted;",
    test: [EVIDENCE, "H29, adversary (n6): the same"],
  },
  "pbft-fault-on-evidence-relayed-early": {
    title:
      "PBFT: blames a new O-primary for evidence that a relay damaged and showed before the view was entered",
    source: "a bug that a directed test found: dqbft.md H29",
    file: PROPOSALS,
    find: "if (proposal.view >= view && this.#isInvalidRelay(from, slot, proposal)) return;",
    test: [EVIDENCE, "H29, adversary (n6): the same"],
    protocol: "dqpbft",
    replicas: 4,
  },
  "pbft-draft-as-evidence": {
    title: "PBFT: the O-primary sends the unsigned header of its own batch as evidence",
    source: "the rule for an O-primary's own batches in ordering/dqbft/README.md",
    file: PROPOSALS,
    find: "context.superior.evidence?.(draft) ?? draft.evidence;",
    replace: "draft.evidence;",
    test: [EVIDENCE, "the O-primary's own batch"],
    protocol: "dqpbft",
    replicas: 4,
  },
});

/** What must be timed, and what must not: variants of dqbft.md 14. */
const TIMING: readonly PlantedBug[] = plant("dqpbft", 4, {
  "gaps-untimed-in-d": {
    title: "waits for ever for a D-slot that its coordinator left out below a decided one",
    source: "dqbft.md 14, gaps untimed in D (H22)",
    ...untimedGap("<"),
    test: [VARIANTS, "dqbft.md 14, gaps untimed in D"],
  },
  "gaps-untimed-in-o": {
    title: "waits for ever for an O-slot that the O-primary left out below a decided one",
    source: "dqbft.md 14, gaps untimed in O (H22)",
    ...untimedGap(">="),
    test: [VARIANTS, "dqbft.md 14, gaps untimed in O"],
  },
  "full-window-pauses-all": {
    title: "no time passes for anything of an instance while its window is full",
    source: "dqbft.md 14, full D-window pausing all timers (H23)",
    file: WATCH,
    find: "this.#stopwatchesOf(duty).paused = true;",
    replace:
      "for (const each of duty === Duty.Proposal ? DUTIES : [duty]) this.#stopwatchesOf(each).paused = true;",
    more: [
      {
        file: WATCH,
        find: "this.#stopwatchesOf(duty).paused = false;",
        replace:
          "for (const each of duty === Duty.Proposal ? DUTIES : [duty]) this.#stopwatchesOf(each).paused = false;",
      },
    ],
    test: ["packages/core/src/ordering/suspicion/suspicion.test.ts", "pausing one duty"],
    protocol: "destiny",
    replicas: 3,
  },
  "view-change-until-decision": {
    title:
      "takes a view for opened only once something is decided in it: an idle instance changes views for ever",
    source: "dqbft.md 14, view-change timer needing an execution (C10, H26)",
    file: TIMER,
    find: "    this.#awaitsFirstDecision = true;\n    this.stop();",
    replace: "    this.#awaitsFirstDecision = true;",
    more: [
      {
        file: TIMER,
        find: "    this.#awaitsFirstDecision = false;\n  }",
        replace: "    this.#awaitsFirstDecision = false;\n    this.stop();\n  }",
      },
      {
        file: CHANGER,
        find: "    const { view, active, counts } = this.#position;\n    if (active || !counts) return;",
        replace: "    const { view, counts } = this.#position;\n    if (!counts) return;",
      },
    ],
    test: [VARIANTS, "dqbft.md 14, view-change timer needing an execution"],
    protocol: "destiny",
    replicas: 3,
  },
});

/** Of hybster.md 14, as they are in Linear Hybster. */
const LINEAR_HYBSTER: readonly PlantedBug[] = plant("single-linear-hybster", 3, {
  "own-certificate-per-order": {
    title:
      "takes for a Prepare what the sender of a departure certified itself: its primary never proposed it",
    source: "hybster.md 14, own certificate per order; linear-hybster.md 2",
    file: CHECKS,
    find: "    this.#addPrepares(prepares);\n    for (const link",
    replace:
      "    for (const prepare of prepares) this.#checks.push({ ...this.#prepareCheck(this.#address, prepare), signer: sender });\n    for (const link",
    test: [FORGED_VIEW_CHANGES, "only the primary's certificate makes a Prepare"],
  },
  "shares-of-two-views": {
    title: "counts shares of the view before for a slot that a new view proposes again",
    source: "hybster.md 14, votes of two views added",
    file: SLOT,
    find: "    this.shares.clear();\n",
    test: [VIEW_CHANGE_MOMENTS, "shares of an ended view do not count in the next"],
    replicas: 7,
  },
});

/** Broken variants that a test or scenario of their own is named after. */
export const VARIANT_BUGS: readonly PlantedBug[] = [...EXECUTION, ...RELAYS, ...TIMING, ...LINEAR_HYBSTER];

/** D-instances come before the O-instance: `<` makes the gaps of those untimed, `>=` that one's. */
function untimedGap(comparison: "<" | ">="): Edit {
  return {
    file: WATCH,
    find: "const awaited = known > decided ? decided + 1 : 0;",
    replace: `const hidden = this.#options.instance ${comparison} this.#context.faults.n && this.#options.agreement.hasDecided(known);\n    const awaited = known > decided && !hidden ? decided + 1 : 0;`,
  };
}
