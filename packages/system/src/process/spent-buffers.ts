import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Above what a transfer has in flight, so that few buffers survive two collections and grow old. */
const BYTES_PER_COLLECTION = 4_194_304;

type Collect = (options: { readonly type: "minor" }) => void;

let collect: Collect | undefined;
let spentBytes = 0;

/**
 * Counts bytes that a server has streamed, and collects the young generation after every few megabytes. Buffers
 * lie outside V8's heap, so V8 alone would let more than 60 MB of dead ones pile up.
 */
export function countSpentBuffers(bytes: number): void {
  spentBytes += bytes;
  if (spentBytes < BYTES_PER_COLLECTION) return;
  spentBytes = 0;
  collect ??= openCollector();
  collect({ type: "minor" });
}

/** Only one new context gets the function. A service's realm must not see it. */
function openCollector(): Collect {
  setFlagsFromString("--expose-gc");
  try {
    return runInNewContext("gc");
  } finally {
    setFlagsFromString("--no-expose-gc");
  }
}
