import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { hasAddon } from "@destiny/crypto/native-addon";
import { expect, onTestFinished, test } from "vitest";

const urlOf = (path: string): string => JSON.stringify(new URL(path, import.meta.url).href);
const BLOCK = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30_000)";

/**
 * Runs statements in a watched process, and returns its exit status and its log. `signal` is sent after the
 * first line.
 */
async function watched(statements: string, signal?: NodeJS.Signals, env = process.env): Promise<unknown> {
  const program = `import { watchDisk } from ${urlOf("./watched-disk.ts")};
    import { blockOnDisk, DiskWait, diskWaits } from ${urlOf("../../../system/src/files/writing.ts")};
    process.on("SIGTERM", () => undefined);
    watchDisk({ member: 2, dataDirectory: "data" }, { isLevelEnabled: () => true }, null, ${signal === undefined && env === process.env ? 2 : 50});
    ${statements}`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], { env });
  const lines: unknown[] = [];
  createInterface(child.stderr).on("line", (line) => {
    if (lines.push(JSON.parse(line)) === 1 && signal !== undefined) child.kill(signal);
  });
  const [status] = await once(child, "close");
  return { status, lines };
}

test("a sync that blocks the event loop is logged after 10 s, and ends the process after 60 s", async () => {
  expect(await watched(`blockOnDisk(() => ${BLOCK});`)).toMatchObject({
    status: hasAddon() ? 1 : null,
    lines: [
      {
        level: "error",
        replica: 2,
        folder: "data",
        msg: expect.stringContaining("disk has not answered for 10 s"),
      },
      { level: "fatal", seconds: 60 },
    ],
  });
});

test.runIf(hasAddon())(
  "SIGTERM ends a process whose disk hangs, although its event loop is blocked",
  async () => {
    expect(await watched(`diskWaits[DiskWait.BackgroundSeconds] = 10; ${BLOCK};`, "SIGTERM")).toMatchObject({
      status: 1,
      lines: [{ level: "error" }, { level: "fatal", seconds: 10 }],
    });
  },
);

/** A library in which `umask` hangs. As in a wait for a disk, the parent of `vfork` has the state D. */
const UNINTERRUPTIBLE = `#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>
unsigned umask(unsigned mask) {
  if (mask != 077 || vfork() != 0) return 0;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  // The watchdog does not see a signal that comes before its thread has started.
  for (int i = 0; i < 30000; i++) {
    kill(getppid(), SIGTERM);
    usleep(1000);
  }
  _exit(0);
}`;

test.runIf(hasAddon() && process.platform === "linux")(
  "SIGTERM ends a process that hangs uninterruptibly outside a sync",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "destiny-hang-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const library = join(folder, "hang.so");
    execFileSync("cc", ["-shared", "-fPIC", "-xc", "-o", library, "-"], { input: UNINTERRUPTIBLE });
    expect(await watched("process.umask(0o77);", undefined, { LD_PRELOAD: library })).toMatchObject({
      status: 1,
      lines: [{ level: "fatal", seconds: 10 }],
    });
  },
);
