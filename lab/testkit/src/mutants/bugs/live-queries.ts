import { type PlantedBug, plant } from "../planted-bug.ts";

const LIVE = "docs/design.md#live-queries";
const SUBSCRIPTION = "packages/client/src/live/subscription.ts";
const SUBSCRIPTION_TESTS = "packages/client/src/live/subscription.test.ts";
const QUERY_HINTS = "packages/client/src/live/query-hints.ts";
const HINT_FEED = "packages/client/src/live/hint-feed.ts";
const FEED_TESTS = "packages/client/src/live/hint-feed.test.ts";
const FEED_KEYS = "packages/core/src/wire/clients/feed-keys.ts";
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
    test: ["packages/client/src/live/hint-sources.test.ts", "after a change of the coordinator"],
  },
  "live-new-key-unnoticed": {
    title: "does not run a live query again when a key is added to a range that it has read",
    source: LIVE,
    file: `${REPLICA}/dependencies.ts`,
    find: "this.#byIndex.get(index)?.readersOf(key).forEach(this.#outdate);",
    test: [`${REPLICA}/live-feeds.slow.test.ts`, "after each random command"],
  },
  "live-queries-not-registered-again": {
    title: "opens a further feed without the queries that exist already",
    source: LIVE,
    file: "packages/client/src/live/hint-sources.ts",
    find: "      queries,\n",
    replace: "queries: this.#left.size > 0 ? new Map() : queries,",
    test: [`${SIMULATIONS}/first-results.slow.test.ts`, "after a restart of all replicas"],
  },
  "live-late-read-counts": {
    title: "shows a push while a read is under way, whose result is older",
    source: LIVE,
    file: SUBSCRIPTION,
    find: "if (this.#isReading || audience.isEmpty) return;",
    replace: "if (audience.isEmpty) return;",
    test: [SUBSCRIPTION_TESTS, "a result does not go back"],
  },
  "live-change-back-unnoticed": {
    title: "does not read again while a replica's last hint contradicts the result",
    source: LIVE,
    file: SUBSCRIPTION,
    find: "mayBeLate ? this.hints.overdue(this.#shown, graceSeconds) : undefined",
    replace: "undefined",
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
    find: "this.#options.readerOf(feed.client) === null",
    replace: "false",
    test: [`${REPLICA}/audiences.test.ts`, "is revoked, the shared run goes on"],
  },
  "live-f-pushes-suffice": {
    title: "shows a result that f replicas have pushed",
    source: LIVE,
    file: QUERY_HINTS,
    find: "witnesses.size >= this.#oneCorrect()",
    replace: "witnesses.size >= this.#oneCorrect() - 1",
    test: [SUBSCRIPTION_TESTS, "equal pushes of f"],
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
    find: "return hint !== undefined && (",
    replace: "return this.#hints.get(replica)?.at(-1)?.digest === digest || hint !== undefined && (",
    test: [SUBSCRIPTION_TESTS, "a replica that names the new result for an old position"],
  },
  "live-bytes-unchecked": {
    title: "shows pushed bytes without comparing them with the agreed digest",
    source: LIVE,
    file: QUERY_HINTS,
    find: " && digestOfAll(pieces) === digest",
    test: [`${SIMULATIONS}/live-queries.slow.test.ts`, "a lying replica"],
  },
  "live-mac-unchecked": {
    title: "takes a push whatever its MAC is",
    source: LIVE,
    file: FEED_KEYS,
    find: "=== this.#nextCode(message)",
    replace: '!== this.#nextCode(message) + "?"',
    test: [`${SIMULATIONS}/live-queries.slow.test.ts`, "a lying gateway"],
  },
  "live-dropped-push-unnoticed": {
    title: "takes a push that is not its feed's next",
    source: LIVE,
    file: FEED_KEYS,
    find: "out.u48(this.count).raw",
    replace: "out.raw",
    test: [FEED_TESTS, "a push that is"],
  },
  "live-feed-key-repeats": {
    title: "gives a repeated request for a feed the same key, so that a gateway can mix two feeds",
    source: LIVE,
    file: FEED_KEYS,
    find: ".u48(serial).raw(request)",
    replace: ".raw(request)",
    test: [FEED_TESTS, "a repeated request opens a feed with another key"],
  },
  "live-dropped-message-unnoticed": {
    title: "takes signs of life from a replica that has not got the client's last query",
    source: LIVE,
    file: HINT_FEED,
    find: "push.handled >= this.#awaitedMessages",
    replace: "true",
    test: [FEED_TESTS, "signs of life count only"],
  },
  "live-sync-without-barrier": {
    title: "answers a sync from the replica's state as it is",
    source: LIVE,
    file: `${REPLICA}/sync-barriers.ts`,
    find: "isFound: false,",
    replace: "isFound: true,",
    test: [`${SIMULATIONS}/first-results.slow.test.ts`, "a first result contains every write"],
  },
  "live-sync-by-any-barrier": {
    title: "ends a sync at a barrier that was made before it",
    source: LIVE,
    file: `${REPLICA}/sync-barriers.ts`,
    find: "numbersOfBarrier(request).includes(secret)",
    replace: "numbersOfBarrier(request).length > 0",
    test: [`${REPLICA}/sync-barriers.test.ts`, "only the barrier with its secret"],
  },
  "live-hint-before-sync": {
    title: "counts a hint from before the sync for a first result",
    source: LIVE,
    file: QUERY_HINTS,
    find: "return hint.syncNumber >= this.#syncNumber;",
    replace: "return true;",
    test: [SUBSCRIPTION_TESTS, "a later subscriber gets no outcome until"],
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
