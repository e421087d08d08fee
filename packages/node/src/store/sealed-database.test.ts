import { fdatasync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";

vi.mock("node:fs", async (original) => {
  const fs = await original<typeof import("node:fs")>();
  return { ...fs, fdatasync: vi.fn(fs.fdatasync) };
});

// Loaded anew: another test's module has the functions that are not replaced.
vi.resetModules();
const { SealedDatabase } = await import("./sealed-database.ts");
// Later test files must not get the modules that hold the replaced functions.
afterAll(() => void vi.resetModules());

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
  vi.mocked(fdatasync).mockClear();
  Object.defineProperty(process, "platform", { value: name });
  const database = new SealedDatabase(join(dir, "data.mdb"), { mapBytes: GIB });
  for (const value of [1, 2]) await database.commit([{ key: Buffer.of(1), value: Uint8Array.of(value) }]);
  await database.close();
  return vi.mocked(fdatasync).mock.calls.length;
}

test("on macOS each commit is flushed out of the disk's cache, which LMDB does not do there", async () => {
  expect(await flushesOn("darwin")).toBe(2);
  expect(await flushesOn("linux")).toBe(0);
});
