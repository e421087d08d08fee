import { existsSync } from "node:fs";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { IN_PLACE, type Job, JobThreads } from "./job-threads.ts";

const SERVER = new URL("./serve-jobs.ts", import.meta.url);
const ENTRY = `
  import { readFileSync } from "node:fs";
  import { threadId } from "node:worker_threads";
  import { serveJobs } from "${SERVER}";
  serveJobs([
    { name: "id", run: () => threadId },
    { name: "wait", run: (cell) => Atomics.wait(cell, 0, 0) && threadId },
    { name: "count", run: (cell) => { for (;;) Atomics.add(cell, 0, 1); } },
    { name: "read", run: (path) => readFileSync(path) },
    { name: "exit", run: (status) => process.exit(status) },
  ]);`;

const named = (name: string): Job<unknown, unknown> => ({ name, run: () => "in place" });

function open(count: number, failed = vi.fn()): JobThreads {
  const entry = new URL(`data:text/javascript,${encodeURIComponent(ENTRY)}`);
  const threads = new JobThreads({ count, entry, failed });
  onTestFinished(() => threads.close());
  return threads;
}

test("without threads, a job runs at once", () => {
  expect(IN_PLACE.run(named("id"), null)).toBe("in place");
});

describe.skipIf(!existsSync(SERVER))("with threads (skipped before the first build)", () => {
  test("jobs pass a thread that is busy", async () => {
    const threads = open(2);
    const cell = new Int32Array(new SharedArrayBuffer(4));
    const waiting = threads.run(named("wait"), cell);
    const free = await threads.run(named("id"), null);
    expect(await threads.run(named("id"), null)).toBe(free);
    Atomics.store(cell, 0, 1);
    Atomics.notify(cell, 0);
    expect(await waiting).not.toBe(free);
  });

  test("an error rejects its job alone, with its message and code", async () => {
    const threads = open(1);
    const read = threads.run(named("read"), "/no/such/file");
    const id = threads.run(named("id"), null);
    await expect(read).rejects.toMatchObject({
      code: "ENOENT",
      message: expect.stringContaining("/no/such"),
    });
    expect(await id).toBeTypeOf("number");
  });

  test("the end of a thread is reported once, and rejects pending and later jobs", async () => {
    const failed = vi.fn();
    const threads = open(2, failed);
    const message = "a thread for jobs has ended: exit status 7";
    await expect(threads.run(named("exit"), 7)).rejects.toThrow(message);
    await expect(threads.run(named("id"), null)).rejects.toThrow(message);
    await threads.close();
    expect(failed.mock.calls).toMatchObject([[{ message }]]);
  });

  test("a job is rejected only when it has stopped, so that its caller may close the job's files", async () => {
    const threads = open(2);
    const cell = new Int32Array(new SharedArrayBuffer(4));
    const counting = Promise.resolve(threads.run(named("count"), cell)).catch(() => Atomics.load(cell, 0));
    await expect.poll(() => Atomics.load(cell, 0)).not.toBe(0);

    await expect(threads.run(named("exit"), 7)).rejects.toThrow("has ended");
    const countAtRejection = await counting;

    await threads.close();
    expect(Atomics.load(cell, 0)).toBe(countAtRejection);
  });

  test("closing is no failure", async () => {
    const failed = vi.fn();
    const threads = open(1, failed);
    const rejected = expect(threads.run(named("id"), null)).rejects.toThrow("closed");
    await threads.close();
    await rejected;
    expect(failed).not.toHaveBeenCalled();
  });
});
