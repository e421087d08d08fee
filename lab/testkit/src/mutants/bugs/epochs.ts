import { type PlantedBug, plant } from "../planted-bug.ts";

const SOURCE = "docs/design.md#epochs";
const EPOCH_STATE = "packages/core/src/replica/state/members/epoch-state.ts";
const LIES = "lab/testkit/src/epochs/lies.slow.test.ts";
const STEPS = "packages/core/src/replica/machine/machine-steps.ts";
const LEARNER = "packages/core/src/replica/machine/learner.ts";

/** Bugs that `destiny check --changes` has to notice. */
const SIMULATED = plant("single-hybster", 3, {
  "epoch-rest-of-batch": {
    title: "executes the requests that follow the last Ready in its batch",
    source: "E1",
    file: "packages/core/src/replica/execution/executor.ts",
    find: "if (this.#hasEnded) break;",
  },
  "epoch-state-not-final": {
    title: "signs a handover of the newest saved state, also if that is not the final one",
    source: "E1",
    protocol: "destiny",
    file: "packages/core/src/replica/checkpoints/checkpointer.ts",
    find: "return this.#isFinal(this.#checkpoint.seq) ?",
    replace: "return this.#checkpoint.seq >= 0 ?",
    oracle: "E1 one end",
  },
  "epoch-end-in-memory": {
    title: "leaves the end out of the state: a replica that restarts from the final checkpoint goes on",
    source: "E1",
    file: EPOCH_STATE,
    find: ".u48(this.#finalSlot ?? 0)",
    replace: ".u48(0)",
  },
  "epoch-approval-twice": {
    title: "counts one administrator's approval twice",
    source: "E2",
    file: "packages/core/src/wire/members/approval.ts",
    find: "approvers.size >= threshold",
    replace: "valid.filter(({ key }) => approvers.has(key)).length >= threshold",
  },
  "epoch-serial-ignored": {
    title: "accepts a change with any serial number: a cancelled change can be replayed",
    source: "E2",
    file: EPOCH_STATE,
    find: " || change.serial !== this.#changeSerial + 1",
  },
  "epoch-first-ready": {
    title: "ends the epoch at the first Ready",
    source: "E2",
    file: EPOCH_STATE,
    find: "return ready === readiness.length;",
    replace: "return ready > 0;",
  },
  "epoch-not-in-preamble": {
    title: "signs without the epoch's number: a vote of one epoch holds in the next",
    source: "E3",
    file: "packages/core/src/wire/statement.ts",
    find: ".u32(preamble.configuration);",
    replace: ".u32(0);",
  },
  "epoch-any-saved-state": {
    title: "takes part in an epoch with whatever checkpoint it has",
    source: "E3",
    file: LEARNER,
    find: "?.digest === firstState;",
    replace: " !== null;",
    oracle: "E3 votes in their epoch",
  },
  "epoch-approvals-skipped": {
    title: "follows a handover without looking at its approvals: retired keys can name any members",
    source: "E4",
    file: "packages/core/src/wire/members/handover.ts",
    find: "return isNext && isApproved(approved, epoch.administrators, hash);",
    replace: "return isNext;",
    oracle: "E4 real handovers",
  },
  "epoch-no-offset": {
    title: "counts the slots of replies from 0 in each epoch",
    source: "S10, S11",
    file: "packages/core/src/replica/base/order-position.ts",
    find: "seq: position.seq + slotsBefore }",
    replace: "seq: position.seq }",
  },
  "epoch-clients-forgotten": {
    title: "begins an epoch with an empty client table: a repeated request executes again",
    source: "S10, S11",
    file: "packages/core/src/replica/execution/execution-state.ts",
    find: "    epoch.enter(restore);",
    replace: "    epoch.enter(restore);\n    clients.loadRecords([]);",
  },
  "epoch-no-final-checkpoint": {
    title: "takes no checkpoint at the end: the final state is never saved",
    source: "L13",
    file: EPOCH_STATE,
    find: "    this.#hasUncheckpointedChange = true;\n    this.#isDirty = true;\n    if (outcome",
    replace: "    this.#isDirty = true;\n    if (outcome",
    oracle: "L13 change",
  },
  "epoch-leaver-exits-at-once": {
    title: "exits at the handover, although it may be the only correct holder of the final state",
    source: "L13",
    file: LEARNER,
    find: "if (newest > 0) this.#finish",
    replace: "if (newest >= 0) this.#finish",
    oracle: "L13 change",
  },
  "epoch-leaver-gets-state": {
    title: "serves its state to a former member: retired keys read what is written later",
    source: "a real bug",
    file: "packages/core/src/replica/epochs/epochs.ts",
    find: "if (this.#hasLeft(from)) port.report",
    replace: "if (from < 0) port.report",
    oracle: "E5 retired keys",
  },
  "epoch-ready-of-other-change": {
    title: "counts a Ready for any change: a member replays the Ready of a change that was replaced",
    source: "E2",
    file: EPOCH_STATE,
    find: " || readyOf(request)?.change !== pending.digest",
  },
  "epoch-step-not-resumed": {
    title: "advances the store after the signer, and not at all after a crash between the two",
    source: SOURCE,
    file: STEPS,
    find: "yield disk.advanceStore();\n  yield disk.advanceSigner();",
    replace: "yield disk.advanceSigner();\n  if (signerAdvances || memory.lost) yield disk.advanceStore();",
  },
  "epoch-step-keeps-keys": {
    title: "keeps its former keys after a rotation, and so takes itself for a former member",
    source: SOURCE,
    file: STEPS,
    find: "yield ports.promoteNextKeys();",
  },
  "epoch-step-leaves-early": {
    title: "removes a former member at the handover, before the new members have the state",
    source: SOURCE,
    file: STEPS,
    find: "ownEpoch < currentEpoch - 1",
    replace: "ownEpoch < currentEpoch",
  },
  "epoch-step-stays-learner": {
    title: "never starts the replica of a member that has fetched the state",
    source: SOURCE,
    file: STEPS,
    find: "else run.queue(this.restart());",
  },
  "epoch-anchor-unchecked": {
    title: "believes a checkpoint without a certificate: one member makes leavers delete the final state",
    source: "L13",
    file: LEARNER,
    find: "return [anchorCheck(this.#options.faults, message)];",
    replace: "return [];",
    oracle: "L13 change",
  },
});

/** Bugs in code that the simulator does not run, or that random plans do not reach. */
const TESTED = plant("destiny", 3, {
  "epoch-own-keys": {
    title: "verifies a handover with the keys that the handover itself names",
    source: "E4",
    file: "packages/client/src/epochs/epoch-chain.ts",
    find: "Checks(checks, this.current)",
    replace: "Checks(checks, readNextDescription(handover))",
    test: ["packages/client/src/epochs/epoch-chain.test.ts", "the keys that it names itself"],
  },
  "epoch-link-outlives": {
    title: "greets with the cluster's identity in every epoch: frames of an ended epoch count in the next",
    source: "E3",
    file: "packages/node/src/host/epochs/guests.ts",
    find: "if (genesis.epoch === undefined) return cluster;",
    replace: "if (cluster.length > 0) return cluster;",
    test: ["packages/node/src/host/epochs/link-name.test.ts", "each epoch has a name of its own"],
  },
  "epoch-advance-repeated": {
    title: "resets the trusted counters when the host repeats an advance",
    source: "S9",
    file: "packages/signer/src/counters/threshsign.ts",
    find: "    if (next.epoch === epoch)\n",
    replace: "    if (next.epoch === epoch && epoch === 0)\n",
    test: ["packages/signer/src/counters/advance.test.ts", "neither a repetition nor a refused advance"],
  },
  "epoch-share-before-durable": {
    title: "sends its share of the handover before the final state is durable",
    source: SOURCE,
    file: "packages/core/src/replica/epochs/epoch-end.ts",
    find: "port.persist(0, draft.own);",
    test: [
      "packages/core/src/replica/epochs/epoch-end.test.ts",
      "a member signs once its final state is saved",
    ],
  },
  "epoch-stale-ready-held": {
    title: "keeps a Ready that is no longer awaited: its host's request for readmission is never proposed",
    source: "a real bug",
    file: "packages/core/src/replica/intake/host-requests.ts",
    find: "if (this.#queue.of(client).some(isInTheWay)) this.#queue.settle(client, timestamp);",
    test: ["packages/core/src/replica/intake/request-handler.test.ts", "a Ready that is no longer awaited"],
  },
  "epoch-ready-served-by-old-request": {
    title:
      "ends the wait for a Ready at any request of its host: a primary blocks a change with old requests",
    source: "a real bug",
    file: "packages/core/src/replica/intake/host-requests.ts",
    find: "request.withClient(name)",
    replace: "request",
    test: [
      LIES,
      "a primary that proposes old requests in place of Ready does not block a change: single-hybster",
    ],
  },
  "epoch-ready-of-first-change-kept": {
    title:
      "keeps a pending change although a later one is accepted: a member that withholds Ready has a veto",
    source: SOURCE,
    file: EPOCH_STATE,
    find: "    this.#changeSerial = serial;\n    this.#hasUncheckpointedChange = true;\n",
    replace:
      "    this.#changeSerial = serial;\n    this.#hasUncheckpointedChange = true;\n    if (this.#pending !== null) return;\n",
    test: [LIES, "a member that withholds Ready"],
  },
  "epoch-guest-in-instances": {
    title: "passes a guest's frames to the instances: retired keys take part in the next epoch",
    source: "E5",
    file: "packages/core/src/replica/replica.ts",
    find: "return from < context.faults.n && orderer",
    replace: "return orderer",
    test: ["lab/testkit/src/epochs/learner.test.ts", "a member takes nothing from a guest"],
  },
  "epoch-guest-as-member": {
    title: "treats a guest's reports and questions like a member's: retired keys pull the log",
    source: "E5",
    file: "packages/core/src/replica/epochs/epochs.ts",
    find: "return message instanceof Forward && !this.#hasLeft(from);",
    replace: "return true;",
    more: [
      {
        file: "packages/core/src/replica/epochs/epochs.ts",
        find: "else if (from >= this.#context.faults.n)",
        replace: "else if (from >= this.#context.faults.n && message instanceof FetchNodes)",
      },
    ],
    test: [LIES, "a former member gets no answer"],
  },
  "epoch-false-expiry": {
    title: "signs that any event has expired: after a change, a lying member makes a reader skip events",
    source: "S17",
    file: "packages/core/src/replica/state/events/event-source.ts",
    find: '(question.type === "expired" ? expired : count)',
    replace: "count",
    test: [LIES, "false clocks, bursts and false answers to reads"],
  },
  "epoch-joiner-serves": {
    title: "offers members a tree whose nodes it has deleted",
    source: "a real bug",
    file: LEARNER,
    find: 'if (this.#options.role === "joining") return;',
    test: ["lab/testkit/src/epochs/learner.test.ts", "a joining machine that has replaced its saved tree"],
  },
});

/** Changes of epoch. */
export const EPOCH_BUGS: readonly PlantedBug[] = [
  ...SIMULATED.map((bug) => ({ ...bug, changes: true })),
  ...TESTED,
];
