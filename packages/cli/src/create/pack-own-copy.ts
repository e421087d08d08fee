import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { runNode } from "@destiny/system/process/start-node";
import { createSync } from "tar";
import { UsageError } from "../output/failure.ts";

/** The top folder of the installed package, or of a checkout. */
const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
/** Only a checkout has this file. */
const ASSEMBLER = join(ROOT, "tools/assemble-package.mjs");
/** Equal files give an equal archive, which a project's lock file pins. */
const ARCHIVE = { prefix: "package", portable: true, mtime: new Date("2000-01-01"), gzip: true } as const;

/** Packs the running copy of Destiny into a file for npm. `npm pack` would take several times as long. */
export async function packOwnCopy(file: string, signal: AbortSignal): Promise<void> {
  const stage = mkdtempSync(join(tmpdir(), "destiny-pack-"));
  try {
    copyPackage(stage);
    if (existsSync(ASSEMBLER)) {
      if (!existsSync(join(ROOT, "packages/destiny/dist/browser.js")))
        throw new UsageError(`the checkout is not completely built: run npm run build in ${ROOT}`);
      await runNode([ASSEMBLER, join(stage, "lib")], { cwd: stage, signal });
    }
    const paths = readdirSync(stage, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && !entry.name.startsWith("."))
      .map((entry) => relative(stage, join(entry.parentPath, entry.name)));
    createSync({ ...ARCHIVE, file, cwd: stage }, paths.sort());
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
  const filter = (source: string): boolean => basename(source) !== "node_modules";
  for (const path of [...manifest.files, "LICENSE", "README.md"].flatMap(pathsOf))
    if (existsSync(join(ROOT, path)))
      cpSync(join(ROOT, path), join(stage, path), { recursive: true, filter });
}

/** The paths that an entry of the manifest's `files` can name. One of its names may begin with a star. */
function pathsOf(pattern: string): string[] {
  const [, folder, ending = "", below = ""] = /^(.+)\/\*([^/]*)(.*)$/.exec(pattern) ?? [];
  if (folder === undefined) return [pattern];
  const names = existsSync(join(ROOT, folder)) ? readdirSync(join(ROOT, folder)) : [];
  return names.filter((name) => name.endsWith(ending)).map((name) => join(folder, name, below));
}
