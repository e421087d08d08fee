import type { OnProgress } from "@destiny/operator/export/export-reader";
import type { ExportChoice } from "@destiny/operator/founding/first-state";
import { type FromOptions, readExportedCluster } from "../export/init-from.ts";
import { interruption } from "../output/interruption.ts";

/** The export that `--from` and `--cluster` name; undefined without `--from`. */
export function exportChoiceOf(
  { from, cluster, restoredAt }: Partial<FromOptions> & Pick<ExportChoice, "restoredAt">,
  onProgress: OnProgress,
): ExportChoice | undefined {
  if (from === undefined) return undefined;
  return {
    file: from,
    ...readExportedCluster(cluster),
    restoredAt,
    onProgress,
    signal: interruption(),
  };
}
