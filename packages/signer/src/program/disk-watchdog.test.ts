import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

const MODULE = new URL("./disk-watchdog.ts", import.meta.url).href;

test("a signer whose main thread hangs names its disk and ends", { timeout: 90_000 }, () => {
  const program = `import { watchDisk } from ${JSON.stringify(MODULE)};
    watchDisk("counters", 150);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);`;
  expect(
    spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" }),
  ).toMatchObject({
    signal: "SIGKILL",
    stderr: expect.stringContaining("the disk of counters has not answered"),
  });
});
