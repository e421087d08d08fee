import fs, { mkdtempSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";

// The module keeps the function that it finds when it loads. The query makes Node load a copy that no other test gets.
const COPY = "./sealed-database.ts?counted";
const original = fs.fdatasync;
const fdatasync = vi.fn(original);
Object.assign(fs, { fdatasync });
syncBuiltinESMExports();
const { SealedDatabase }: typeof import("./sealed-database.ts") = await import(COPY);
fs.fdatasync = original;
syncBuiltinESMExports();

const GIB = 2 ** 30;
const platform = process.platform;
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "sealed-database-"));
});

afterEach(() => {
  Object.defineProperty(process, "platform", { value: platform });
  rmSync(dir, { recursive: true });
});

/** Flushes beside LMDB's own for two commits on this platform. */
async function flushesOn(name: NodeJS.Platform): Promise<number> {
  fdatasync.mockClear();
  Object.defineProperty(process, "platform", { value: name });
  const database = new SealedDatabase(join(dir, "data.mdb"), { mapBytes: GIB });
  for (const value of [1, 2]) await database.commit([{ key: Buffer.of(1), value: Uint8Array.of(value) }]);
  await database.close();
  return fdatasync.mock.calls.length;
}

test("on macOS each commit is flushed out of the disk's cache, which LMDB does not do there", async () => {
  expect(await flushesOn("darwin")).toBe(2);
  expect(await flushesOn("linux")).toBe(0);
});
