// Runs what the figures lack, with the given options of "destiny experiment all". Then renews the pages that follow from the records.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const command = ["bin/destiny.mjs", "experiment", "all", ...process.argv.slice(2)];
const cwd = fileURLToPath(new URL("..", import.meta.url));
const { status } = spawnSync(process.execPath, command, { cwd, stdio: "inherit" });
if (status === 0) await import("./results.mjs");
else process.exitCode = status ?? 1;
