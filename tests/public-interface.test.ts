import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { run } from "./support/shell.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
/** One report for each released version. A release adds its own: `node tools/public-interface.mjs > tests/released/VERSION.txt`. */
const REPORTS = join(ROOT, "tests/released");

let current: ReadonlySet<string>;

beforeAll(async () => {
  current = new Set((await run(ROOT, process.execPath, "tools/public-interface.mjs")).split(/\r?\n/));
});

test.each(readdirSync(REPORTS))("every released name in %s still exists", (report) => {
  const released = readFileSync(join(REPORTS, report), "utf8").trim().split(/\r?\n/);
  expect(released.filter((name) => !current.has(name))).toEqual([]);
});
