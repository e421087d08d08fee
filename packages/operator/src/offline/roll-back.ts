import { existsSync, rmSync } from "node:fs";
import { STATE_KINDS } from "@destiny/core/frames";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { refuseOlderFolder } from "@destiny/node/configuration/older-folder";
import type { ReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { disagreementPath } from "@destiny/node/configuration/replica-files";
import { anchorIn } from "@destiny/node/host/export/stored-state";
import { loadClusterProtocol } from "@destiny/node/protocols/cluster-protocol";
import { dataPath } from "@destiny/node/store/file/layout";
import { discardResults } from "@destiny/node/store/log/result-log";
import { Store } from "@destiny/node/store/store";
import { hasSignerRun, recallMark } from "./stopped-signer.ts";

/** What a roll-back did to one replica. Slots count from the genesis. */
export interface RolledBack {
  /** Slot of the newest stable checkpoint that the replica knows; 0 stands for the initial state. */
  readonly agreed: SequenceNumber;
  /** Slots of the later checkpoints that were discarded. */
  readonly discarded: readonly SequenceNumber[];
}

/**
 * Discards the checkpoints of a stopped replica that come after its newest stable one. The log and the
 * signer's counters stay, so the replica contradicts none of its votes, and at its next start it executes the
 * commands after that checkpoint again. With `keepResults`, the replica ends if one has another result then.
 * @throws ConfigurationError if the replica runs, has never run, or no longer has the stable checkpoint
 */
export async function rollBack(
  configuration: ReplicaConfiguration,
  { keepResults = false }: { readonly keepResults?: boolean } = {},
): Promise<RolledBack> {
  await refuseOlderFolder(configuration.directory);
  // Load a user's protocol first: it declares kinds of messages that the store must keep below the low
  // watermark.
  await loadClusterProtocol(configuration);
  const { directory, dataDirectory, preamble, limits } = configuration;
  if (!existsSync(dataPath(dataDirectory)) || !hasSignerRun(configuration)) {
    throw new ConfigurationError(`${directory} has no data or no signer that has run: nothing to roll back`);
  }
  const store = await Store.open({
    dir: dataDirectory,
    cluster: preamble.cluster,
    replica: configuration.member,
    historyBytesMax: limits.historyBytesMax,
    keptKinds: STATE_KINDS,
    recall: () => recallMark(configuration),
    failed: () => undefined, // `flush` rejects with the same failure.
  });
  try {
    const rolledBack = await discardUnstable(store, configuration);
    if (!keepResults) discardResults(dataDirectory);
    rmSync(disagreementPath(dataDirectory), { force: true });
    return rolledBack;
  } finally {
    await store.close();
  }
}

async function discardUnstable(
  store: Store,
  { directory, genesis }: ReplicaConfiguration,
): Promise<RolledBack> {
  if (store.epoch !== (genesis.epoch ?? 0)) {
    throw new ConfigurationError(
      `${directory} is in the middle of a change of epoch, and was not changed: start the replica, which completes the change`,
    );
  }
  const before = genesis.start?.slot ?? 0;
  const agreed = anchorIn(store)?.seq ?? 0;
  const newest = store.loadCheckpoint();
  const saved = newest === undefined ? [] : [...newest.older, newest].map(({ seq }) => seq);
  const discarded = saved.filter((seq) => seq > agreed);
  if (discarded.length > 0 && before + agreed > 0 && !saved.includes(agreed)) {
    throw new ConfigurationError(
      `${directory} no longer has the agreed state of slot ${before + agreed}, and was not changed. If another replica has that state, ` +
        "move data/ of this replica away: the replica then fetches the state",
    );
  }
  store.discardCheckpointsAfter(agreed);
  await store.flush();
  return { agreed: before + agreed, discarded: discarded.map((seq) => before + seq) };
}
