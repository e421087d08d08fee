import type { LocalClusterOptions } from "@destiny/node/operator/local/local-cluster";
import { formatReport, withoutRepeats } from "@destiny/node/operator/local/service-reports";
import type { Progress } from "../output/progress.ts";

/** Shows on standard error, once for all replicas, what the service prints and throws. */
export function showReports(progress: Progress): LocalClusterOptions["onReport"] {
  return withoutRepeats((report) => {
    progress.clear();
    // `progress.line` would rewrite the word "destiny" in the service's text.
    process.stderr.write(`${formatReport(report)}\n`);
  });
}
