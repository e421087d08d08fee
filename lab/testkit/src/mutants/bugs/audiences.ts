import { type PlantedBug, plant } from "../planted-bug.ts";

const source = "docs/design.md#live-queries";
const LIVE = "packages/core/src/replica/reads/live";
const AUDIENCES = `${LIVE}/audiences.test.ts`;
const SIMULATIONS = "lab/check/src/callers/live/traps.slow.test.ts";
const VARIABLES = "lab/testkit/src/shared-results/module-variables.test.ts";
const REALM = "packages/runtime/src/realm";

/** Each bug removes one rule that lets many readers share a result. */
export const AUDIENCE_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "audience-never-divided": {
    title: "keeps an audience together when its query begins to read the caller",
    source,
    file: `${LIVE}/live-runs.ts`,
    find: "result.name === audience.name",
    replace: "result.name === audience.name || audience.functionName !== undefined",
    test: [AUDIENCES, "a query becomes personal"],
  },
  "audience-user-unobserved": {
    title: "does not record that a query has read the id of its user",
    source,
    file: "packages/core/src/replica/execution/invocation/caller-reads.ts",
    find: "onRead(CallerPart.Id);",
    test: [AUDIENCES, "runs for three users"],
  },
  "audience-telling-path": {
    title: "gives a reader's leaf no random number, so that other readers' paths show whether it changes",
    source: "docs/design.md#linearizable-reads",
    file: "packages/client/src/reads/unanimous/bundle-sender.ts",
    find: "this.#cryptography.randomBytes(NONCE_BYTES)",
    replace: "new Uint8Array(NONCE_BYTES)",
    test: [SIMULATIONS, "a path does not show"],
  },
  "audience-telling-push": {
    title: "pushes a result that is the same as before, which shows that hidden data has changed",
    source,
    file: `${LIVE}/live-runs.ts`,
    find: ".filter(({ digest }) => digest !== result.digest)",
    test: [SIMULATIONS, "that its result hides"],
  },
  "audience-hint-not-durable": {
    title: "pushes a hint before the replica's votes for its slot are durable",
    source,
    file: `${LIVE}/live-feeds.ts`,
    find: 'this.#options.outbox.push({ type: "answer", deliver });',
    replace: "deliver();",
    test: [SIMULATIONS, "a crash can take"],
  },
  "audience-kept-data": {
    title: "does not notice that a repeated query skips its reads of the state",
    source: "docs/design.md#the-realm",
    file: `${REALM}/stale-queries.ts`,
    find: "if (one.accesses !== other.accesses) return false;",
    test: [VARIABLES, "a watcher gets the changes"],
  },
  "audience-kept-caller": {
    title: "does not notice that a repeated query skips the read of its caller",
    source: "docs/design.md#the-realm",
    file: `${REALM}/realm-service.ts`,
    find: " + callerReadCount() - readsBefore",
    test: [VARIABLES, "no reader gets the caller"],
  },
  "audience-first-watcher-pays": {
    title: "charges a shared run to its first watcher, whose other queries then hold it up",
    source,
    file: `${LIVE}/run-schedule.ts`,
    find: "run.payer = this.#loads.lightestOf(run.watchers) ?? run.payer;",
    test: [`${LIVE}/run-schedule.test.ts`, "a thousand personal queries"],
  },
  "audience-missed-results-held": {
    title: "holds every result that a slow watcher has missed",
    source,
    file: `${LIVE}/feed.ts`,
    find: "const earlier = this.#release(query);",
    replace: "const earlier = this.#untold.get(query) ?? [];",
    test: [AUDIENCES, "a replica holds one result"],
  },
  "audience-window-ignored": {
    title: "pushes to a watcher that does not read",
    source,
    file: `${LIVE}/live-feeds.ts`,
    find: "else if (feed.outlet.isReady) sends",
    replace: "else sends",
    test: [AUDIENCES, "a replica holds one result"],
  },
  "audience-previous-client-unpushed": {
    title: "pushes no outcomes to a client of the last release",
    source,
    file: `${LIVE}/previous-feeds.ts`,
    find: "feed.carriesOutcomes = request.carriesOutcomes;\n    this.#wait(name, read);",
    replace: "this.#wait(name, read);",
    test: [AUDIENCES, "a client of 0.9.0"],
  },
});
