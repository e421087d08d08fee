import { hasFeature } from "@destiny/core/kernel/features";
import type { Digest } from "@destiny/core/kernel/ids";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import type { Service } from "@destiny/core/service/service";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { type Genesis, identityOf, parametersOf } from "../genesis/genesis.ts";
import { HistorySource } from "../history/history-source.ts";
import { Recorder } from "../history/recorder.ts";
import { encodeRecord } from "../history/records.ts";
import type { AuditLog } from "../store/audit/audit-log.ts";

type Hooks = Pick<ReplicaOptions, "service" | "onResults" | "history" | "readSources">;

/** Whether the replicas of a cluster record its history. An audit computes the state as a tree from the first slot on. */
export function hasHistory(genesis: Genesis): boolean {
  const parameters = parametersOf(genesis);
  return hasFeature(parameters, "applications") && parameters.treeFrom === 0;
}

/** Adds to a replica's options what records the history in the audit log, and what serves it to followers. */
export function withHistory(hooks: Hooks, genesis: Genesis, log: AuditLog | null): Hooks {
  if (log === null) return hooks;
  const recorder = new Recorder(log);
  let first: Uint8Array | undefined;
  const source = new HistorySource({
    log,
    genesis: () => {
      const { isPartitioned } = recorder;
      first ??= Buffer.concat(
        encodeRecord({ type: "genesis", seq: 0, isPartitioned, identity: identityOf(genesis) }),
      );
      return first;
    },
    allows: (client) => mayReadEverything(hooks.service, client),
  });
  return {
    ...hooks,
    history: recorder,
    readSources: [source],
    onResults: (delivery, executed) => {
      hooks.onResults?.(delivery, executed);
      recorder.onResults(executed);
    },
  };
}

/** The history has every command, so a service that hides any event from a client hides the history too. */
function mayReadEverything(service: Service, client: Digest): boolean {
  if (service.mayReadEvents === undefined) return true;
  try {
    return service.mayReadEvents(client, { key: new Uint8Array(0), isPrefix: true }) === true;
  } catch (error) {
    if (error instanceof DamagedStateError) throw error;
    return false;
  }
}
