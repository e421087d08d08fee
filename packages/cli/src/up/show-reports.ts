import type { LocalClusterOptions } from "@destiny/operator/local/local-cluster";
import { formatReport, withoutRepeats } from "@destiny/operator/local/service-reports";
import { invocation } from "../output/invocation.ts";
import type { Progress } from "../output/progress.ts";

/** Each replica reports a stuck function once a minute. */
const SAME_STUCK_MILLIS = 30_000;

/** Shows on standard error, once for all replicas, what the service prints and throws. */
export function showReports(progress: Progress): LocalClusterOptions["onReport"] {
  return withoutRepeats((report) => {
    progress.clear();
    // `progress.line` would rewrite the word "destiny" in the service's text.
    invocation().stderr.write(`${formatReport(report)}\n`);
  });
}

/**
 * Names a function that does not return, once for all replicas. `restart` is the command that starts the
 * cluster with the corrected files.
 */
export function showStuck(progress: Progress, restart: string): LocalClusterOptions["onStuck"] {
  let shownAt = Number.NEGATIVE_INFINITY;
  return (name) => {
    if (performance.now() - shownAt < SAME_STUCK_MILLIS) return;
    shownAt = performance.now();
    progress.line(`destiny: the function ${name} has not returned, and blocks calls and edits`);
    progress.line(
      `  If it never returns: correct only that function, press Ctrl-C, and keep the data with: ${restart}`,
    );
  };
}
