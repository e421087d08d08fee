import { join } from "node:path";
import { chooseCode } from "@destiny/cli/install/choose-code";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { expect, test } from "vitest";

test.for([
  ["may load further modules later", undefined],
  ["would not contain the approved version", "00".repeat(32)],
])("sources are installed in place of a version file that %s", async ([cause = "", programDigest]) => {
  const project = join(import.meta.dirname, "..");
  const program = "support/services/late-import-service.js";
  const warnings: string[] = [];
  const plan = { project, program: join(project, program), warn: (text: string) => warnings.push(text) };
  const epoch = { parameters: { featureLevel: NEWEST_FEATURE_LEVEL }, programDigest } as Genesis;
  const code = await chooseCode(plan, epoch);
  expect([code.program, warnings]).toEqual([program, [expect.stringContaining(cause)]]);
});
