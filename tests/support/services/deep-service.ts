import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/** Each level of the recursion has all arguments on the stack. */
const SOURCE = `import { defineService } from "destiny";
  const largest = (levels, ...values) => (levels > 0 ? largest(levels - 1, ...values) : Math.max(...values));
  export default defineService({ name: "deep", initial: () => ({}),
    commands: { largest: (_, levels) => largest(levels, ...Array(42_000).fill(7)), one: () => 1 } });`;

/** The name and version of the service of {@link writeDeepService}. */
export const DEEP = { name: "deep", version: "1" };

/** Writes a service whose command `largest` needs a replica's stack, into a folder that ends with the test. */
export function writeDeepService(): { folder: string; module: string } {
  const folder = mkdtempSync(join(tmpdir(), "destiny-stack-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  symlinkSync(join(import.meta.dirname, "../../../node_modules"), join(folder, "node_modules"));
  const module = join(folder, "service.mjs");
  writeFileSync(module, SOURCE);
  return { folder, module };
}

/** The command line that runs Node under these options of `ulimit`. */
export function nodeWith(ulimit: string, ...args: readonly string[]): string[] {
  return ["sh", "-c", `ulimit ${ulimit} && exec "$@"`, "sh", process.execPath, ...args];
}
