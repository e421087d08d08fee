import { type PlantedBug, plant } from "../planted-bug.ts";

const source = "docs/design.md#the-tick";
const REPLICA = "packages/core/src/replica";
const LIVE_TIME = `${REPLICA}/reads/live/live-time.ts`;
const UNIT_TESTS = `${REPLICA}/reads/live/live-time.test.ts`;
const SIMULATIONS = "lab/check/src/callers/live/ticks.slow.test.ts";

/** Bugs in the time that live queries get. */
export const TICK_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "tick-old-first-time": {
    title: "gives the first watcher of an idle cluster the last agreed time",
    source,
    file: LIVE_TIME,
    find: "this.#age > TICK_LIMITS.period ? this.#millis : null",
    replace: "null",
    test: [SIMULATIONS, "after an idle day"],
  },
  "tick-kept-result": {
    title: "keeps a result with the time when the ticks end",
    source,
    file: LIVE_TIME,
    find: "this.#isLeader = false;\n    this.#parts.onChanged();",
    replace: "this.#isLeader = false;",
    test: [SIMULATIONS, "after an idle day"],
  },
  "tick-not-awaited": {
    title: "tells watchers that their query needs a slot while the first tick is under way",
    source,
    file: `${REPLICA}/reads/live/live-runs.ts`,
    find: "if (result.awaitsTime) return 0;",
    test: [SIMULATIONS, "wait for one tick"],
  },
  "tick-all-lead": {
    title: "goes on ticking beside another replica",
    source,
    file: LIVE_TIME,
    find: " && coordinator >= this.#context.self",
    test: [UNIT_TESTS, "of two replicas that tick"],
  },
  "tick-put-off": {
    title: "lets a proposer with old readings put off the tick",
    source,
    file: LIVE_TIME,
    find: " && !this.#isTooOld",
    test: [UNIT_TESTS, "old readings"],
  },
  "tick-before-due-commands": {
    title: "gives a run a time whose scheduled commands have not run",
    source,
    file: LIVE_TIME,
    find: 'this.#time.commands.holdsTime ? "awaited" : ',
    test: [UNIT_TESTS, "scheduled commands"],
  },
  "tick-for-single-reads": {
    title: "answers a single read with the time of a watcher's result",
    source,
    file: `${REPLICA}/reads/live/shared-results.ts`,
    find: " || (query.isSingle && parts & CallerPart.Time)",
    test: [SIMULATIONS, "a single read"],
  },
  "tick-shared-numbers": {
    title: "draws the same random numbers for all watchers",
    source,
    file: `${REPLICA}/execution/invocation/running-invocation.ts`,
    find: ".digest(this.caller)",
    test: [SIMULATIONS, "random numbers"],
  },
});
