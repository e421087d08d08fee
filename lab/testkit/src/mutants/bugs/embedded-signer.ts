import { type PlantedBug, plant } from "../planted-bug.ts";

const SIGNER = "packages/signer/src/embedded/embedded-signer.ts";
const SUBSYSTEM = "packages/node/src/host/signer/embedded-subsystem.ts";
const FOLDER = "packages/node/src/host/signer/embedded-folder.ts";
const TEST = "packages/node/src/host/signer/embedded-signer.slow.test.ts";
const source = "docs/design.md#the-log";

/** How an embedded signer keeps its counters through crashes, old copies and lost data. */
export const EMBEDDED_SIGNER_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "embedded-holds-nothing": {
    title: "answers a request at once, before its counter is durable",
    source,
    file: SIGNER,
    find: "position: log.urgentPosition",
    replace: "position: 0",
  },
  "embedded-counters-not-restored": {
    title: "starts with all counters at zero after a crash",
    source,
    file: SIGNER,
    find: "this.#epoch >= minimumEpoch",
    replace: "this.#epoch > minimumEpoch",
  },
  "embedded-advance-in-memory": {
    title: "does not record an advance in its folder, and restarts in the previous epoch",
    source,
    file: SIGNER,
    find: "folder.advance(next);",
    changes: true,
  },
  "embedded-answers-early": {
    title: "releases a certificate before its counter is durable",
    source,
    file: SUBSYSTEM,
    find: "store.whenDurable(store.urgentPosition), ",
    test: [TEST, "a certificate leaves only when"],
  },
  "embedded-guard-stands-still": {
    title: "writes the rollback guard only at the start, and so accepts an old copy of the data",
    source,
    file: SIGNER,
    find: "this.#noteGuard();\n    this.release(",
    replace: "this.release(",
    test: [TEST, "of the data is refused"],
  },
  "embedded-guard-trusted-after-boot": {
    title: "takes the counters from the unsynced guard after a loss of power",
    source,
    file: FOLDER,
    find: "this.#state.boot === bootOfMachine()",
    replace: "true",
    test: [TEST, "after a loss of power: every start"],
  },
  "embedded-counters-before-epoch": {
    title: "writes the counters into a new log that drops them when it enters the signer's epoch",
    source,
    file: SIGNER,
    find: "yield log.beginEpoch(this.#epoch);",
    replace: ";",
    test: [TEST, "in a later epoch"],
  },
  "embedded-trusts-successors-log": {
    title: "reads its counters from a log in which another signer has overwritten them",
    source,
    file: SIGNER,
    find: "(readLastSigner() ?? bootEpoch) === bootEpoch",
    replace: "true",
    test: [TEST, "of a replaced signer"],
  },
  "embedded-counts-in-ended-epoch": {
    title: "moves counters of an epoch whose counters it has forgotten",
    source,
    file: SIGNER,
    find: " || epoch < folder.minimumEpoch",
    test: [TEST, "after a loss of power: a signer whose epoch"],
  },
});
