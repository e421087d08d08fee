import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { DataFile } from "../file/data-file.ts";
import type { SealedDatabase } from "../file/sealed-database.ts";
import type { StoreFailure } from "../file/store-errors.ts";
import { GroupCommit } from "./group-commit.ts";
import { unitOf } from "./unit.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A commit that never ends, and what is said about it. */
async function stalled(): Promise<{ readonly commit: GroupCommit; readonly failures: StoreFailure[] }> {
  const failures: StoreFailure[] = [];
  const database = { mapBytes: 1, commit: () => new Promise<void>(() => {}) } as Partial<SealedDatabase>;
  const file = { bytes: 1, reserve: (_values, _bytes, commit) => commit() } as Partial<DataFile>;
  const parts = { database: database as SealedDatabase, file: file as DataFile };
  const told = { failed: (failure: StoreFailure) => void failures.push(failure), synced: () => {} };
  const commit = new GroupCommit({ ...parts, account: { keys: 0, checksum: 0 } }, told, null);
  commit.add(unitOf([]), true);
  await vi.advanceTimersByTimeAsync(0);
  return { commit, failures };
}

test("a disk that does not answer for a minute has failed", async () => {
  const { failures } = await stalled();
  await vi.advanceTimersByTimeAsync(59_000);
  expect(failures).toEqual([]);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(failures.map(({ message }) => message)).toEqual([
    expect.stringMatching(/no answer to a commit for 60 s/),
  ]);
});

test("time in which the process was stopped does not count", async () => {
  const { failures } = await stalled();
  await vi.advanceTimersByTimeAsync(4_000);
  // An hour passes at once: what was due in it is due once.
  const now = performance.now();
  vi.spyOn(performance, "now").mockImplementation(() => now + 3_600_000);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(failures).toEqual([]);
  vi.restoreAllMocks();
});
