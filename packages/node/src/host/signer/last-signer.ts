import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "@destiny/system/files/replace-file";
import { withAdvice } from "../../store/file/opening-errors.ts";

const FILE_NAME = "signer-epoch";

/**
 * The boot epoch of the signer with which this data last served. Null for new data, and for data of versions
 * before 0.3.0.
 */
export function readLastSigner(dataDirectory: string): number | null {
  const path = join(dataDirectory, FILE_NAME);
  if (!existsSync(path)) return null;
  const text = withAdvice(path, () => readFileSync(path, "utf8"));
  return /^\d+\n$/.test(text) ? Number(text) : null;
}

/**
 * Records the boot epoch of the signer with which this data serves. Call it only after the replica has
 * durably logged its reaction to a new signer: if the replica crashes earlier, its next start must treat the
 * signer as new again.
 */
export function recordLastSigner(dataDirectory: string, bootEpoch: number): void {
  const path = join(dataDirectory, FILE_NAME);
  withAdvice(path, () => replaceFile(path, `${bootEpoch}\n`, 0o600));
}
