import { VALUE_BYTES_MAX } from "../service/storage/entries.ts";
import { StoreRefusal } from "./refusal.ts";
import type { StepResult, Stored, StoreResult } from "./results.ts";

/** Throws a {@link StoreRefusal} if a library before 0.5.0 cannot decode the result. */
export function checkOldLibraryReads(result: StoreResult): void {
  if (result.type !== "transaction") return;
  const large = result.results.flatMap(storedIn).find(({ value }) => value.length > VALUE_BYTES_MAX);
  if (large === undefined) return;
  throw new StoreRefusal(
    "LIMIT_EXCEEDED",
    `a value has ${large.value.length} bytes, and this version of Destiny reads at most ${VALUE_BYTES_MAX}: ` +
      "upgrade the library or gateway to 0.5.0 or later",
  );
}

function storedIn(step: StepResult): readonly Stored[] {
  if (step.type === "range") return step.entries;
  return step.type === "get" && step.stored !== null ? [step.stored] : [];
}
