// Loaded into a replica with `--import`. It is JavaScript, because a loader for TypeScript would add a thread to the replica.
// At each SIGUSR2, it reads the number of commands in a round from the file `round` in the working folder, and writes
// V8's counts of calls since the last signal to the file calls-PID.
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { isMainThread } from "node:worker_threads";

if (isMainThread) {
  const file = `calls-${process.pid}`;
  const session = new Session();
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
  const { expectRoundsOf } = await import("./fixed-batches.mjs");
  process.on("SIGUSR2", () => {
    expectRoundsOf(Number(readFileSync("round", "utf8")));
    session.post("Profiler.takePreciseCoverage", (_, { result }) => {
      writeFileSync(`${file}.new`, JSON.stringify(result));
      renameSync(`${file}.new`, file);
    });
  });
}
