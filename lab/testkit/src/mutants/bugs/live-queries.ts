import { type PlantedBug, plant } from "../planted-bug.ts";

const LIVE = "docs/design.md#live-queries";
const SUBSCRIPTION = "packages/client/src/live/subscription.ts";
const SUBSCRIPTION_TESTS = "packages/client/src/live/subscription.test.ts";
const QUERY_HINTS = "packages/client/src/live/query-hints.ts";
const PUSH_MESSAGES = "packages/core/src/wire/clients/feed-keys.ts";
const REPLICA = "packages/core/src/replica/reads/live";
const LISTS = "packages/destiny/src/live";
const SIMULATIONS = "lab/check/src/callers/live";

/** Bugs of live queries. */
export const LIVE_QUERY_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "live-one-source": {
    title: "takes hints from one replica alone",
    source: LIVE,
    file: "packages/client/src/live/hint-sources.ts",
    find: "this.#client.reader.cluster.faults.oneCorrect",
    replace: "1",
    oracle: "L12 readers",
  },
  "live-new-key-unnoticed": {
    title: "does not run a live query again when a key is added to a range that it has read",
    source: LIVE,
    file: `${REPLICA}/dependencies.ts`,
    find: "this.#byIndex.get(index)?.readersOf(key).forEach(this.#outdate);",
    oracle: "L12 readers",
  },
  "live-queries-not-registered-again": {
    title: "opens a further feed without the queries that exist already",
    source: LIVE,
    file: "packages/client/src/live/hint-sources.ts",
    find: "queries: () => this.#listener.queries(),",
    replace: "queries: () => (this.#left.size > 0 ? [] : this.#listener.queries()),",
    oracle: "L12 readers",
  },
  "live-late-read-counts": {
    title: "shows a push while a read is under way, whose result is older",
    source: LIVE,
    file: SUBSCRIPTION,
    find: "if (this.#isReading || this.#hasFailed || this.#subscribers.size === 0) return;",
    replace: "if (this.#hasFailed || this.#newcomers.size > 0) return;",
    test: [SUBSCRIPTION_TESTS, "a result does not go back"],
  },
  "live-change-back-unnoticed": {
    title: "does not read again while a replica's last hint contradicts the result",
    source: LIVE,
    file: SUBSCRIPTION,
    find: "if (replica !== undefined) void this.#read({ replica, isOverdue: true });",
    test: [SUBSCRIPTION_TESTS, "a change back is noticed"],
  },
  "live-shared-despite-caller": {
    title: "shares a run that has read its caller",
    source: LIVE,
    file: `${REPLICA}/shared-results.ts`,
    find: "runner.callerReads | ",
    oracle: "S22 one state",
  },
  "live-shared-despite-roles": {
    title: "shares a run that has read the roles among users with other roles",
    source: LIVE,
    file: "packages/core/src/replica/execution/invocation/caller-reads.ts",
    find: "if (parts & CallerPart.Roles) text += JSON.stringify(user?.roles ?? null);",
    users: true,
    oracle: "S22 one state",
  },
  "live-feed-outlasts-roles": {
    title: "keeps a watcher in its audience when its roles change",
    source: LIVE,
    file: "packages/core/src/replica/reads/read-router.ts",
    find: "if (!isOnlyRenewed) this.live.onKeyChanged(key);",
    test: ["lab/testkit/src/users/replicas.test.ts", "a live feed outlasts a renewal"],
  },
  "live-reader-unchecked": {
    title: "sends a shared result without checking that its reader may still read",
    source: LIVE,
    file: `${REPLICA}/live-feeds.ts`,
    find: "if (this.#options.readerOf(feed.client) === null) this.#refuse(feed);",
    replace: "if (false) this.#refuse(feed);",
    test: [`${REPLICA}/audiences.test.ts`, "is revoked, the shared run goes on"],
  },
  "live-f-pushes-suffice": {
    title: "shows a result that f replicas have pushed",
    source: LIVE,
    file: QUERY_HINTS,
    find: "witnesses.size < this.#oneCorrect()",
    replace: "witnesses.size < this.#oneCorrect() - 1",
    oracle: "S22 one state",
  },
  "live-push-below-floor": {
    title: "counts a push of a state before that of the shown result",
    source: LIVE,
    file: QUERY_HINTS,
    find: "return isBefore(this.#floors.get(replica) ?? this.#otherFloor, hint);",
    replace: "return hint.seq > 0;",
    oracle: "S19 call order",
  },
  "live-old-position-unsuspected": {
    title: "keeps the feed of a replica that names each new result for an old position",
    source: LIVE,
    file: QUERY_HINTS,
    find: "    return this.#byDigest();",
    replace:
      "    return new Map([...this.#hints.values()].flat().map(({ digest }) => [digest, new Map([...this.#hints].filter(([, all]) => all.some((each) => each.digest === digest)))]));",
    test: [SUBSCRIPTION_TESTS, "a replica that names the new result for an old position"],
  },
  "live-bytes-unchecked": {
    title: "shows pushed bytes without comparing them with the agreed digest",
    source: LIVE,
    file: SUBSCRIPTION,
    find: " && digestOf(each) === digest",
    test: [`${SIMULATIONS}/live-queries.slow.test.ts`, "a lying replica"],
  },
  "live-mac-unchecked": {
    title: "takes a push whatever its MAC is",
    source: LIVE,
    file: PUSH_MESSAGES,
    find: "new Reader(push.certificate).digest() !== mac(push.question) || ",
    test: [`${SIMULATIONS}/live-queries.slow.test.ts`, "a lying gateway"],
  },
  "live-dropped-push-unnoticed": {
    title: "takes a push that is not its feed's next",
    source: LIVE,
    file: PUSH_MESSAGES,
    find: "input.u48() !== received",
    replace: "input.u48() < 0",
    test: [`${SIMULATIONS}/live-queries.slow.test.ts`, "a lying gateway"],
  },
  "live-no-common-slots": {
    title: "runs a query under load at slots that each replica chooses by itself",
    source: LIVE,
    file: `${REPLICA}/run-schedule.ts`,
    find: "Math.ceil((slots.first + run.phase) / period) * period - run.phase",
    replace: "plan.slot || slots.first + Math.floor(intervalSlots)",
    test: [`${SIMULATIONS}/overload.slow.test.ts`, "under overload"],
  },
  "live-interval-beyond-budget": {
    title: "plans an organisation's runs more often than its budget allows, so that they miss their slots",
    source: LIVE,
    file: `${REPLICA}/run-schedule.ts`,
    find: "this.#runLoads.ownTicksOf(payer)",
    replace: "0",
    test: [`${REPLICA}/run-schedule.test.ts`, "the budget of"],
  },
  "live-list-shows-gap": {
    title: "shows a list although one of its pages lacks the end of its range",
    source: "docs/design.md#live-lists",
    file: `${LISTS}/page-ranges.ts`,
    find: "pages.every(({ next }) => next === null)",
    replace: "true",
    test: [`${LISTS}/live-lists.slow.test.ts`, "under random writes"],
  },
  "live-list-end-moves": {
    title: "lets a new entry push the last one off a list",
    source: "docs/design.md#live-lists",
    file: `${LISTS}/page-ranges.ts`,
    find: "!isSameCursor(page.next, end.cursor)",
    replace: "false",
    test: [`${LISTS}/live-lists.slow.test.ts`, "under random writes"],
  },
}).map((bug) => ({ ...bug, callers: true }));
