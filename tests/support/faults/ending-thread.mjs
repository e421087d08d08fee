// Loaded into a replica's threads with --import. A thread for jobs ends when the file that ENDING_THREAD names appears.

import { existsSync } from "node:fs";
import { passOn } from "./pass-on.mjs";

setInterval(() => {
  if (process.argv[1]?.endsWith("job-thread.js") && existsSync(process.env.ENDING_THREAD)) process.exit(3);
}, 20).unref();
passOn(import.meta.url);
