import fs, { mkdtempSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ChecksummedDatabase } from "./checksummed-database.ts";

const GIB = 2 ** 30;
const platform = process.platform;
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "checksummed-database-"));
});

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  Object.defineProperty(process, "platform", { value: platform });
  rmSync(dir, { recursive: true });
});

/** Flushes beside LMDB's own for two commits on this platform. */
async function flushesOn(name: NodeJS.Platform): Promise<number> {
  const fdatasync = vi.spyOn(fs, "fdatasync").mockClear();
  syncBuiltinESMExports();
  Object.defineProperty(process, "platform", { value: name });
  const database = new ChecksummedDatabase(join(dir, "data.mdb"), { mapBytes: GIB });
  for (const value of [1, 2]) await database.commit([{ key: Buffer.of(1), value: Uint8Array.of(value) }]);
  await database.close();
  return fdatasync.mock.calls.length;
}

test("on macOS each commit is flushed out of the disk's cache, which LMDB does not do there", async () => {
  expect(await flushesOn("darwin")).toBe(2);
  expect(await flushesOn("linux")).toBe(0);
});
