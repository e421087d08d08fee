import type { Digest } from "@destiny/core/kernel/ids";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import type { Service } from "@destiny/core/service/interface/service";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { epochOf } from "../../genesis/epoch.ts";
import type { Store } from "../../store/store.ts";
import { HistorySource } from "../history/history-source.ts";
import { Recorder } from "../history/recorder.ts";
import { encodeRecord } from "../history/records.ts";
import { type ServedReports, versionSource } from "../history/version-source.ts";
import type { CheckedService } from "./open-replay-check.ts";

type HistoryHooks = Pick<ReplicaOptions, "service" | "onResults" | "history" | "readSources">;

interface HistoryParts {
  readonly store: Pick<Store, "openAuditLog">;
  /** The bytes whose digest is the cluster's identity: `identityOf` the genesis of epoch 0. */
  readonly identity: Uint8Array;
  readonly reports?: ServedReports;
}

/**
 * Adds two things to the options of one epoch's replica: a recorder that writes the history to the audit log,
 * and the sources of the history and its version files. The store must hold the state from which that replica
 * starts.
 */
export function withHistory(
  { service, onResults }: Pick<CheckedService, "service" | "onResults">,
  { genesis, limits, directory }: Pick<ReplicaConfiguration, "genesis" | "limits" | "directory">,
  { store, identity, reports }: HistoryParts,
): HistoryHooks {
  const log = store.openAuditLog(limits.auditBytesMax, epochOf(genesis).slotsBefore);
  const recorder = new Recorder(log);
  let first: Uint8Array | undefined;
  const source = new HistorySource({
    log,
    genesis: () => {
      const { isPartitioned } = recorder;
      first ??= Buffer.concat(encodeRecord({ type: "genesis", seq: 0, isPartitioned, identity }));
      return first;
    },
    allows: (client) => mayReadEverything(service, client),
  });
  return {
    service,
    history: recorder,
    readSources: [source, versionSource(directory, (client) => source.allows(client), reports)],
    onResults: (delivery, executed) => recorder.onResults(onResults(delivery, executed)),
  };
}

/**
 * Whether the service lets a client read all events. Only such a client may read the history, which has every
 * command.
 */
function mayReadEverything(service: Service, client: Digest): boolean {
  if (service.mayReadEvents === undefined) return true;
  try {
    return service.mayReadEvents(client, { key: new Uint8Array(0), isPrefix: true }) === true;
  } catch (error) {
    if (error instanceof DamagedStateError) throw error;
    return false;
  }
}
