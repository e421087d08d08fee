import { parentPort } from "node:worker_threads";
import { present } from "@destiny/core/kernel/invariant";
import type { JobMessage, ResultMessage } from "./thread.ts";

/**
 * The worker's side of {@link import("./thread.ts").Thread}: runs `work` on each job in order, and posts the
 * result.
 */
export function serve<Job, Result>(work: (job: Job) => Result): void {
  const port = present(parentPort, "runs as a worker thread");
  port.on("message", ({ id, job }: JobMessage<Job>) => {
    const answered: ResultMessage<Result> = { id, result: work(job) };
    port.postMessage(answered);
  });
}
