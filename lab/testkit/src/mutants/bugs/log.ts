import { type PlantedBug, plant } from "../planted-bug.ts";

const HELD_EFFECTS = "packages/core/src/log/held-effects.ts";
const LOG = "packages/core/src/log/write-ahead-log.ts";
const INDEX = "packages/core/src/log/log-index.ts";
const RECOVERY = "packages/core/src/log/recovery.ts";
const COUNTERS = "packages/signer/src/counters/logged-counters.ts";
const MODEL_TEST = "lab/simulator/src/disk/log-model.slow.test.ts";
const source = "docs/design.md#the-log";

/** The held effects, the log, its recovery and the counters in it: the code that node and simulator share. */
export const LOG_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "log-gate-trusts-external-signer": {
    title: "asks an external signer before the record is durable",
    source,
    file: HELD_EFFECTS,
    find: '(effect.type === "certify" && this.#signerSharesLog)',
    replace: 'effect.type === "certify"',
  },
  "log-gate-open-with-embedded-signer": {
    title: "holds back no message if the signer is embedded",
    source,
    file: HELD_EFFECTS,
    find: '(effect.type === "certify" && this.#signerSharesLog)',
    replace: "this.#signerSharesLog",
  },
  "log-gate-releases-all": {
    title: "releases all held effects after any group",
    source,
    file: HELD_EFFECTS,
    find: "if (position > durablePosition) break;",
  },
  "log-recovery-takes-torn-group": {
    title: "takes a last group whose table is whole and whose values are torn",
    source,
    file: RECOVERY,
    find: "=== null)) groups.pop();",
    replace: "=== null)) groups.at(-1);",
  },
  "log-recovery-drops-last-group": {
    title: "leaves out the last group although it is whole",
    source,
    file: RECOVERY,
    find: "?.entries.some((entry) => tryReadValue(log.device, entry) === null))",
    replace: "?.entries.length && groups.length > 1)",
  },
  "log-recovery-newest-segment-only": {
    title: "replays only the newest segment",
    source,
    file: RECOVERY,
    find: "else if (name >= replayFrom) replay(",
    replace: "else if (name < 0) replay(",
  },
  "log-recovery-hides-damage": {
    title: "takes a damaged group in the middle of a segment for the end of the log",
    source,
    file: RECOVERY,
    find: "if (hasGroupAfter(log, { segment, offset }))",
    replace: "if (offset < 0)",
    test: [MODEL_TEST, "a damaged byte"],
  },
  "log-repair-without-sync": {
    title: "relies on a group that a killed process wrote and never synced",
    source,
    file: LOG,
    find: "if (newest !== undefined) confirmSegment(this.#options, newest, end - newest);",
  },
  "log-repair-trusts-cache": {
    title: "does not write the last group again, although its sync may have failed",
    source,
    file: RECOVERY,
    find: "log.device.cut(segment, length, offset);",
    replace: "log.device.cut(segment, length, length);",
    test: [MODEL_TEST, "crashes at any write"],
  },
  "log-carry-nothing": {
    title: "does not copy old live records into the new segment",
    source,
    file: LOG,
    find: "else carried.push({ key: entry, value: readValue(this.#options.device, entry) });",
  },
  "log-carry-after-newer": {
    title: "writes a carried record after the record that replaces it",
    source,
    file: LOG,
    find: "records.push(record);",
    replace: "records.splice(opening === null ? records.length : 1 + taken.indexOf(record), 0, record);",
  },
  "log-deletes-live-segment": {
    title: "deletes segments by the history's limit alone",
    source,
    file: LOG,
    find: "Math.min(opening.replayFrom, this.reader.retainedStart)",
    replace: "this.reader.retainedStart",
  },
  "log-retires-kept-records": {
    title: "a watermark also retires views and anchors",
    source,
    file: INDEX,
    find: "return isMessage(kind) && !this.#keptKinds.has(kind);",
    replace: "return isMessage(kind);",
  },
  "log-ignores-hold": {
    title: "writes the records that follow a fetched state before that state",
    source,
    file: LOG,
    find: "const writable = (this.#holds[0] ?? this.#position) - this.durablePosition;",
    replace: "const writable = this.#position - this.durablePosition;",
    test: [MODEL_TEST, "crashes at any write"],
  },
  "log-counter-not-urgent": {
    title: "releases a certificate before the counter's entry is durable",
    source,
    file: COUNTERS,
    find: "      true,\n",
    replace: "      false,\n",
  },
  "log-counter-skips-continuing": {
    title: "does not log the entries of continuing certificates",
    source,
    file: COUNTERS,
    find: "if (step.ok && step.moved !== undefined)",
    replace: 'if (step.ok && step.moved?.kind === "independent")',
  },
  "log-counter-numbers-restart": {
    title: "numbers a counter's entries from 0 again after a restart",
    source,
    file: COUNTERS,
    find: "      this.#newest.set(counterOf(entry), { number, value });\n    }",
    replace: "    }",
  },
  "log-counter-of-former-signer": {
    title: "a new signer recovers the entries of the signer before it",
    source,
    file: COUNTERS,
    find: "input.u48() !== this.#bootEpoch ||",
    replace: "input.u48() < 0 ||",
  },
});
