import { IMPORT_REASON } from "@destiny/core/key-value/refusal";
import type { StatusReport } from "../observability/status-report.ts";

/** A sentence if an import has closed the store, according to the replica that has executed the most. */
export function importWarningsOf(statuses: readonly StatusReport[]): string[] {
  const [newest] = statuses.toSorted((one, other) => other.executed - one.executed);
  return newest?.importing === true ? [`Warning: ${IMPORT_REASON}.`] : [];
}
