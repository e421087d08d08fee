import { existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { SpareFile } from "./spare-file.ts";

const DESCRIPTORS = "/proc/self/fd";

function isOpen(path: string): boolean {
  return readdirSync(DESCRIPTORS).some((fd) => {
    try {
      return readlinkSync(join(DESCRIPTORS, fd)).startsWith(path);
    } catch {
      return false; // Closed since it was listed.
    }
  });
}

test.runIf(existsSync(DESCRIPTORS)).each([
  ["while it is filled", 64 * 1024 * 1024, 0],
  ["when it is ready", 1024, 200],
])("a spare file that is closed %s leaves no descriptor open", async (_, bytes, millis) => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-spare-"));
  const path = join(folder, "spare");
  try {
    const spare = new SpareFile(path, bytes);
    expect(isOpen(path)).toBe(true);
    await sleep(millis);
    spare.close();
    await vi.waitFor(() => expect(isOpen(path)).toBe(false), 60_000);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
