import { type PlantedBug, plant } from "../planted-bug.ts";

const AGREED_TIME = "packages/core/src/replica/execution/time/agreed-time.ts";
const AGREEMENT = "packages/core/src/replica/execution/time/agreement.ts";
const CLOCK_READER = "packages/core/src/replica/clock/clock-reader.ts";
const LOCAL_CLOCK = "packages/core/src/replica/execution/time/local-clock.ts";
const LEASES = "lab/testkit/src/time/leases.test.ts";
const READS = "docs/design.md#reads";
const SOURCE = "docs/design.md#the-agreed-time";
const CLUSTERS = "lab/testkit/src/time/agreed-time.slow.test.ts";
const EXECUTION = "lab/testkit/src/time/execution.test.ts";
const SCHEDULED_WORK = "lab/testkit/src/time/scheduled-work.test.ts";

/** The agreed time, deferred requests and scheduled commands; peers that lie in certified reads. */
export const TIME_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "time-of-highest-reading": {
    title: "takes the highest of the agreeing readings: a faulty replica moves the time ahead",
    source: SOURCE,
    file: AGREEMENT,
    find: "return { clock, offset };",
    replace: "return { clock: (descending[first] as CountedReading).clock, offset };",
    test: [CLUSTERS, "f clocks that are 900 ms ahead"],
  },
  "time-without-tolerance": {
    title: "takes any f + 1 readings: a faulty replica holds the time back",
    source: SOURCE,
    file: AGREEMENT,
    find: ".clock - clock > rule.toleranceMillis)",
    replace: ".clock - clock > Number.MAX_VALUE)",
    test: [CLUSTERS, "f clocks that are -3600000 ms ahead"],
  },
  "time-goes-back": {
    title: "lets the time follow clocks that were set back",
    source: SOURCE,
    file: AGREED_TIME,
    find: "this.#now = Math.max(this.#now, agreed.clock);",
    replace: "this.#now = agreed.clock;",
    test: [CLUSTERS, "does not go back when all clocks do"],
  },
  "time-goes-back-in-batch": {
    title: "lets the time follow a batch whose clocks were set back",
    source: SOURCE,
    file: AGREED_TIME,
    find: "this.#now = Math.max(this.#now, clock);",
    replace: "this.#now = clock;",
    test: [CLUSTERS, "does not go back when all clocks do"],
  },
  "time-of-running-round": {
    title: "gives a request the time of a round whose readings may be older than the request",
    source: SOURCE,
    file: AGREED_TIME,
    find: "this.#isRoundNew ? this.#round : this.#round + 1;",
    replace: "this.#round;",
    test: [EXECUTION, "a request gets no time from readings"],
  },
  "scheduled-work-unbounded": {
    title: "counts no work of scheduled commands: one account's flood stops all calls",
    source: "docs/design.md#scheduled-work",
    file: "packages/core/src/replica/execution/run-scheduled.ts",
    find: "budgets?.spend(place, units - before);",
    test: [SCHEDULED_WORK, "another account waits for one budget"],
  },
  "call-overtakes-own-deadline": {
    title: "runs a call before its account's due commands: a flood postpones the own deadline",
    source: "docs/design.md#scheduled-work",
    file: "packages/core/src/replica/execution/request-runner.ts",
    find: "time.commands.isBehind(caller, firstTime || time.now)",
    replace: "false",
    test: [SCHEDULED_WORK, "own call follows all of its due commands"],
  },
  "deferred-request-ordered-again": {
    title: "takes a deferred request for a new one when its client repeats it",
    source: "S4",
    file: "packages/core/src/replica/execution/executor.ts",
    find: "time.deferred.lastOf(client)",
    replace: "0",
    test: [EXECUTION, "a client's bundled and pipelined commands"],
  },
  "time-not-in-checkpoint": {
    title: "leaves the round and the deferred requests out of checkpoints",
    source: "S13",
    file: "packages/core/src/replica/checkpoints/forms/tree-form.ts",
    find: "for (const each of this.#directParts) each.flush?.();",
    test: [CLUSTERS, "run once across a restart"],
  },
  "reading-awaited-alone": {
    title: "lets only its own replica wait for a reading: a primary that leaves it out keeps its view",
    source: SOURCE,
    file: "packages/core/src/replica/clock/reading-routes.ts",
    find: "if (repeats > 0) return port.broadcast(new Forward(request));",
    test: [CLUSTERS, "a primary that leaves out the reading"],
    protocol: "single-linear-hybster",
  },
  "time-restarted-by-bursts": {
    title: "lets every burst of requests restart the round: a faulty primary stops the time",
    source: SOURCE,
    file: AGREED_TIME,
    find: "this.#deferred.size === 0 && !this.#isRoundRestarted",
    replace: "this.#deferred.size === 0",
    test: [EXECUTION, "bursts of requests before the readings"],
  },
  "time-jump-believed": {
    title: "follows a large jump of the clock at once",
    source: SOURCE,
    file: LOCAL_CLOCK,
    find: "isSuspect ? jump : 0;",
    replace: "0;",
    applications: true,
    oracle: "S15 agreed time",
  },
  "time-jump-after-reading-believed": {
    title:
      "trusts the clock as it is at the end of the first round, although it has jumped since the reading",
    source: SOURCE,
    file: CLOCK_READER,
    find: "clock.confirm(reading.mark ?? clock.mark);",
    replace: "clock.confirm(clock.mark);",
    test: [CLUSTERS, "a jump between the first readings"],
  },
  "time-offset-of-one-replica": {
    title:
      "takes the lowest of the agreeing offsets: a faulty replica ends leases early, a little more in each round",
    source: SOURCE,
    file: AGREEMENT,
    find: "return Math.min(Math.max(rule.offset, lowest), highest);",
    replace: "return lowest;",
    test: [LEASES, "a faulty replica cannot move the elapsed time"],
  },
  "time-steps-not-reported": {
    title: "reports no steps of the clock: leases end when the clocks jump ahead",
    source: SOURCE,
    file: CLOCK_READER,
    find: "if (step !== 0) this.#offset = (this.#offset ?? time.elapsed.offset) + step;",
    test: [LEASES, "leases keep their time when all clocks step by 86400000"],
  },
  "time-unconfirmed-step-back": {
    title: "reports the correction of a clock that was ahead from the start: leases end early",
    source: SOURCE,
    file: LOCAL_CLOCK,
    find: "if (before === null) return step;",
    replace: "if (before === null || step < 0) return step;",
    test: [LEASES, "leases keep their time when all replicas start"],
  },
  "time-stops-after-set-back": {
    title: "lets the elapsed time wait for clocks that were set back while the replicas were down",
    source: SOURCE,
    file: "packages/core/src/replica/execution/time/elapsed-time.ts",
    find: "this.isSetBack(clock - offset, this.atRoundStart) ? clock - this.#now : offset;",
    replace: "offset;",
    test: [LEASES, "the pending leases of a cluster of level 3"],
  },
  "time-offset-never-given-up": {
    title: "insists on a step that too few replicas have seen: no round ends",
    source: SOURCE,
    file: CLOCK_READER,
    find: " || givesUp",
    test: [LEASES, "the time goes on if only one"],
  },
  "reading-delayed-by-replays": {
    title: "takes a replayed request for progress: a primary leaves out a reading for ever",
    source: SOURCE,
    file: "lab/protocols/src/shared/awaited-requests.ts",
    find: "timestamp <= (this.#staleTimestamps.get(client) ?? timestamp)",
    replace: "!this.#expectedTimestamps.has(client)",
    test: ["lab/protocols/src/shared/awaited-requests.test.ts", "a request that has executed"],
  },
  "read-share-without-budget": {
    title: "answers any number of a peer's questions",
    source: READS,
    file: "packages/core/src/replica/reads/certified/read-signer.ts",
    find: "if (!this.#budget.hasTokens(peer)) return false;",
    test: ["lab/testkit/src/certified-reads.test.ts", "questions without an answer use up"],
  },
  "read-share-vetoes": {
    title: "gives up a read when a peer names another answer: one liar stops all readers",
    source: READS,
    file: "packages/core/src/replica/reads/certified/read-collector.ts",
    find: "return this.#options.port.report(from, Misbehaviour.WrongResult);",
    replace: "return this.#endCollection(collection, null);",
    test: ["lab/testkit/src/certified-reads.test.ts", "is counted, and the other peer's share serves"],
  },
}).map((bug) => ({ ...bug, applications: true }));
