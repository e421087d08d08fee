// Kills the processes of a locked command if `destiny lock` cannot, because it was killed or is stopped. The first argument is
// the tree's mark. Each line of the input has the command's process id or 0, and the monotonic time in milliseconds at which to kill.
import { createInterface } from "node:readline";
import { ProcessTree, signalAll } from "./process-tree.ts";

/**
 * A process may fork while it is killed, so the search is repeated. Processes of other users never end, so it
 * is bounded.
 */
const ROUNDS_MAX = 100;

const tree = new ProcessTree(process.argv[2] as string);
let timer: NodeJS.Timeout | undefined;

function killTree(): never {
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const members = tree.members();
    if (members.length === 0) break;
    signalAll(members, "SIGKILL");
  }
  return process.exit();
}

createInterface({ input: process.stdin })
  .on("line", (line) => {
    const [pid = 0, killAt = 0] = line.split(" ").map(Number);
    if (pid > 0) tree.addRoot(pid);
    clearTimeout(timer);
    timer = setTimeout(killTree, killAt - Number(process.hrtime.bigint() / 1_000_000n));
  })
  .on("close", killTree);
