import { type PlantedBug, plant } from "../planted-bug.ts";

const PRESIDING = "packages/core/src/agreement/shared/trusted/new-view-builder.ts";
const DEPARTING = "packages/core/src/agreement/shared/trusted/view-change-builder.ts";
const LINEAGE = "packages/core/src/agreement/shared/trusted/new-view-store.ts";
const CHANGER = "packages/core/src/agreement/shared/trusted/view-changer.ts";
const DEPARTURES = "packages/core/src/agreement/shared/trusted/view-change-store.ts";
const ORDERING = "packages/core/src/agreement/shared/trusted/ordering.ts";
const LOST_LOG = "lab/testkit/src/faults/lost-log.slow.test.ts";
const VIEW_CHANGE_MOMENTS = "lab/testkit/src/agreement/view-change-moments.slow.test.ts";

/** What makes a correct replica's departures invalid for good, or a view change end nowhere: the liveness variants. */
export const VIEW_CHANGE_LIVENESS_BUGS: readonly PlantedBug[] = plant("single-linear-hybster", 3, {
  "lost-prepares-not-pulled": {
    title: "a replica that lost its log never completes its ViewChange",
    source: "hybster.md 10.3",
    file: CHANGER,
    find: "    this.#viewChangeBuilder.recoverLostPrepares();\n",
    test: [LOST_LOG, "values arrive without their Prepares"],
  },
  "lost-prepares-behind-draft": {
    title: "a primary that lost its log keeps a refused draft in place of its certified Prepare",
    source: "hybster.md 10.3",
    file: ORDERING,
    find: "if (!slot.certified && (known.digest",
    replace: "if (false && (known.digest",
    test: [LOST_LOG, "replaces its draft by the Prepare"],
  },
  "lost-prepares-dropped": {
    title: "a primary that lost its log drops its Prepares that arrive before its NewView",
    source: "hybster.md 10.3",
    file: ORDERING,
    find: "=== this.context.self) this.refused();\n    const wanted",
    replace: "=== this.context.self) return this.refused();\n    const wanted",
    test: [LOST_LOG, "keeps its Prepares that arrive before its NewView"],
  },
  "view-set-back": {
    title: "an older NewView sets its view back",
    source: "hybster.md 14, view set back by an older NewView",
    file: CHANGER,
    find: "const entering = view >= position.view;",
    replace: "const entering = view >= 0;",
  },
  "checkpoint-not-taken-over": {
    title: "does not take over the checkpoint of a NewView whose state it has not",
    source: "hybster.md 14, ls not taken over",
    file: CHANGER,
    find: "    this.#views.adopt(base.newView?.anchor ?? null);\n    if (entering) {",
    replace: "    if (entering) {",
    test: [
      VIEW_CHANGE_MOMENTS,
      "a replica enters a view from a checkpoint that it did not have, and leaves it again",
    ],
  },
  "departure-not-durable": {
    title: "certifies a departure that is in no log: after a crash it cannot be made again",
    source: "hybster.md 14, link certificate lost without re-issue",
    file: DEPARTING,
    find: "      this.#views.save();\n",
    test: [
      "lab/testkit/src/agreement/linear-hybster.slow.test.ts",
      "linear-hybster, n = 3: whoever crashes at whatever moment of a view change",
    ],
  },
  "primary-leaves-half-open": {
    title: "a new primary leaves between its first re-proposal and its NewView",
    source: "hybster.md 14, leader leaves between re-certification and NewView",
    file: CHANGER,
    find: "if (this.#newViewBuilder.opening !== null) this.#postponedView = Math.max(this.#postponedView, to);\n    else if (to > this.#position.view) {",
    replace: "if (to > this.#position.view) {",
    more: [
      {
        file: CHANGER,
        find: "this.#ordering.voting.busy || this.#viewChangeBuilder.busy || this.#newViewBuilder.opening !== null;",
        replace: "this.#ordering.voting.busy || this.#viewChangeBuilder.busy;",
      },
    ],
    test: [
      VIEW_CHANGE_MOMENTS,
      "a primary that has to leave while it opens its view completes what it has begun",
    ],
  },
  "base-before-bodies": {
    title: "makes a NewView its base before it has the values that it proposes again",
    source: "hybster.md 14, base before bodies",
    file: "packages/core/src/agreement/shared/trusted/new-view-review.ts",
    find: "return missing.length === 0;",
    replace: "return missing.length >= 0;",
    test: [
      "lab/testkit/src/agreement/hybster-attacks.test.ts",
      "linear-hybster.md 6: what a faulty replica lists",
    ],
  },
  "older-new-views-discarded": {
    title: "forgets the NewViews that its base's validity rests on",
    source: "hybster.md 14, older NewViews discarded",
    file: LINEAGE,
    find: "      for (const viewChange of known.newView.viewChanges) open.push(viewChange.base);\n",
    test: [
      "lab/testkit/src/agreement/linear-hybster.slow.test.ts",
      "linear-hybster, n = 3: one that slept through views",
    ],
  },
  "links-kept-on-new-base": {
    title: "keeps the steps of its counter from before the base when the base moves",
    source: "hybster.md 6.5, re-basing",
    file: DEPARTING,
    find: "this.#chain = entered ? [] : this.#chain.filter(({ to }) => to > view);",
    replace: "this.#chain = this.#chain.filter(({ to }) => to > 0 || (entered && view < 0));",
  },
  "departure-not-resent": {
    title: "says once that it leaves: if that is lost, nobody follows",
    source: "hybster.md 6.6",
    file: CHANGER,
    find: "if (!this.#position.active && isDue) this.#context.port.broadcast(current);",
    replace: "void current;",
  },
  "no-next-view": {
    title: "waits for ever for a primary that does not open its view",
    source: "hybster.md 6.6, T'",
    file: CHANGER,
    find: "    this.#timer.failed();\n    this.leave(view + 1);",
    replace: "    this.#timer.failed();",
    test: [
      "lab/testkit/src/agreement/linear-hybster.slow.test.ts",
      "linear-hybster, n = 3: views whose NewView",
    ],
  },
  "joins-on-one": {
    title: "follows any single replica into a higher view",
    source: "hybster.md 6.6, join on f + 1",
    file: DEPARTURES,
    find: "return higher.length >= this.#oneCorrect ? (higher[0]?.to ?? null) : null;",
    replace: "return higher.length >= 1 ? (higher[0]?.to ?? null) : null;",
    test: [
      "lab/testkit/src/agreement/linear-hybster.slow.test.ts",
      "linear-hybster, n = 3: f replicas force nothing",
    ],
  },
  "never-joins": {
    title: "follows nobody into a higher view: it leaves only by its own clock",
    source: "hybster.md 6.6, join on f + 1",
    file: DEPARTURES,
    find: "return higher.length >= this.#oneCorrect ? (higher[0]?.to ?? null) : null;",
    replace: "return higher.length > 1024 ? (higher[0]?.to ?? null) : null;",
    test: [VIEW_CHANGE_MOMENTS, "f + 1 replicas that leave a view take its next primary along"],
  },
  "new-view-not-fetched": {
    title: "does not ask for a NewView that has passed it by",
    source: "hybster.md 6.2.2",
    file: CHANGER,
    find: "    fetcher.view(view, from);\n",
    replace: "    if (from < 0) fetcher.view(view, from);\n",
  },
  "opening-not-durable": {
    title:
      "a new primary certifies its re-proposals before its choice is durable: after a crash it may choose otherwise",
    source: "hybster.md 6.4",
    file: PRESIDING,
    find: "    this.#views.save();\n",
    test: [VIEW_CHANGE_MOMENTS, "a primary that crashes while it opens its view keeps to its choice"],
  },
  "share-before-base": {
    title:
      "votes in a view before its log knows that it is the base: after a crash its counter is ahead of what it can show",
    source: "hybster.md 14, share before the base moves; 3",
    file: CHANGER,
    find: "    this.#views.save();\n    if (entering) this.#context.superior.entered(base.standing);",
    replace: "    if (entering) this.#context.superior.entered(base.standing);",
    test: [
      "lab/testkit/src/agreement/hybster-bounds.test.ts",
      "hybster.md 3 and 14: who crashes as it votes",
    ],
  },
  "void-departure-shown": {
    title: "shows a departure that its counter has just proven wrong, and has it in its log",
    source: "hybster.md 12, the ViewChange that a correct replica would send now is valid",
    file: DEPARTING,
    find: "this.#ownChange = isVoid ? null : own;",
    replace: "this.#ownChange = own;",
    more: [
      {
        file: DEPARTING,
        find: "    if (isVoid) return true;\n",
        replace: "    this.#isOutdated = isVoid;\n",
      },
    ],
    test: [
      "lab/testkit/src/agreement/hybster-departures.test.ts",
      "what a correct replica leaves with is valid",
    ],
  },
});
