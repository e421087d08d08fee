import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CachedFile } from "@destiny/testkit/node/cached-file";
import { expect, onTestFinished, test } from "vitest";
import { fileName, type Page } from "./page-files.ts";
import { PageWriter } from "./page-writer.ts";

function pageOf(slot: number): Page {
  const span = { from: { slot, offset: 0 }, to: { slot: slot + 1, offset: 0 } };
  return { ...span, answer: Buffer.alloc(10_000, slot), certificate: Buffer.alloc(64) };
}

test("a page whose sync has failed is on the disk when the next follower continues after it", async () => {
  const dir = mkdtempSync(join(tmpdir(), "destiny-pages-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const path = join(dir, fileName(1));
  using file = await CachedFile.at(path);
  const first = await PageWriter.open(dir, async () => true);
  first.append(pageOf(1));
  file.failsNextSync = true;
  expect(() => first.append(pageOf(2))).toThrow("EIO");
  first.close();

  const next = await PageWriter.open(dir, async () => true);
  next.close();

  expect(next.end).toEqual(pageOf(2).to);
  expect(file.disk.equals(readFileSync(path))).toBe(true);
});
