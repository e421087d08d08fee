import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Job, JobThreads } from "@destiny/system/threads/job-threads";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { Store } from "../store.ts";
import { NodeBuffer } from "./node-buffer.ts";
import { WRITE_NODES_JOB } from "./write-nodes-job.ts";

const ENTRY = new URL("../../../dist/process/job-thread.js", import.meta.url);
const PAGES = 600;

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-node-jobs-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

function startThreads(): JobThreads {
  const threads = new JobThreads({ count: 3, entry: ENTRY });
  onTestFinished(() => threads.close());
  return threads;
}

function open(dir: string, threads?: JobThreads, failed = vi.fn()): Promise<Store> {
  return Store.open({ dir, cluster: "c".repeat(32), replica: 1, historyBytesMax: 0, threads, failed });
}

function nodeOf(id: number): Uint8Array {
  return new Uint8Array(id % PAGES === 7 ? 600_000 : 1 + ((id * 7_919) % 4_200)).fill(id);
}

const idsOf = (round: number): number[] => Array.from({ length: PAGES }, (_, at) => round * PAGES + at + 1);

/** Writes the pages of a round, and a checkpoint that drops those of the round before. */
function save(store: Store, round: number): void {
  for (const id of idsOf(round)) store.nodes.write(id, nodeOf(id));
  const nodes = { end: store.nodes.end, dropped: round === 0 ? [] : idsOf(round - 1) };
  const pages = [{ index: 0, bytes: Uint8Array.of(1) }];
  store.saveCheckpoint({ seq: round + 1, cut: [], meta: new Uint8Array(0), pages, pageCount: 1, nodes });
}

const wrongIn = (store: Store, round: number): number[] =>
  idsOf(round).filter((id) => Buffer.compare(store.nodes.read(id) ?? new Uint8Array(0), nodeOf(id)) !== 0);

test("a checkpoint waits for late jobs, whose buffers nobody else gets meanwhile", async () => {
  const run = async <I, O>(job: Job<I, O>, input: I): Promise<O> => {
    const sent = structuredClone(input);
    await sleep(job.name === WRITE_NODES_JOB.name ? 200 : 1);
    const other = new NodeBuffer();
    other.memory.fill(0);
    other.release();
    return job.run(sent);
  };
  const store = await open(newFolder(), { count: 1, run } as JobThreads);

  save(store, 0);
  await store.flush();

  expect(wrongIn(store, 0)).toEqual([]);
  await store.close();
});

describe.skipIf(!existsSync(ENTRY))("with threads (skipped before the first build)", () => {
  test("nodes are readable while jobs write them, and after a close in the middle of those jobs", async () => {
    const dir = newFolder();
    const store = await open(dir, startThreads());
    save(store, 0);
    await store.flush();
    for (let round = 1; round <= 4; round += 1) {
      save(store, round);
      expect(wrongIn(store, round)).toEqual([]);
      await store.flush();
      expect(wrongIn(store, round)).toEqual([]);
    }
    save(store, 5);
    await store.close();

    const again = await open(dir);
    expect(wrongIn(again, 5)).toEqual([]);
    await again.close();
  });

  test("when the threads end under a checkpoint, the store fails and keeps the checkpoint before", async () => {
    const dir = newFolder();
    const threads = startThreads();
    const failed = vi.fn();
    const store = await open(dir, threads, failed);
    save(store, 0);
    await store.flush();

    save(store, 1);
    await threads.close();
    await expect(store.flush()).rejects.toThrow("the threads for jobs were closed");
    await store.close();

    expect(failed).toHaveBeenCalledOnce();
    const again = await open(dir);
    expect(again.loadCheckpoint()?.seq).toBe(1);
    expect(wrongIn(again, 0)).toEqual([]);
    await again.close();
  });
});
