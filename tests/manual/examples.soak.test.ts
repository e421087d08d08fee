import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const run = promisify(execFile);
const README = readFileSync(new URL("../../examples/README.md", import.meta.url), "utf8");

/** The block after the one that starts an example is what it prints. */
function printedByReadme(example: string): string {
  const [, output] =
    new RegExp(`npm run ${example} [^]*?\`\`\`[^]*?\`\`\`\n([^]*?)\`\`\``).exec(README) ?? [];
  return output ?? `examples/README.md does not say what ${example} prints`;
}

test.each(["accounts", "key-value", "ledger"])(
  "the %s example prints what its README says",
  async (example) => {
    const program = fileURLToPath(new URL(`../../examples/dist/${example}/run.js`, import.meta.url));
    const { stdout } = await run(process.execPath, [program], { timeout: 60_000 });
    expect(stdout).toBe(printedByReadme(example));
  },
);
