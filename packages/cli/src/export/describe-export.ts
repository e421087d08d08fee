import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { toHex } from "@destiny/core/wire/hex";
import type { ExportFacts, OnProgress } from "@destiny/operator/export/export-reader";
import type { ExportHead } from "@destiny/operator/export/header-check";
import { describeService, isSameService } from "@destiny/runtime/program/program";
import { formatBytes } from "@destiny/system/files/format-bytes";
import { invocation } from "../output/invocation.ts";
import { inMegabytes } from "../output/print.ts";
import { Progress } from "../output/progress.ts";

const TERMINAL_MILLIS = 100;
const LOG_MILLIS = 5_000;

type Described = ExportHead & Pick<ExportFacts, "attachments">;

/** What an export holds, for `--json`. */
export function factsOfExport({ cluster, epoch, slot, survivor, genesis, attachments }: Described): object {
  return {
    cluster,
    epoch,
    slot,
    certified: survivor === null,
    survivor,
    service: genesis.service ?? null,
    attachments,
  };
}

/** What an export holds and who vouches for it, as rows for `formatPairs`. */
export function rowsOfExport(head: Described): [string, string][] {
  const { cluster, epoch, slot, survivor, genesis, genesisDigest } = head;
  const unproven: [string, string] = [
    "settings",
    'NOT certified, because the genesis has a hand-written "identity": check the service, clients and access rules',
  ];
  const { service = KEY_VALUE } = genesis;
  const proof =
    survivor === null
      ? "certified by the cluster"
      : `NOT certified: the word of replica ${survivor} alone, which may lack acknowledged commands`;
  return [
    ["cluster", `${cluster} ("${genesis.name}")`],
    ["service", isSameService(service, KEY_VALUE) ? "the key-value store" : describeService(service)],
    ["state", `up to slot ${slot}, in epoch ${epoch}`],
    ...attachmentRowsOf(head),
    ["proof", proof],
    ...(toHex(genesisDigest) === cluster ? [] : [unproven]),
  ];
}

function attachmentRowsOf({ attachments }: Described): [string, string][] {
  if (attachments === undefined) return [];
  const { count, bytes, absent } = attachments;
  const lack = absent === 0 ? "" : `; LACKS ${absent} more that the state lists`;
  return [["attachments", `${count}, of ${formatBytes(bytes)}${lack}`]];
}

/**
 * Runs work that reads or writes a state, and shows its progress: continuously on a terminal, elsewhere every
 * five seconds.
 */
export async function withProgress<T>(
  verb: string,
  work: (told: { readonly onProgress: OnProgress; readonly log: (line: string) => void }) => Promise<T>,
): Promise<T> {
  const progress = new Progress();
  const period = invocation().stderr.isTTY ? TERMINAL_MILLIS : LOG_MILLIS;
  let shownAt = performance.now();
  const onProgress: OnProgress = (done, total) => {
    if (performance.now() - shownAt < period || total === 0) return;
    shownAt = performance.now();
    progress.stage(`${verb}: ${Math.floor((100 * done) / total)} % of ${inMegabytes(total)}`);
  };
  try {
    return await work({ onProgress, log: (line) => progress.line(line) });
  } finally {
    progress.clear();
  }
}
