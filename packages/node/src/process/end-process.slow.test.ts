import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";

const MODULE = fileURLToPath(new URL("./end-process.ts", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "destiny-end-"));
const pipe = join(folder, "pipe");

/** A process that ends with a status, and that may have a thread in a system call that never returns. */
async function end(status: number, hanging: boolean): Promise<readonly unknown[]> {
  const program = `import { open } from "node:fs";
    import { endProcess } from ${JSON.stringify(MODULE)};
    if (${hanging}) open(${JSON.stringify(pipe)}, () => undefined);
    process.on("SIGTERM", () => undefined);
    await endProcess(${status});`;
  return once(spawn(process.execPath, ["--input-type=module", "-e", program]), "exit");
}

// The process runs what was compiled: `npm test` builds first.
describe.skipIf(process.platform === "win32")("a process that is to end", () => {
  beforeAll(() => void execFileSync("mkfifo", [pipe]));
  afterAll(() => rmSync(folder, { recursive: true }));

  test.each([0, 1])("ends with its status: %i", async (status) => {
    expect(await end(status, false)).toEqual([status, null]);
  });

  test.each([
    [0, "SIGTERM"],
    [1, "SIGKILL"],
  ])("ends although a system call never returns: status %i by %s", async (status, signal) => {
    expect(await end(status, true)).toEqual([null, signal]);
  });
});
