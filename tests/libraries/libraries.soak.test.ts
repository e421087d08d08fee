import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { beforeAll, expect, test } from "vitest";
import { downloadEnvironment } from "../support/download-environment.ts";
import { run } from "../support/shell.ts";

const FOLDER = fileURLToPath(new URL("project", import.meta.url));
const HANG_MILLIS = 900_000;

beforeAll(async () => {
  const args = ["ci", "--prefix", FOLDER, "--ignore-scripts", "--prefer-offline", "--no-audit"];
  // `run` would drop the variables that name the developer's registry and certificates.
  await promisify(execFile)("npm", args, { cwd: FOLDER, env: downloadEnvironment() });
}, HANG_MILLIS);

test.concurrent.each(["plain", "collections"])(
  "popular packages give their usual results or fail with the cause, in the service %s",
  async (service) => {
    expect(await run(FOLDER, process.execPath, "compare.mjs", service)).toMatch(/^compared \d{3} calls\n$/);
  },
  HANG_MILLIS,
);
