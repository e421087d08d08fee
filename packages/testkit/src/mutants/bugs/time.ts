import { type PlantedBug, plant } from "../planted-bug.ts";

const AGREED_TIME = "packages/core/src/replica/time/agreed-time.ts";
const SOURCE = "docs/adr/agreed-time.md";
const CLUSTERS = "packages/testkit/src/time/agreed-time.test.ts";
const EXECUTION = "packages/testkit/src/time/execution.test.ts";

/** The agreed time, deferred requests and scheduled commands. */
export const TIME_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "time-of-highest-reading": {
    title: "takes the highest of the agreeing readings: a faulty replica moves the time ahead",
    source: SOURCE,
    file: AGREED_TIME,
    find: "highest - lowest <= tolerance) return lowest;",
    replace: "highest - lowest <= tolerance) return highest;",
    test: [CLUSTERS, "f clocks that are 900 ms ahead"],
  },
  "time-without-tolerance": {
    title: "takes any f + 1 readings: a faulty replica holds the time back",
    source: SOURCE,
    file: AGREED_TIME,
    find: " && highest - lowest <= tolerance",
    replace: " && highest - lowest <= tolerance * Number.MAX_VALUE",
    test: [CLUSTERS, "f clocks that are -3600000 ms ahead"],
  },
  "time-goes-back": {
    title: "lets the time follow clocks that were set back",
    source: SOURCE,
    file: AGREED_TIME,
    find: "this.#now = Math.max(this.#now, agreed);",
    replace: "this.#now = agreed;",
    test: [CLUSTERS, "the time does not go back"],
  },
  "time-of-running-round": {
    title: "gives a request the time of a round whose readings may be older than the request",
    source: SOURCE,
    file: AGREED_TIME,
    find: "this.#isRoundNew ? this.#round : this.#round + 1;",
    replace: "this.#round;",
    test: [EXECUTION, "a request gets no time from readings"],
  },
  "deferred-request-ordered-again": {
    title: "takes a deferred request for a new one when its client repeats it",
    source: "S4",
    file: "packages/core/src/replica/executor.ts",
    find: "time?.deferred.lastOf(client) ?? 0",
    replace: "0",
    test: [EXECUTION, "a client's bundled and pipelined commands"],
  },
  "time-not-in-checkpoint": {
    title: "leaves the round and the deferred requests out of checkpoints",
    source: "S13",
    file: "packages/core/src/replica/tree-form.ts",
    find: "for (const each of this.#directParts) each.flush?.();",
    test: [CLUSTERS, "run once across a restart"],
  },
  "reading-awaited-alone": {
    title: "lets only its own replica wait for a reading: a primary that leaves it out keeps its view",
    source: SOURCE,
    file: "packages/core/src/replica/time/reading-routes.ts",
    find: "if (repeats > 0) return port.broadcast(new Forward(request));",
    test: [CLUSTERS, "a primary that leaves out the reading"],
    protocol: "single-linear-hybster",
  },
}).map((bug) => ({ ...bug, applications: true }));
