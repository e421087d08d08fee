import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { identityOf, initialise } from "../opening.ts";
import { DataFile } from "./data-file.ts";
import { dataPath } from "./layout.ts";

const MEBIBYTE = 1_048_576;
let dir: string;
let file: DataFile;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "data-file-"));
  await initialise(dir, identityOf("c".repeat(32), 0));
  file = new DataFile(dataPath(dir));
});

afterEach(() => {
  file.close();
  rmSync(dir, { recursive: true });
});

test("a commit starts only when the file has room for it and for all commits under way", async () => {
  const ends: (() => void)[] = [];
  const commits: Promise<void>[] = [];
  for (let count = 1; count <= 4; count += 1) {
    const bytesAtStart = await new Promise<number>((started) => {
      const commit = (): Promise<void> => {
        started(file.bytes);
        return new Promise((end) => ends.push(end));
      };
      commits.push(file.reserve(1, 20 * MEBIBYTE, commit));
    });
    expect(bytesAtStart).toBeGreaterThan(count * 20 * MEBIBYTE);
  }
  for (const end of ends) end();
  await Promise.all(commits);
});

test("a commit that has ended or failed holds no reservation", async () => {
  for (let round = 0; round < 10; round += 1) {
    await file.reserve(1, 4 * MEBIBYTE, () => Promise.resolve());
    await expect(file.reserve(1, 4 * MEBIBYTE, () => Promise.reject(new Error("full")))).rejects.toThrow();
  }
  expect(file.bytes).toBe(6 * MEBIBYTE);
});
