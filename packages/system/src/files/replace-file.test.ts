import fs, { fstatSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { removeDraftsOf, renameDurably, replaceFile } from "./replace-file.ts";

const { renameSync } = fs;
let folder: string;
let path: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-replace-"));
  path = join(folder, "client.json");
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(folder, { recursive: true });
});

/** Calls `before` ahead of the next rename. */
function beforeRename(before: () => void): void {
  vi.spyOn(fs, "renameSync").mockImplementationOnce((from, to) => {
    before();
    renameSync(from, to);
  });
  syncBuiltinESMExports();
}

/** Records the inode of everything that is synced, and the next rename. */
function recordSteps(): (number | "rename")[] {
  const steps: (number | "rename")[] = [];
  vi.spyOn(fs, "fsyncSync").mockImplementation((file) => void steps.push(fstatSync(file).ino));
  beforeRename(() => steps.push("rename"));
  return steps;
}

test("a file is synced before its rename, and its folder afterwards", () => {
  const steps = recordSteps();
  replaceFile(path, "new", 0o600);
  expect(steps).toEqual([statSync(path).ino, "rename", statSync(folder).ino]);
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test("a folder is synced with its subfolders, and both parents afterwards", () => {
  mkdirSync(join(folder, "parent/draft/inner"), { recursive: true });
  const steps = recordSteps();
  renameDurably(join(folder, "parent/draft"), join(folder, "done"));
  const [inner, done, top, parent] = ["done/inner", "done", "", "parent"].map(
    (name) => statSync(join(folder, name)).ino,
  );
  expect(steps).toEqual([inner, done, "rename", top, parent]);
});

test("two writers of one file do not collide", () => {
  beforeRename(() => replaceFile(path, "second"));
  replaceFile(path, "first");
  expect(readFileSync(path, "utf8")).toBe("first");
  expect(readdirSync(folder)).toEqual(["client.json"]);
});

test("a failed write leaves the old content and no draft", () => {
  replaceFile(path, "old");
  beforeRename(() => {
    throw new Error("no space");
  });
  expect(() => replaceFile(path, "new")).toThrow("no space");
  expect(readFileSync(path, "utf8")).toBe("old");
  expect(readdirSync(folder)).toEqual(["client.json"]);
});

test("the draft of an unfinished write can be deleted", () => {
  replaceFile(path, "old");
  beforeRename(() => {
    expect(readdirSync(folder)).toHaveLength(2);
    removeDraftsOf(path);
    expect(readdirSync(folder)).toEqual(["client.json"]);
  });
  expect(() => replaceFile(path, "new")).toThrow("ENOENT");
});
