import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { UsageError } from "../output/failure.ts";

/** The top folder of the installed package, or of a checkout. */
const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
/** Only a checkout has this file. */
const ASSEMBLER = join(ROOT, "tools/assemble-package.mjs");

/** Packs the running copy of Destiny into a file for npm in `destination`. Needs no registry. */
export async function packOwnCopy(destination: string, signal: AbortSignal): Promise<void> {
  const stage = mkdtempSync(join(tmpdir(), "destiny-pack-"));
  // The options of an npm that started this command, such as --workspace, are not meant for the packing.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^npm_(?!config_cache$)/.test(name)),
  );
  const run = (program: string, ...args: string[]) =>
    promisify(execFile)(program, args, { cwd: stage, env, signal });
  try {
    copyPackage(stage);
    if (existsSync(ASSEMBLER)) {
      if (!existsSync(join(ROOT, "packages/destiny/dist/browser.js")))
        throw new UsageError(`the checkout is not completely built: run npm run build in ${ROOT}`);
      await run(process.execPath, ASSEMBLER, join(stage, "lib"));
    }
    await run("npm", "pack", "--offline", "--loglevel=error", "--pack-destination", destination).catch(
      (error) => {
        throw error.code === "ENOENT"
          ? new UsageError("npm is not on the PATH, and is needed to pack Destiny")
          : error;
      },
    );
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

/** Copies the package's files, and its manifest without what only a checkout can use. */
function copyPackage(stage: string): void {
  const manifest = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  for (const field of ["scripts", "workspaces", "devDependencies"]) delete manifest[field];
  manifest.files = manifest.files.filter((pattern: string) => !pattern.startsWith("tools/"));
  writeFileSync(join(stage, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);
  // In a checkout, docs/ may have the packages that build the manual's site.
  const options = { recursive: true, filter: (source: string) => basename(source) !== "node_modules" };
  for (const pattern of [...manifest.files, "LICENSE", "README.md"]) {
    const [path] = pattern.split("/*");
    if (existsSync(join(ROOT, path))) cpSync(join(ROOT, path), join(stage, path), options);
  }
}
