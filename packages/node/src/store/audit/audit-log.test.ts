import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { Writer } from "@destiny/core/wire/writer";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { HistorySource } from "../../host/history/history-source.ts";
import { decodeSpan, encodeRequest, encodeSpan, type Position, START } from "../../host/history/questions.ts";
import { encodeRecord } from "../../host/history/records.ts";
import { UNWATCHED } from "../file/disk-health.ts";
import { Store } from "../store.ts";
import { AuditLog } from "./audit-log.ts";
import { inspectAuditLog } from "./audit-log-check.ts";
import { frameOf } from "./frame.ts";
import { segmentsIn } from "./segments.ts";

const GENESIS = Buffer.alloc(700, "genesis");
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "audit-log-"));
});

afterEach(() => rmSync(dir, { recursive: true, force: true }));

function open(restored = 0, bytesMax = 1e9, folder = dir): AuditLog {
  mkdirSync(folder, { recursive: true });
  const failed = (reason: unknown): never => {
    throw reason;
  };
  return new AuditLog({ dir: folder, bytesMax, restored, stored: () => undefined, failed });
}

function recordOf(seq: number, bytes = 100): Uint8Array[] {
  return encodeRecord({ type: "checkpoint", seq, root: "r".repeat(32), part: Buffer.alloc(bytes, seq) });
}

async function fill(log: AuditLog, slots: readonly number[]): Promise<void> {
  for (const slot of slots) log.append(slot, recordOf(slot));
  log.beginSync();
  await log.close();
}

function slotsFrom(log: AuditLog, slot: number): number[] {
  return [...log.extents(slot)].map((extent) => extent.slot);
}

function sourceOf(log: AuditLog): HistorySource {
  return new HistorySource({ log, genesis: () => GENESIS, allows: () => true, pageBytesMax: 300 });
}

function ask(log: AuditLog, [slot = 0, offset = 0, toSlot = 0, toOffset = 0]: number[]): unknown {
  return sourceOf(log).answer(encodeSpan({ from: { slot, offset }, to: { slot: toSlot, offset: toOffset } }));
}

test("pages of bounded size give all bytes, and a replica with other segments gives the same answers", async () => {
  const one = open(0, 1e9, join(dir, "one"));
  const other = open(0, 8 * 500, join(dir, "other"));
  const records = [1, 2, 5, 6, 9].map((slot) => ({ slot, parts: recordOf(slot, slot === 5 ? 1_000 : 99) }));
  for (const { slot, parts } of records) for (const log of [one, other]) log.append(slot, parts);
  expect(segmentsIn(join(dir, "other")).length).toBeGreaterThan(1);

  const answers: Uint8Array[] = [];
  let position: Position = START;
  for (;;) {
    const question = sourceOf(one).resolve(encodeRequest(position));
    if (question === null) break;
    const answer = sourceOf(one).answer(question) as Uint8Array;
    expect(answer.length).toBeLessThanOrEqual(300);
    expect(sourceOf(other).answer(question)).toEqual(answer);
    answers.push(answer);
    position = decodeSpan(question).to;
  }
  expect(Buffer.concat(answers)).toEqual(Buffer.concat([GENESIS, ...records.flatMap(({ parts }) => parts)]));
  expect(position).toEqual({ slot: 10, offset: 0 });
  expect(ask(one, [3, 0, 5, 0])).toEqual(new Uint8Array(0));
  expect(ask(one, [9, 0, 11, 0])).toBe("later");
  expect(ask(one, [9, 0, 10, 1])).toBe("later");
  const tooLongOrNowhere = [
    [1, 0, 6, 0],
    [2, 0, 1, 0],
    [1, 150, 2, 0],
    [1, 0, 1, 150],
    [3, 1, 5, 9],
    [2, 0, 3, 1],
    [0, 690, 2, 0],
    [0, 0, 1, 0],
  ];
  for (const span of tooLongOrNowhere) expect(ask(one, span), span.join()).toBe("unknown");
  await Promise.all([one.close(), other.close()]);
});

test("a state transfer leaves a hole, at which pages end, also after a restart", async () => {
  const log = open();
  log.append(1, recordOf(1));
  log.skip(10);
  await fill(log, [12]);

  const again = open(12);
  const page = (slot: number) => present(sourceOf(again).resolve(encodeRequest({ slot, offset: 0 })), "one");
  expect(decodeSpan(page(1)).to.slot).toBe(2);
  expect(sourceOf(again).answer(page(2))).toBe("unknown");
  expect(ask(again, [1, 0, 13, 0])).toBe("unknown");
  expect(sourceOf(again).answer(page(11))).toEqual(new Uint8Array(Buffer.concat(recordOf(12))));
  expect(inspectAuditLog(dir, 12).runs).toEqual([
    { first: 1, last: 1 },
    { first: 11, last: 12 },
  ]);
});

test("a restart deletes what follows the restored checkpoint, and the replay fills it again", async () => {
  await fill(open(0, 8 * 400), [1, 2, 3, 4, 5, 6, 7]);
  appendFileSync(present(segmentsIn(dir).at(-1), "a segment").path, Buffer.alloc(11));
  expect(inspectAuditLog(dir, 7).damage).toEqual([]);
  expect(slotsFrom(open(7), 1)).toEqual([1, 2, 3, 4, 5, 6, 7]);

  const log = open(4);
  expect(slotsFrom(log, 1)).toEqual([1, 2, 3, 4]);
  log.append(5, recordOf(5, 7));
  expect(ask(log, [4, 0, 6, 0])).toEqual(new Uint8Array(Buffer.concat([...recordOf(4), ...recordOf(5, 7)])));
  await log.close();
});

test("a replica that crashes and then fetches a later state drops its last slot, which may be incomplete", async () => {
  const log = open();
  const entry = (seq: number) => frameOf(new Writer(7).u48(seq).u8(1).finish());
  log.append(1, recordOf(1));
  for (const slot of [2, 3]) log.append(slot, entry(slot));
  await fill(log, []);
  expect(slotsFrom(open(3), 1)).toEqual([1, 2, 3]);
  expect(slotsFrom(open(20), 1)).toEqual([1, 2]);
});

test("damaged slots are unknown, and an inspection names their file", async () => {
  await fill(open(0, 8 * 400), [1, 2, 3, 4, 5, 6]);
  const { path } = present(segmentsIn(dir)[0], "a segment");
  writeFileSync(path, readFileSync(path).fill(9, 400, 401));
  expect(inspectAuditLog(dir, 6).damage).toEqual([`${path} is damaged at byte 302.`]);
  expect(ask(open(6), [3, 0, 4, 0])).toBe("unknown");
  expect(slotsFrom(open(6), 4)).toEqual([4, 5, 6]);
});

test("the oldest slots are deleted above the limit, and a limit of 0 keeps nothing", async () => {
  await fill(open(0, 500), [1, 2, 3, 4, 5, 6]);
  expect(inspectAuditLog(dir, 6)).toMatchObject({ bytes: 453, runs: [{ first: 4, last: 6 }] });
  expect(ask(open(6), [3, 0, 5, 0])).toBe("unknown");
  await fill(open(6, 0), [7]);
  expect(segmentsIn(dir)).toEqual([]);
});

function openStore(failed: (failure: Error) => void): Promise<Store> {
  return Store.open({ dir, cluster: "c".repeat(32), replica: 1, historyBytesMax: 1e6, failed });
}

function save(store: Store, seq: number): void {
  store.saveCheckpoint({ seq, cut: [], meta: Uint8Array.of(1), pages: [], pageCount: 0 });
}

test("a checkpoint is saved only after the records up to its slot are durable", async () => {
  const store = await openStore(() => undefined);
  const log = store.openAuditLog(1e6, 0);
  log.append(4, recordOf(4));
  const isDurable = vi.spyOn(log, "isDurable").mockReturnValue(false);
  save(store, 4);
  store.append({ instance: 0, kind: 1, seq: 5 }, Uint8Array.of(1));
  await store.whenDurable(store.barrier());
  expect(store.loadCheckpoint()).toBeUndefined();

  isDurable.mockRestore();
  store.retire([]);
  await expect.poll(() => store.loadCheckpoint()?.seq).toBe(4);
  log.append(8, recordOf(8));
  save(store, 8);
  await store.close();
  expect(inspectAuditLog(dir, 8).runs).toEqual([{ first: 1, last: 8 }]);
});

test("a store's log continues in the next epoch, with a hole for the slots of a fetched state", async () => {
  const store = await openStore(() => undefined);
  const saved = async (seq: number): Promise<void> => {
    save(store, seq);
    await expect.poll(() => store.loadCheckpoint()?.seq).toBe(seq);
  };
  store.openAuditLog(1e6, 100).append(104, recordOf(104));
  await saved(4);
  store.openAuditLog(1e6, 100).append(105, recordOf(105));
  // A learner saves checkpoints and records nothing.
  await saved(8);
  store.openAuditLog(1e6, 100).append(112, recordOf(112));
  await saved(12);
  store.openAuditLog(1e6, 100).append(113, recordOf(113));
  await store.close();

  const again = await openStore(() => undefined);
  expect(again.openAuditLog(1e6, 100).end).toBe(113);
  await again.close();
  expect(inspectAuditLog(dir, 200).runs).toEqual([
    { first: 101, last: 105 },
    { first: 109, last: 112 },
  ]);
});

test("if the audit log cannot be written, the store fails and saves no checkpoint beyond it", async () => {
  const failures: string[] = [];
  const store = await openStore(({ message }) => failures.push(message));
  const log = store.openAuditLog(1e6, 0);
  mkdirSync(join(dir, "audit-1.log"));
  log.append(4, recordOf(4));
  save(store, 4);
  await store.close();
  expect(failures).toEqual([expect.stringMatching(/audit-1\.log.*The replica must stop/)]);

  rmSync(join(dir, "audit-1.log"), { recursive: true });
  const again = await openStore(() => undefined);
  expect(again.loadCheckpoint()).toBeUndefined();
  await again.close();
});

test("a record that is damaged while the log is open is reported and not served, and its neighbours are served", async () => {
  const health = { ...UNWATCHED, reportDamage: vi.fn() };
  const log = new AuditLog({ dir, bytesMax: 1e9, restored: 0, stored() {}, failed() {}, health });
  for (const slot of [1, 2, 3]) log.append(slot, recordOf(slot));
  expect(ask(log, [2, 0, 3, 0])).toHaveLength(151);
  const path = join(dir, "audit-1.log");
  writeFileSync(path, readFileSync(path).fill(9, 250, 251));
  expect(ask(log, [2, 90, 2, 110])).toBe("unknown");
  for (const slot of [1, 3]) expect(ask(log, [slot, 0, slot + 1, 0])).toHaveLength(151);
  expect(health.reportDamage.mock.calls).toEqual([[path, expect.any(Error)]]);
  await log.close();
});

test("a limit of 0 deletes the open segment without a checkpoint, and a higher one continues after a hole", async () => {
  const log = open();
  log.append(1, recordOf(1));
  log.limit(0);
  log.append(2, recordOf(2));
  await expect.poll(() => segmentsIn(dir)).toEqual([]);
  log.limit(1e9);
  await fill(log, [3, 4]);
  expect([slotsFrom(open(4), 2), slotsFrom(open(4), 3)]).toEqual([[], [3, 4]]);
});
