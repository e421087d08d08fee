import { fileURLToPath } from "node:url";
import { defineService } from "destiny";

/** The path of this file, for `--program`. */
export const COUNTING_FILE: string = fileURLToPath(import.meta.url);

/** Takes some milliseconds for each million, and then refuses an odd end. */
function countTo(_: unknown, end: number): number {
  let sum = 0;
  for (let count = 0; count < end; count += 1) sum = (sum * 31 + count) % 1_000_003;
  if (end % 2 === 1) throw new Error("an odd end");
  return sum;
}

/** A service whose callers choose how long a command or a query runs. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "counting",
  initial: () => ({}),
  commands: { count: countTo },
  queries: { peek: countTo },
});
