import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { createInterface } from "node:readline";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

/**
 * Gateways of clusters below feature level 5 kept their idempotency keys in a journal. The cluster does not know
 * those keys, so a repeat would execute again. Rejects with {@link ConfigurationError} if the journal exists and has
 * a record that is younger than `ageMillis`.
 */
export async function refuseRecentJournal(path: string, ageMillis: number, now: number): Promise<void> {
  const endsAt = (await newestRecordOf(path, now - ageMillis)) + ageMillis;
  if (endsAt <= now) return;
  throw new ConfigurationError(
    `${path} has answers for idempotency keys, which this version cannot repeat. They expire at ${new Date(endsAt).toISOString()}: ` +
      "run version 0.9.1 until then, or delete the file if no caller will repeat those requests, which would execute again",
  );
}

/** The time of the journal's newest record. A file that was last written before `since` is not read. */
async function newestRecordOf(path: string, since: number): Promise<number> {
  let newest = Number.NEGATIVE_INFINITY;
  try {
    // A gateway rewrote its journal at each start, so a recent file may have only old records.
    if ((await stat(path)).mtimeMs < since) return newest;
    for await (const line of createInterface({ input: createReadStream(path) }))
      newest = Math.max(newest, timeOf(line));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "ENOENT")
      throw new ConfigurationError(
        `${path} may have answers for idempotency keys, and cannot be read (${code}): let this user read the file, or delete it`,
      );
  }
  return newest;
}

/** A record is the line `[key, { at, … }]`. The heading, a deletion and a torn line have no time. */
function timeOf(line: string): number {
  try {
    const [, { at }] = JSON.parse(line);
    return Number.isFinite(at) ? at : Number.NEGATIVE_INFINITY;
  } catch {
    return Number.NEGATIVE_INFINITY;
  }
}
