import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { toHex } from "@destiny/core/wire/hex";
import { hasHistory } from "@destiny/node/genesis/recorded-history";
import { readExportFile } from "../export/export-file.ts";
import type { EpochReplayOptions } from "./epoch-replay.ts";

/**
 * Verifies an export, loads its tree, and finds the place of that state in a history.
 * @throws ExportError when the file is refused, and ConfigurationError when the state is no certified state
 * of this history
 */
export async function loadExportedStart(
  path: string,
  { epochs, nodes }: Pick<EpochReplayOptions, "epochs" | "nodes">,
  signal: AbortSignal | undefined,
): Promise<NonNullable<EpochReplayOptions["start"]>> {
  const facts = await readExportFile(path, { signal, sink: (record) => nodes.add(record) });
  const rootId = nodes.end - 1; // The root comes last.
  // The genesis or a handover vouches for the first state of an epoch, whoever has exported that state.
  const opened = epochs.all.findIndex(({ start }) => start?.state === toHex(facts.state));
  const slot = epochs.all[opened]?.start?.slot;
  if (slot !== undefined) return { epoch: opened, slot, rootId, opensEpoch: true };

  const refusal = (why: string): Error => new ConfigurationError(`${path} ${why}`);
  if (toHex(facts.genesisDigest) !== epochs.at(0).identity)
    throw refusal(
      `is an export of the cluster ${facts.cluster}: name an export of the cluster of this history`,
    );
  // The export is of this cluster, so its handovers and its slot must also agree with the known epochs.
  const trusted = await readExportFile(path, { signal, cluster: epochs.description, isPreview: true });
  if (trusted.state !== facts.state || trusted.slot !== facts.slot)
    throw refusal("was replaced while it was being read");
  if (facts.survivor !== null)
    throw refusal("has the word of one replica for its state: name an export of the running cluster");
  if (facts.epoch >= epochs.all.length)
    throw refusal(
      `is of epoch ${facts.epoch}, which the history lacks: follow further, or name an earlier export`,
    );
  if (!hasHistory(epochs.at(facts.epoch)))
    throw refusal("was made before the cluster recorded a history: name a later export");
  return { epoch: facts.epoch, slot: facts.slot, rootId, opensEpoch: false };
}
