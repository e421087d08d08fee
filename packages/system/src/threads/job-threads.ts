import type { Worker } from "node:worker_threads";
import { present } from "@destiny/core/kernel/invariant";
import { errorText } from "@destiny/core/kernel/thrown";
import type { MaybePromise } from "../time/maybe-promise.ts";
import { startThread } from "./start-thread.ts";

/**
 * A synchronous function over plain values, typed arrays, shared buffers and file descriptors. Between
 * threads, a typed array is copied with the whole buffer that it views, unless that buffer is shared.
 */
export interface Job<I, O> {
  /** Finds the job in the list that the threads' entry passes to `serveJobs`. */
  readonly name: string;
  readonly run: (input: I) => O;
}

/** A message to a thread. */
export interface JobRequest {
  readonly name: string;
  readonly input: unknown;
}

/** A thread's answer to its oldest request. */
export type JobAnswer =
  { readonly output: unknown } | { readonly message: string; readonly code: string | undefined };

export interface JobThreadsOptions {
  /** The number of threads beside the caller's. */
  readonly count: number;
  /** The compiled module that calls `serveJobs`. */
  readonly entry: URL;
  /** Called once, before any job is rejected for it, if a thread ends without `close`. */
  readonly failed?: (error: Error) => void;
}

interface PendingJob {
  readonly resolve: (output: never) => void;
  readonly reject: (reason: Error) => void;
}

interface Thread {
  readonly worker: Worker;
  /** Oldest first. */
  readonly pending: PendingJob[];
}

/**
 * Threads that run jobs. They keep the process alive only while jobs are pending. When one thread ends, all
 * others are ended too, and all pending and later jobs are rejected. A job that is rejected no longer runs.
 */
export class JobThreads {
  /** The number of threads beside the caller's. With 0, jobs run in place. */
  readonly count: number;
  readonly #threads: Thread[] = [];
  #endReason: Error | undefined;

  /** Starts the threads, and does not wait for them. Without options there are none. */
  constructor(options?: JobThreadsOptions) {
    this.count = options?.count ?? 0;
    while (options !== undefined && this.#threads.length < this.count) this.#start(options);
  }

  /**
   * Runs a job on the thread with the fewest pending jobs, so jobs may end in any order. An error of the job
   * rejects the promise with its message and `code`. In place, the output is returned and the error is thrown.
   */
  run<I, O>(job: Job<I, O>, input: I): MaybePromise<O> {
    if (this.count === 0) return job.run(input);
    if (this.#endReason !== undefined) return Promise.reject(this.#endReason);

    const { worker, pending } = this.#threads.reduce((least, thread) =>
      thread.pending.length < least.pending.length ? thread : least,
    );
    return new Promise<O>((resolve, reject) => {
      worker.postMessage({ name: job.name, input } satisfies JobRequest);
      if (pending.push({ resolve, reject }) === 1) worker.ref();
    });
  }

  /** Ends the threads, and rejects the pending jobs. */
  close(): Promise<void> {
    return this.#end(new Error("the threads for jobs were closed"));
  }

  #start({ entry, failed }: JobThreadsOptions): void {
    const worker = startThread(entry);
    const pending: PendingJob[] = [];
    const onEnd = (cause: unknown): void => {
      if (this.#endReason !== undefined) return;
      const error = new Error(`a thread for jobs has ended: ${errorText(cause)}`, { cause });
      failed?.(error);
      void this.#end(error);
    };
    worker.on("message", (answer: JobAnswer) => {
      if (this.#endReason !== undefined) return;
      const { resolve, reject } = present(pending.shift(), "a job for each answer");
      if (pending.length === 0) worker.unref();
      if ("output" in answer) resolve(answer.output as never);
      else reject(Object.assign(new Error(answer.message), { code: answer.code }));
    });
    worker.on("error", onEnd);
    worker.on("messageerror", onEnd);
    worker.on("exit", (status) => {
      onEnd(`exit status ${status}`);
      for (const { reject } of pending.splice(0)) reject(this.#endReason as Error);
    });
    worker.unref();
    this.#threads.push({ worker, pending });
  }

  async #end(reason: Error): Promise<void> {
    this.#endReason ??= reason;
    await Promise.all(this.#threads.map(({ worker }) => worker.terminate()));
  }
}

/** Runs every job on the caller's thread. */
export const IN_PLACE: JobThreads = new JobThreads();
