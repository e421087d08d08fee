import { type PlantedBug, plant } from "../planted-bug.ts";

const BLAME = "packages/core/src/ordering/suspicion/blame.ts";
const DQBFT_FOLDER = "packages/core/src/ordering/dqbft";
const FAILURE_DETECTOR = `${DQBFT_FOLDER}/failure-detector.ts`;
const GRACE = `${DQBFT_FOLDER}/evidence-review.ts`;
const REINSTATEMENT = `${DQBFT_FOLDER}/reinstatement.ts`;
const VOTING_RULES = `${DQBFT_FOLDER}/voting-rules.ts`;
const WATCH = "packages/core/src/ordering/suspicion/watch.ts";
const COMPLAINTS = "packages/core/src/ordering/suspicion/complaints.ts";
const STOPWATCHES = "packages/core/src/ordering/suspicion/stopwatches.ts";
const VIEW_CHANGES = "lab/testkit/src/attacks/view-changes.test.ts";

/** DQBFT under faults, who is to blame and who comes back: variants of dqbft.md 14. */
export const BLAME_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "t-d-in-foreign-views": {
    title: "expects a substitute to propose commands, and replaces it because it may not",
    source: "dqbft.md 14, T_D in foreign views (H25)",
    file: FAILURE_DETECTOR,
    find: "isDown && this.#isLedByCoordinator(coordinator)",
    replace: "isDown",
    test: ["lab/testkit/src/attacks/home.test.ts", "H25: a dead home whose clients do not move"],
  },
  "accuses-present-view": {
    title: "a complaint counts against whatever view there is when it comes",
    source: "dqbft.md 14, accusing the current view (H24)",
    file: WATCH,
    find: "if (complaint.view < agreement.view || agreement.decided - complaint.decided > period) return;",
    replace: "if (agreement.decided - complaint.decided > period) return;",
    more: [
      {
        file: WATCH,
        find: "agreement.suspect(lowest + 1);",
        replace: "agreement.suspect(Math.max(lowest, agreement.view) + 1);",
      },
      {
        file: COMPLAINTS,
        find: "if (complaint.view >= view) complaints.push(complaint);",
        replace: "if (view >= 0) complaints.push(complaint);",
      },
      {
        file: COMPLAINTS,
        find: "if (complaint.view < view) this.#bySigner?.delete(signer);",
        replace: "if (complaint.view < view - 99) this.#bySigner?.delete(signer);",
      },
    ],
    test: ["lab/testkit/src/attacks/home.test.ts", "H24"],
  },
  "suspects-on-one-complaint": {
    title: "leaves a view on a single replica's complaint",
    source: "H24; hybster.md 6.6",
    file: WATCH,
    find: "if (complaints.length < this.#context.faults.oneCorrect) return;",
    replace: "if (complaints.length < 1) return;",
    test: ["lab/testkit/src/attacks/home.test.ts", "H24: one replica's false alarm"],
  },
  "complaints-never-fade": {
    title: "believes complaints for ever",
    source: "H24",
    file: COMPLAINTS,
    find: "if (stored.ticksLeft < 0) this.#bySigner?.delete(signer);",
    test: ["packages/core/src/ordering/suspicion/suspicion.test.ts", "at rest no timer runs: none at first"],
  },
  "complains-behind": {
    title: "accuses others while it is itself behind a stable checkpoint",
    source: "dqbft.md 8, who may complain",
    file: BLAME,
    find: "const behind = this.#options.behind();",
    replace: "const behind = this.#options.behind() && this.#isTimerSet;",
    test: [
      "packages/core/src/ordering/suspicion/suspicion.test.ts",
      "a lagging replica makes no complaints of its",
    ],
  },
  "decisions-untimed": {
    title: "waits for ever for a slot that is proposed and never decided",
    source: "dqbft.md 8, T_C and T_OC",
    file: WATCH,
    find: "if (awaited > 0) this.start(Duty.Decision, awaited);",
    test: ["lab/testkit/src/attacks/coordinator.test.ts", "H14, H22 (n2)"],
  },
  "order-untimed": {
    title: "waits for ever for an O-primary that orders nothing",
    source: "dqbft.md 8, T_O",
    file: FAILURE_DETECTOR,
    find: "watch.start(Duty.Order, instance, ORDER_SLOTS_MAX + turn);",
    replace: "watch.stop(Duty.Order, ORDER_SLOTS_MAX + turn);",
    test: ["lab/testkit/src/attacks/order.test.ts", "the O-primary crashes: D-instances go on"],
  },
  "proposals-untimed": {
    title: "waits for ever for a coordinator that is down",
    source: "dqbft.md 8, T_D",
    file: FAILURE_DETECTOR,
    find: "this.#watch(coordinator).start(Duty.Proposal);",
    replace: "return;",
    test: ["lab/testkit/src/attacks/coordinator.test.ts", "H17, adversary (n)"],
  },
  "fill-untimed": {
    title: "waits for ever for a slot that is ordered and not disseminated",
    source: "dqbft.md 8, T_fill",
    file: FAILURE_DETECTOR,
    find: "if (slot > 0) watch.start(Duty.Fill, slot);",
    test: ["lab/testkit/src/attacks/coordinator.test.ts", "H2: a slot that is ordered"],
  },
  "t-o-on-full-window": {
    title: "blames the O-primary for ordering nothing while its window is full",
    source: "dqbft.md 14, T_O on a full O-window (H23)",
    file: FAILURE_DETECTOR,
    find: "log.accepted >= low + proposalWindowOf(context.parameters.orderWindow)",
    replace: "log.accepted < low - proposalWindowOf(context.parameters.orderWindow)",
    test: ["lab/testkit/src/attacks/order.test.ts", "H23 (n3)"],
  },
  "whole-window-proposed": {
    title:
      "proposes to the end of its window, which is beyond that of backups that are told of the checkpoint later",
    source: "a real bug of this program: SBFT under load stood still for seconds",
    file: "packages/core/src/kernel/containers/slot-ring.ts",
    find: "return window - Math.floor(window / 4);",
    replace: "return window;",
    test: ["lab/testkit/src/sbft-cluster.slow.test.ts", "leaves the last quarter of its window free"],
    protocol: "single-sbft",
    replicas: 4,
  },
  "paused-row-counts": {
    title: "time passes for what a full window keeps waiting",
    source: "H23",
    file: STOPWATCHES,
    find: "if (!this.paused) this.#elapsedTicks += 1;",
    replace: "this.#elapsedTicks += 1;",
    test: ["packages/core/src/ordering/suspicion/suspicion.test.ts", "H23: a pause keeps"],
  },
  "no-grace": {
    title: "accuses the O-primary at once of headers whose view has just ended",
    source: "dqbft.md 4.3, grace (H3)",
    file: GRACE,
    find: 'if (state === "over") return accuse(instances.orderInstance, instances.order.view);',
    replace:
      "if (state !== undefined || header.view < standing.view) return accuse(instances.orderInstance, instances.order.view);",
    test: [`${DQBFT_FOLDER}/evidence-review.test.ts`, "H3"],
  },
  "endless-grace": {
    title: "never accuses an O-primary that goes on using headers of views that have ended",
    source: "dqbft.md 4.3, grace (H3)",
    file: GRACE,
    find: 'this.#gracePeriods.set(instance, state === "shown" ? "waiting" : "over");',
    replace: 'this.#gracePeriods.set(instance, state === "over" ? "over" : "waiting");',
    test: [`${DQBFT_FOLDER}/evidence-review.test.ts`, "H3"],
  },
  "no-reinstatement": {
    title: "never asks for its D-instance back",
    source: "dqbft.md 14, no reinstatement; DQBFT 3.2.5",
    file: REINSTATEMENT,
    find: "port.broadcast(new Rejoin({ nonce: this.#nonce }));",
    replace: "void Rejoin;",
    test: [VIEW_CHANGES, "a coordinator gets its D-instance back in a cluster where nobody asks anything"],
  },
  "reinstatement-lacks-voters": {
    title: "never joins the replicas that have left a substitute's view, and whose votes the home needs",
    source: "a real bug of this program; dqbft.md 6",
    file: REINSTATEMENT,
    find: "if (this.#options.joinComplaints(instance)) this.#grant(instance).start();",
    test: ["lab/testkit/src/attacks/home.test.ts", "6: a home returns although"],
  },
  "reinstatement-taken-for-granted": {
    title: "stops asking for its D-instance before it has entered its own view",
    source: "a real bug of this program; dqbft.md 6",
    file: REINSTATEMENT,
    find: " && !this.#isBetweenViews(self)",
    test: ["lab/testkit/src/attacks/home.test.ts", "6: a home returns although"],
  },
  "own-complaint-too-far-ahead": {
    title: "ignores the complaint of a coordinator that is alone and more than f views ahead",
    source: "a real bug of this program; dqbft.md 8",
    file: FAILURE_DETECTOR,
    find: "configurationOf(view, n) > configurationOf(agreement.view, n)",
    replace: "view > agreement.view + context.faults.f",
    test: ["lab/testkit/src/attacks/home.test.ts", "8: a home returns that is alone"],
  },
  "reinstated-by-one": {
    title: "gives a D-instance back on one replica's word",
    source: "dqbft.md 6; DQBFT 3.2.5",
    file: REINSTATEMENT,
    find: "if (equal.length < faults.oneCorrect) return;",
    replace: "if (equal.length < 1) return;",
    test: [`${DQBFT_FOLDER}/reinstatement.test.ts`, "f + 1 equal confirmations are sent to"],
  },
  "reinstated-into-foreign-view": {
    title: "takes a word for a view that is not the home's",
    source: "dqbft.md 6",
    file: REINSTATEMENT,
    find: "if (instance >= n || view % n !== 0 || view <= this.#newestView(instance)) return;",
    replace: "if (instance >= n || view <= this.#newestView(instance)) return;",
    test: [
      `${DQBFT_FOLDER}/reinstatement.test.ts`,
      "confirmations for another replica's views, past views and",
    ],
  },
  "reinstated-between-views": {
    title: "gives a D-instance back that is between views: those who could open one are skipped",
    source: "dqbft.md 6; destiny, 7: 358",
    file: REINSTATEMENT,
    find: "return !this.#options.instances.of(instance).active;",
    replace: "return false;",
    test: [`${DQBFT_FOLDER}/reinstatement.test.ts`, "between views is not given back"],
  },
  "health-needs-traffic": {
    title: "reinstates only a replica that has executed more than the last checkpoint",
    source: "dqbft.md 14, health needing traffic (H25)",
    file: REINSTATEMENT,
    find: "if (executed < this.#stableSlot || !this.#mayGrant(from)) return;",
    replace: "if (executed <= this.#stableSlot || !this.#mayGrant(from)) return;",
    test: [VIEW_CHANGES, "a coordinator gets its D-instance back in a cluster where nobody asks anything"],
  },
  "commands-in-foreign-views": {
    title: "lets a substitute propose commands in another's D-instance",
    source: "dqbft.md 4.1, a substitute none but the no-op",
    file: VOTING_RULES,
    find: "return view % n === 0 || commands === 0;",
    replace: "return view % n >= 0 || commands === 0;",
    test: ["lab/testkit/src/attacks/home.test.ts", "H25: a substitute that proposes a command"],
  },
});
