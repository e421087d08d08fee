import { Worker } from "node:worker_threads";
import { invariant } from "@destiny/core/kernel/invariant";

/** A request to a worker thread. The answer carries the same `id`. */
export interface JobMessage<Job> {
  readonly id: number;
  readonly job: Job;
}

/** A worker thread's answer to the request with this `id`. */
export interface ResultMessage<Result> {
  readonly id: number;
  readonly result: Result;
}

interface PendingJob<Result> {
  readonly resolve: (result: Result) => void;
  readonly reject: (reason: Error) => void;
}

/**
 * A worker thread that runs jobs in order. The thread starts with the first job, and keeps the process alive
 * only while jobs are pending. If the thread dies, the pending jobs and all later jobs are rejected.
 */
export class Thread<Job, Result> {
  readonly #file: URL;
  readonly #pendingJobs = new Map<number, PendingJob<Result>>();
  #worker: Worker | undefined;
  #nextId = 0;
  #endReason: Error | undefined;

  /**
   * `entry` is the path of the thread's module below src, without extension. The compiled file in dist is
   * loaded even when the caller runs from source, because Node 20 cannot run TypeScript in threads.
   */
  constructor(entry: string) {
    this.#file = new URL(`../../dist/${entry}.js`, import.meta.url);
  }

  /** Number of jobs that were sent and are not answered yet. */
  get busy(): number {
    return this.#pendingJobs.size;
  }

  ask(job: Job): Promise<Result> {
    if (this.#endReason !== undefined) return Promise.reject(this.#endReason);
    const worker = this.#worker ?? this.#start();
    const id = this.#nextId;
    this.#nextId += 1;
    const asked: JobMessage<Job> = { id, job };
    return new Promise((resolve, reject) => {
      this.#pendingJobs.set(id, { resolve, reject });
      worker.ref();
      worker.postMessage(asked);
    });
  }

  async close(): Promise<void> {
    this.#end(new Error("the thread was closed"));
    await this.#worker?.terminate();
  }

  #start(): Worker {
    const worker = new Worker(this.#file, { execArgv: [] });
    worker.on("message", ({ id, result }: ResultMessage<Result>) => {
      const waiting = this.#pendingJobs.get(id);
      invariant(waiting !== undefined, "an answer to what was asked");
      this.#pendingJobs.delete(id);
      if (this.#pendingJobs.size === 0) worker.unref();
      waiting.resolve(result);
    });
    worker.on("error", (error: Error) => this.#end(error));
    worker.on("exit", () => this.#end(new Error("the thread has ended")));
    this.#worker = worker;
    return worker;
  }

  #end(reason: Error): void {
    this.#endReason ??= reason;
    for (const { reject } of this.#pendingJobs.values()) reject(reason);
    this.#pendingJobs.clear();
  }
}
