import type { ClusterDescription } from "@destiny/client/cluster-description";
import { ExportError } from "@destiny/node/host/export/format";
import { readExportFile } from "@destiny/node/operator/export/export-file";
import { EXIT } from "../output/failure.ts";
import { formatPairs, inMegabytes, printJson, printLine } from "../output/print.ts";
import { factsOfExport, rowsOfExport, withProgress } from "./describe-export.ts";

/** `destiny verify` for an export: reads the whole file, and says what it proves. */
export async function verifyExport(file: string, cluster: ClusterDescription, json: boolean): Promise<void> {
  try {
    const facts = await withProgress("verifying", ({ onProgress }) =>
      readExportFile(file, { cluster, onProgress }),
    );
    if (json) return printJson({ valid: true, type: "export", ...factsOfExport(facts), bytes: facts.bytes });
    printLine(`valid: a whole, unchanged export of this cluster, of ${inMegabytes(facts.bytes)}`);
    printLine(formatPairs(rowsOfExport(facts)));
  } catch (error) {
    if (!(json && error instanceof ExportError)) throw error;
    printJson({ valid: false, reason: error.message });
    process.exitCode = EXIT.failed;
  }
}
