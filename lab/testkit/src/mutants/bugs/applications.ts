import { type PlantedBug, plant } from "../planted-bug.ts";

const TIME = "docs/design.md#the-agreed-time";
const READS = "docs/design.md#reads";
const STORE = "docs/key-value.md";
const AGREED_TIME = "packages/core/src/replica/execution/time/agreed-time.ts";
const BATCH_CLOCK = "packages/core/src/replica/execution/time/batch-clock.ts";
const EVENT_SOURCE = "packages/core/src/replica/state/events/event-source.ts";
const READ_LOG = "packages/client/src/events/read-log.ts";
const POLLS = "packages/core/src/replica/reads/unanimous/polls.ts";
const GATEWAY_TESTS = "lab/check/src/applications/simulated-gateway.slow.test.ts";
const RUN_REQUEST = "packages/core/src/key-value/run-request.ts";

/** Bugs that simulations with applications must notice, each by the oracle that it names. */
export const APPLICATION_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "applications-time-ahead": {
    title: "takes the highest of all readings once a round ends: one lying clock moves the time ahead",
    source: TIME,
    file: AGREED_TIME,
    find: "Math.max(this.#now, agreed.clock);",
    replace: "Math.max(this.#now, ...[...this.#readings.values()].map(({ clock }) => clock));",
    oracle: "S15 agreed time",
  },
  "applications-turn-endless": {
    title: "runs a request of thousands of commands in one entry, although its identity has used up its turn",
    source: "docs/design.md#work-limits",
    file: "packages/core/src/replica/execution/operation-runner.ts",
    find: 'if (work.units >= workMax) return "turn";',
    test: [
      "lab/check/src/campaign/applications.slow.test.ts",
      "the model follows a request of 4,096 commands",
    ],
  },
  "applications-time-stale": {
    title: "gives a request the last agreed time, however old, instead of beginning a round",
    source: TIME,
    file: "packages/core/src/replica/execution/request-runner.ts",
    find: "time.isAvailable ? now : NO_TIME",
    replace: "time.isAvailable ? time.now || null : NO_TIME",
    oracle: "S11 reply",
  },
  "applications-batch-old-readings": {
    title: "counts the readings of any batch: a proposer dates a call back",
    source: TIME,
    file: BATCH_CLOCK,
    find: "named.subject === subject && ",
    test: ["lab/testkit/src/time/batch-time.test.ts", "a late call cannot join"],
  },
  "applications-batch-one-host": {
    title: "counts several readings of one replica for a batch: a proposer chooses the time",
    source: TIME,
    file: BATCH_CLOCK,
    find: "byHost.set(request.client,",
    replace: "byHost.set(request.digest,",
    test: ["lab/testkit/src/time/batch-time.test.ts", "of the same host"],
  },
  "applications-time-back": {
    title: "lets the time follow clocks back by up to a second",
    source: TIME,
    file: AGREED_TIME,
    find: "Math.max(this.#now, agreed.clock);",
    replace: "Math.max(this.#now - 1_000, agreed.clock);",
    oracle: "S15 agreed time",
  },
  "applications-scheduled-twice": {
    title: "leaves a scheduled command in the state: a replica runs it again after a restart",
    source: TIME,
    file: "packages/core/src/replica/execution/time/schedule.ts",
    find: "this.#entries.delete(key);",
    oracle: "S16 schedule",
  },
  "applications-lease-early": {
    title: "lets a lease expire as if it had not been renewed",
    source: STORE,
    file: RUN_REQUEST,
    find: "if (now >= lease.expiresAt ||",
    replace: "if (now >= lease.grantedAt + lease.ttlMillis ||",
    oracle: "S16 schedule",
  },
  "applications-schedule-waits": {
    title: "reads the clock only for requests: in an idle cluster no lease expires",
    source: TIME,
    file: "packages/core/src/replica/clock/clock-reader.ts",
    find: "!rounds.isAwaited || !clock.isUsable",
    replace: "time.deferred.size === 0 || !clock.isUsable",
    oracle: "L11 schedule",
  },
  "applications-page-after-gap": {
    title: "a reader accepts a certified page that begins later than it asked for",
    source: READS,
    file: READ_LOG,
    find: "question.after === after",
    replace: "question.after >= after",
    oracle: "S17 event stream",
  },
  "applications-page-again": {
    title: "a reader accepts a certified page that begins with events that it has",
    source: READS,
    file: READ_LOG,
    find: "question.after === after",
    replace: "question.after <= after && question.last > after",
    oracle: "S17 event stream",
  },
  "applications-page-of-other-filter": {
    title: "a reader accepts a certified page for another filter",
    source: READS,
    file: READ_LOG,
    find: " && sameBytes(key, filter.key)",
    oracle: "S17 event stream",
  },
  "applications-false-expiry": {
    title: "signs that any event has expired: a lying replica makes a reader skip events",
    source: READS,
    file: EVENT_SOURCE,
    find: '(question.type === "expired" ? expired : count)',
    replace: "count",
    oracle: "S17 event stream",
  },
  "applications-newest-event-withheld": {
    title: "serves an event only once a later one exists",
    source: READS,
    file: EVENT_SOURCE,
    find: "if (needed > count) return null;",
    replace: "if (needed >= count) return null;",
    oracle: "L12 readers",
  },
  "applications-one-comparison-suffices": {
    title: "lets a transaction succeed if only its first comparison holds",
    source: STORE,
    file: "packages/core/src/key-value/evaluator.ts",
    find: "compare.every((comparison) =>",
    replace: "compare.slice(0, 1).every((comparison) =>",
    oracle: "S18 transactions",
  },
  "applications-old-revision-shows-newest": {
    title: "answers a read at an old etcd revision with the newest keys",
    source: "docs/design.md#the-key-value-store",
    file: "packages/core/src/key-value/key-reader.ts",
    find: "if (revision === revisionLog.revision) return",
    replace: "if (revision <= revisionLog.revision) return",
    oracle: "S11 reply",
  },
  "applications-half-a-transaction": {
    title: "keeps the first steps of a transaction whose later step is refused",
    source: STORE,
    file: RUN_REQUEST,
    find: "let result = change(draft);",
    replace:
      "let result; try { result = change(draft); } catch (error) { draft.commit(invocation); throw error; }",
    oracle: "S18 transactions",
  },
  "applications-read-joins-barrier": {
    title: "lets a read join a barrier that is already in flight",
    source: READS,
    file: "packages/core/src/replica/reads/barriers/read-barriers.ts",
    find: "const reads = this.#take();\n    const found: OnFound = (result, reason) => {",
    replace: "const found: OnFound = (result, reason) => { const reads = this.#take();",
    test: [GATEWAY_TESTS, "a read does not use an earlier"],
  },
  "applications-poll-of-a-quorum": {
    title: "ends a poll when a quorum has answered: a faulty member hides a write",
    source: READS,
    file: POLLS,
    find: "faults.n - 1",
    replace: "faults.quorumBeside(1)",
    test: [GATEWAY_TESTS, "a poll does not end with the answer of a liar"],
  },
  "applications-poll-of-a-new-run": {
    title: "counts the answer of a member that has restarted, and has forgotten a write",
    source: READS,
    file: POLLS,
    find: "if (!this.#runs.check(from, answer.run)) return;",
    test: [GATEWAY_TESTS, "a poll does not believe the only correct witness"],
  },
  "applications-read-before-barrier": {
    title: "answers a read when its barrier is answered, although the replica has not executed the barrier",
    source: READS,
    file: "packages/core/src/replica/reads/gateway/state-reads.ts",
    find: "pending.after = barrier;",
    oracle: "S12 linearizability",
  },
  "applications-read-before-token": {
    title: "answers a local read one slot before the write that its token names",
    source: READS,
    file: "packages/core/src/replica/reads/served/served-state.ts",
    find: "position.seq <= this.finishedSlot ||",
    replace: "position.seq <= this.finishedSlot + 1 ||",
    oracle: "S12 linearizability",
  },
}).map((bug) => ({ ...bug, applications: true }));
