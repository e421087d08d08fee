import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { expect, test } from "vitest";
import { commandLock, DirectoryLock } from "./directory-lock.ts";

const MODULE = new URL("./directory-lock.ts", import.meta.url).href;
const HOLD = `import { commandLock, DirectoryLock } from ${JSON.stringify(MODULE)};
  DirectoryLock.take(process.argv[1], commandLock);
  console.log("held");
  setInterval(() => {}, 1000);`;

test.runIf(process.platform === "linux")(
  "without a native binary a store is still locked, until its process dies",
  async () => {
    const dir = mkdtempSync(join(tmpdir(), "destiny-lock-"));
    const holder = spawn(process.execPath, ["--input-type=module", "-e", HOLD, dir]);
    await once(holder.stdout, "data");
    expect(() => DirectoryLock.take(dir, commandLock)).toThrow("in use by another process");
    const ended = once(holder, "exit");
    holder.kill("SIGKILL");
    await ended;
    const lock = DirectoryLock.take(dir, commandLock);
    expect(() => DirectoryLock.take(dir, commandLock)).toThrow(ConfigurationError);
    lock.release();
    DirectoryLock.take(dir, commandLock).release();
  },
);
