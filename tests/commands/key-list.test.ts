import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CURRENT } from "../support/releases/released-builds.ts";
import { run } from "../support/shell.ts";

const ID = "ab".repeat(32);

test.runIf(process.platform === "linux").each([
  [`\ufeff# Müller\r\n${ID}`, /^\r\n[\da-f]{64}\r\n$/],
  [`${ID}\nacme `, /^[\da-f]{64}\n$/],
  ["# removed: ", /^[\da-f]{64}\n$/],
  [`${ID},`, /^[\da-f]{64}\n$/],
] as const)("key new >> LIST continues the list %j", async (text, added) => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-list-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "list"), text);
  const destiny = [process.execPath, join(CURRENT, "bin/destiny.mjs")];
  await run(folder, "sh", "-c", '"$@" key new a.key >> list', "sh", ...destiny);
  expect(readFileSync(join(folder, "list"), "utf8").slice(text.length)).toMatch(added);
});
