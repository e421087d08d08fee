import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CachedFile } from "@destiny/testkit/node/cached-file";
import { expect, onTestFinished, test } from "vitest";
import { SegmentFile } from "./segment-file.ts";

test("an urgent sync does not rely on a sync that is failing on another thread", async () => {
  const dir = mkdtempSync(join(tmpdir(), "destiny-segment-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  using file = await CachedFile.at(join(dir, "audit-1.log"));
  const segment = SegmentFile.create(dir, "audit", 1);
  segment.add([Buffer.from("record")]);
  segment.writeNow();
  const underWay = segment.syncData();
  file.loseUnwrittenPages();

  segment.syncNow();

  expect(String(file.disk)).toBe("record");
  await underWay;
  segment.close();
});
