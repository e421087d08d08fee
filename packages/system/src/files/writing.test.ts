import fs, { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { syncPath } from "./background-writing.ts";
import { appendLines } from "./saved-text.ts";
import { createDurably, makeFolder, rewriteDurably, syncData, syncFile, syncNow } from "./writing.ts";

/** Without times of birth, a failure is not remembered. */
const HAS_BIRTH_TIMES = statSync(tmpdir()).birthtimeMs > 0;
let folder: string;
let path: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-writing-"));
  path = join(folder, "file");
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(folder, { recursive: true });
});

function failNext(call: "fsyncSync" | "fdatasyncSync"): void {
  vi.spyOn(fs, call).mockImplementationOnce(() => {
    throw new Error("EIO");
  });
  syncBuiltinESMExports();
}

test.runIf(HAS_BIRTH_TIMES)(
  "after a failed sync, no sync of that file succeeds until it is written again",
  async () => {
    createDurably(path, "bytes");
    await using file = await open(path, "r+");
    failNext("fdatasyncSync");
    expect(() => syncNow(file.fd)).toThrow("EIO");

    expect(() => syncNow(file.fd, "all")).toThrow("EIO");
    for (const sync of [() => syncData(file.fd), () => syncFile(file), () => syncPath(path)])
      await expect(sync()).rejects.toThrow("EIO");
    createDurably(join(folder, "other"), "bytes");

    rewriteDurably(file.fd, 0, 5);
    await syncPath(path);
    expect(readFileSync(path, "utf8")).toBe("bytes");
  },
);

test("a new file or folder whose sync has failed is not left for a later process to find", () => {
  failNext("fsyncSync");
  expect(() => createDurably(path, "key")).toThrow("EIO");
  failNext("fsyncSync");
  expect(() => makeFolder(join(folder, "new"))).toThrow("EIO");
  expect(readdirSync(folder)).toEqual([]);
});

test("lines whose sync has failed are taken back", () => {
  appendLines(path, "first key\n", { isDurable: true });
  failNext("fdatasyncSync");
  expect(() => appendLines(path, "second key\n", { isDurable: true })).toThrow("EIO");
  expect(readFileSync(path, "utf8")).toBe("first key\n");
});
