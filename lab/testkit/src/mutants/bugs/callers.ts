import { type PlantedBug, plant } from "../planted-bug.ts";

const ETCD = "docs/design.md#the-key-value-store";
const READS = "docs/design.md#reads";
const READ_CHANGES = "packages/client/src/events/read-changes.ts";
const PUT_BATCHER = "packages/gateway/src/etcd/put-batcher.ts";
const RANGE_TESTS = "packages/gateway/src/etcd/range-pages.slow.test.ts";
const VERIFIED_READS = "packages/gateway/src/backend/verified-reads.ts";

/** Bugs of the client and the gateway, which simulations with callers must notice. */
export const CALLER_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "callers-joins-running-read": {
    title: "gives a read the answer of an equal read that was sent before it began",
    source: "docs/design.md#gateways",
    file: VERIFIED_READS,
    find: 'return this.#read(operation, { deadlineMillis, lane: "reads", pack: this.#pack, mayBeUnanimous });',
    replace: `const name = operation.join();
      return (this[name] ??= this.#read(operation, { deadlineMillis, lane: "reads", pack: this.#pack, mayBeUnanimous })
        .finally(() => delete this[name]));`,
    oracle: "S12 linearizability",
  },
  "callers-merges-other-reads": {
    title: "takes queries of the same length for equal",
    source: "docs/design.md#gateways",
    file: VERIFIED_READS,
    find: "Reflect.apply(String.fromCharCode, null, query)",
    replace: "String(query.length)",
    oracle: "S22 one state",
  },
  "callers-pages-of-newest": {
    title: "reads the later pages of a range at the newest revision",
    source: ETCD,
    file: "packages/gateway/src/etcd/range-pages.ts",
    find: "step.revision || first.revision",
    replace: "step.revision",
    oracle: "S22 one state",
  },
  "callers-sections-overlap": {
    title: "lets each section go on to the end of its range",
    source: ETCD,
    file: "packages/gateway/src/etcd/range-pages.ts",
    find: "cuts[index]?.key ?? ",
    test: [RANGE_TESTS, "sections give"],
  },
  "callers-section-cut-short": {
    title: "takes the first page of a section for the whole section",
    source: ETCD,
    file: "packages/gateway/src/etcd/range-pages.ts",
    find: "await this.#read(rest, visitor);",
    test: [RANGE_TESTS, "a section that"],
  },
  "callers-batch-not-split": {
    title: "fails all puts of a batch that was refused because of one",
    source: ETCD,
    file: PUT_BATCHER,
    find: "puts.length > 1 && isRefusal(error)",
    replace: "false",
    oracle: "S22 one state",
  },
  "callers-late-batch-repeated": {
    title: "repeats the puts of a batch that has timed out",
    source: ETCD,
    file: PUT_BATCHER,
    find: " && isRefusal(error)",
    oracle: "S21 own answer",
  },
  "callers-queries-overtake": {
    title: "sends a connection's queries in the lane of reads, apart from its commands",
    source: "docs/design.md#clients",
    file: "packages/client/src/calls/calls.ts",
    find: 'lane = "commands" }',
    replace: 'lane = operation[0] === 1 ? "reads" : "commands" }',
    oracle: "S19 call order",
  },
  "callers-early-progress": {
    title: "reports progress before the watches have sent their events",
    source: ETCD,
    file: "packages/gateway/src/etcd/watch/watch-stream.ts",
    find: "await Promise.all(this.watches.map((watch) => watch.reach(revision)));",
    oracle: "S23 watch",
  },
  "callers-watch-skips-recent": {
    title: "lets a watch join a feed without the changes that the feed has delivered",
    source: ETCD,
    file: "packages/gateway/src/etcd/watch/watch.ts",
    find: "if (feed.since(this.#after).every(offerOwn)) ",
    oracle: "S23 watch",
  },
  "callers-changes-after-gap": {
    title: "takes a page of changes that begins elsewhere",
    source: READS,
    file: READ_CHANGES,
    find: "if (page.after !== after) return false;",
    oracle: "S23 watch",
  },
  "callers-changes-of-other-keys": {
    title: "takes a page with the changes of other keys",
    source: READS,
    file: READ_CHANGES,
    find: "page.filter.isPrefix !== filter.isPrefix || ",
    oracle: "S23 watch",
  },
  "callers-changes-without-values": {
    title: "takes a page of changes that lacks the previous values",
    source: READS,
    file: READ_CHANGES,
    find: "if (page.withValues !== withValues) return false;",
    oracle: "S23 watch",
  },
  "callers-unverified-page": {
    title: "takes a page of events without verifying its certificate",
    source: READS,
    file: "packages/client/src/reads/certified-reader.ts",
    find: " && this.#proofs.isRead(topic, read)",
    oracle: "S23 watch",
  },
  "callers-read-ends-with-epoch": {
    title: "does not begin a waiting read again in the next epoch",
    source: READS,
    file: "packages/client/src/reads/certified-reader.ts",
    find: "for (const { start } of this.#pendingReads) start(this.#firstReplica);\n        notifyEpoch",
    replace: "notifyEpoch",
    oracle: "L12 readers",
  },
}).map((bug) => ({ ...bug, callers: true }));
