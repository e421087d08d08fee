import { present } from "@destiny/core/kernel/invariant";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch, hashingRequestsOnce, noop, requestsOf } from "@destiny/core/wire/peers/batch";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { Replay } from "@destiny/operator/history/replay";
import { ScratchNodes } from "@destiny/operator/history/scratch-nodes";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { Cluster, Ledger } from "@destiny/testkit/cluster";
import { expect, test } from "vitest";
import { bodyAt, FRAME_HEAD_BYTES, frameEnd } from "../../store/audit/frame.ts";
import { Recorder } from "./recorder.ts";
import { decodeRecord, encodeRecord, type HistoryRecord } from "./records.ts";

const SECOND = 1_000_000;

/** Keeps the slots in memory. A slot that is recorded again after a restart must be the same. */
class Log {
  readonly slots = new Map<number, Buffer>();
  readonly skipped: number[] = [];

  append(slot: number, parts: readonly Uint8Array[]): void {
    const bytes = Buffer.concat(parts);
    if (this.slots.get(slot)?.equals(bytes) === false) throw new Error(`slot ${slot} has changed`);
    this.slots.set(slot, bytes);
  }

  skip(slot: number): void {
    this.skipped.push(slot);
  }

  /** The frames are not verified, because the simulator summarises shorter batches than a replica does. */
  *records(): Generator<HistoryRecord> {
    const bytes = Buffer.concat([...this.slots.values()]);
    for (let at = 0; at < bytes.length; at = frameEnd(bytes, at))
      yield decodeRecord(bytes.subarray(at + FRAME_HEAD_BYTES, frameEnd(bytes, at)));
  }
}

test.each(ALL_PROTOCOLS.map(({ name }) => name))(
  "under %s all replicas record one history, which replays",
  (name) => {
    const logs = Array.from({ length: 4 }, () => new Log());
    const cluster = Cluster.of(name, {
      n: 4,
      seed: 1,
      retryMicros: SECOND,
      parameters: { checkpointPeriod: 4, statusPeriod: SECOND },
      history: (self) => new Recorder(present(logs[self], "a log")),
    });
    const submit = (round: number): void => {
      for (const home of [0, 1, 2]) cluster.submit(home, `${round} at ${home}`, "throw");
      cluster.settle();
    };
    for (let round = 0; round < 6; round += 1) submit(round);
    cluster.client(1).reassign(2);
    cluster.settle();
    cluster.crash(0);
    submit(6);
    cluster.restart(0);
    for (let round = 7; round < 12; round += 1) submit(round);
    cluster.run(20 * SECOND);

    const log = present(logs[1], "a log");
    const slots = log.slots.size;
    cluster.run(20 * SECOND);
    expect(log.slots.size, "an idle cluster records nothing").toBe(slots);
    for (const other of logs) {
      const kept = other.skipped.length === 0 ? [...log.slots.keys()] : [...other.slots.keys()];
      expect([...other.slots]).toEqual(kept.map((slot) => [slot, log.slots.get(slot)]));
    }

    const { faults, parameters } = cluster;
    const service = new Ledger();
    const isPartitioned = cluster.replica(1).assigns;
    const clientPolicy = { type: "anyone", clientsMax: parameters.clientsMax } as const;
    // No reading is ordered here, so only the number of hosts matters.
    const hostKeys = [..."abcd"].map((letter) => letter.repeat(32));
    const options = { faults, parameters, hostKeys, clientPolicy, service, hash: digestOf };
    const replay = new Replay({ ...options, isPartitioned: () => isPartitioned }, new ScratchNodes());
    const records = [...log.records()];
    for (const record of records) {
      if (record.type === "assignment") record.request.valid = true;
      if (record.type === "entry") for (const each of requestsOf(record.value, digestOf)) each.valid = true;
      expect(replay.apply(record)).toBeNull();
    }
    expect(records.some(({ type }) => type === "assignment")).toBe(isPartitioned);
    expect(replay.checkpoints.count).toBeGreaterThan(1);
    expect(service.commands).toEqual(cluster.executed(1));
    expect(service.commands).toHaveLength(36);
  },
);

test("a slot waits for its end and for the root of an earlier checkpoint, and a transfer drops what waits", () => {
  const log = new Log();
  const recorder = new Recorder(log);
  const execute = (seq: number) =>
    recorder.onExecuted({ seq, entry: 0, coordinator: 1, value: noop(digestOf) }, null);
  execute(1);
  recorder.onFinished(0);
  expect(log.slots.size).toBe(0);
  recorder.onCheckpoint(1, Uint8Array.of(7));
  execute(2);
  recorder.onFinished(2);
  expect(log.slots.size).toBe(0);
  recorder.onRoot(1, "r".repeat(32));
  expect([...log.records()].map(({ type, seq }) => `${type} ${seq}`)).toEqual([
    "entry 1",
    "checkpoint 1",
    "entry 2",
  ]);

  recorder.onCheckpoint(3, Uint8Array.of(7));
  recorder.onRoot(9, "r".repeat(32));
  recorder.onInstalled(9);
  execute(10);
  recorder.onFinished(10);
  expect([[...log.slots.keys()], log.skipped]).toEqual([[1, 2, 10], [9]]);
});

test("a replica that has fetched the state records a hole, and then the same slots as the others", () => {
  const logs = Array.from({ length: 4 }, () => new Log());
  const cluster = Cluster.of("prime", {
    n: 4,
    seed: 1,
    retryMicros: SECOND,
    parameters: { checkpointPeriod: 4, orderWindow: 16, statusPeriod: SECOND },
    history: (self) => new Recorder(present(logs[self], "a log")),
  });
  cluster.crash(2);
  for (let i = 0; i < 50; i += 1) {
    if (i === 40) cluster.restart(2);
    cluster.submit(0, `${i}`);
    cluster.run(i < 40 ? SECOND / 10 : SECOND);
  }
  const whole = present(logs[0], "a log");
  const late = present(logs[2], "a log");
  expect(late.skipped).toHaveLength(1);
  const after = [...whole.slots].filter(([slot]) => slot > (late.skipped[0] ?? 0));
  expect(after.length).toBeGreaterThan(0);
  expect([...late.slots]).toEqual(after);
});

test.each([
  ["below level 4", digestOf],
  ["from level 4 on", hashingRequestsOnce(digestOf)],
])("a long batch is read back with its digest %s, and a changed byte is noticed", (_, hash) => {
  const fields = { client: "c".repeat(32), timestamp: 1, operations: [new Uint8Array(2_000)] };
  const value = encodeBatch([Request.create(fields, hash, () => new Uint8Array(64))], hash);
  const place = { seq: 1, entry: 0, coordinator: 0, root: null, checksums: new Uint8Array(0) };
  const frame = Buffer.concat(encodeRecord({ type: "entry", ...place, value }));
  expect(decodeRecord(bodyAt(frame, 0) as Buffer)).toMatchObject({ value: { digest: value.digest } });
  frame[frame.length - 1] = 1;
  expect(bodyAt(frame, 0)).toBe("damaged");
});
