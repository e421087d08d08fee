import { createHash } from "node:crypto";
import { readFileSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { normalizeText } from "../program/version-file/program-module.ts";

/**
 * An `import`, `export … from` or `require` that names a path, a `file:` URL, or a `#name` of package.json.
 */
const LOCAL_IMPORT = /\b(?:from|import|require)\s*\(?\s*(["'`])(\.\.?|(?:\.\.?\/|\/|file:|#)(?:(?!\1).)*)\1/g;
const PACKAGES_FOLDER = `${sep}node_modules${sep}`;
/** The folder of Destiny's own packages. A program in a checkout may import their JavaScript by a path. */
export const OWN_PACKAGES: string = resolve(
  fileURLToPath(import.meta.url).split(/[\\/]runtime[\\/](?:dist|src)[\\/]/)[0] ?? "",
);

/**
 * The digest of a program's sources, which saved edits and stored epochs may name: SHA-256, in hex, over the module
 * and the local files that it imports, directly or not. Installed packages are left out, and so are imports whose
 * name is computed. The program's place, a byte order mark and the kind of line ends have no effect. Runs
 * none of the program's code. Throws {@link ConfigurationError} if a file cannot be read.
 */
export function sourceDigestOf(file: string): string {
  const hash = createHash("sha256");
  try {
    const files = new Set([realpathSync(createRequire(import.meta.url).resolve(resolve(file)))]);
    for (const each of files) {
      // Latin-1 keeps every byte, also of a file that is not text.
      const text = normalizeText(readFileSync(each, "latin1"));
      hash.update(`${text.length}\n${text}`, "latin1");
      for (const [, , name = ""] of Buffer.from(text, "latin1").toString().matchAll(LOCAL_IMPORT)) {
        const imported = localFileOf(name, each);
        if (imported !== null) files.add(imported);
      }
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new ConfigurationError(`the program ${resolve(file)} cannot be read (${code})`);
  }
  return hash.digest("hex");
}

/** The file that an import names; null if there is none, or if the file belongs to a package. */
function localFileOf(name: string, importer: string): string | null {
  try {
    const path = createRequire(importer).resolve(name.startsWith("file:") ? fileURLToPath(name) : name);
    const entersPackage = path.split(PACKAGES_FOLDER).length > importer.split(PACKAGES_FOLDER).length;
    return entersPackage || path.startsWith(OWN_PACKAGES + sep) ? null : path;
  } catch {
    // The text may be a comment, or an import of types that Node never loads.
    return null;
  }
}
