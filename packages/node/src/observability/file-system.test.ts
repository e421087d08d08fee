import { promises, statfsSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { measureFileSystem, warnOfRemoteFileSystem } from "./file-system.ts";

test("blocks count in units of frsize, whatever the preferred size of a transfer", async () => {
  const sizes = { bsize: 1_048_576, frsize: 512 };
  const found = { type: 0, ...sizes, blocks: 100, bfree: 20, bavail: 10, files: 700, ffree: 7 };
  const statfs = vi.spyOn(promises, "statfs").mockResolvedValue(found);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  expect(await measureFileSystem(tmpdir())).toEqual({
    totalBytes: 51_200,
    freeBytes: 5_120,
    inodes: { total: 700, free: 7 },
  });
});

test.each([
  [0x6969, ["NFS"]],
  [0xef53, []],
])("the type of file system %i is warned of as %j", async (type, names) => {
  const statfs = vi.spyOn(promises, "statfs").mockResolvedValue({ ...statfsSync(tmpdir()), type });
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const log = vi.fn();
  await warnOfRemoteFileSystem(tmpdir(), log);
  expect(log.mock.calls.map(([, , fields]) => fields.fileSystem)).toEqual(names);
});
