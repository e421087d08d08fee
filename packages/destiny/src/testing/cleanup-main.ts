// Ends a test cluster when its standard input closes, which also happens when the test's process is killed. The argument is the
// cluster's temporary folder. Each line of the input lists the process groups of the replicas that run.
import { rmSync } from "node:fs";
import { createInterface } from "node:readline";

const folder = process.argv[2] as string;
let groups: number[] = [];

createInterface({ input: process.stdin })
  .on("line", (line) => {
    groups = JSON.parse(line) as number[];
  })
  .on("close", () => {
    for (const group of groups) {
      try {
        process.kill(-group, "SIGKILL");
      } catch {
        // The group has ended.
      }
    }
    // A replica that was just killed may still complete the creation of a file.
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  });
