import type { Service } from "@destiny/core/service/service";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { ResultLog } from "../store/result-log.ts";
import type { Store } from "../store/store.ts";
import { ReplayCheck } from "./replay-check.ts";
import type { RunningNode } from "./running-node.ts";
import { StateChecksums } from "./state-checksums.ts";
import type { HostLog } from "./types.ts";

interface Parts {
  readonly store: Store;
  readonly service: Service;
  readonly log: HostLog;
}

/** Opens the recorded results of a replica until its node stops. Gives the service to run, and the hook for its results. */
export function openReplayCheck(
  node: RunningNode,
  { dataDirectory, acceptsChangedResults }: ReplicaConfiguration,
  { store, service, log }: Parts,
): { readonly service: Service; readonly onResults: ReplayCheck["onResults"] } {
  const results = new ResultLog(dataDirectory, () => store.loadCheckpoint()?.seq ?? 0);
  const checksums = new StateChecksums(service);
  const accept = (difference: string): void => log("warn", "a changed result is accepted", { difference });
  const check = new ReplayCheck({
    log: results,
    checksums,
    accept: acceptsChangedResults ? accept : undefined,
  });
  node.onStop(async () => {
    try {
      // A failure may have interrupted an entry.
      if (!node.hasFailed) check.recordState();
    } finally {
      results.close();
    }
  });
  return {
    service: checksums.service,
    onResults: (delivery, executed) => check.onResults(delivery, executed),
  };
}
