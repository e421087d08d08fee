import { createHash } from "node:crypto";
import { readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";

const RELATIVE_IMPORT = /\b(?:from|import|require)\s*\(?\s*["'](\.{1,2}\/[^"'\n]+)["']/g;

/** A protocol's file, followed by the files that it imports by relative paths, directly or not. */
export function sourceFilesOf(file: string): readonly string[] {
  const files = new Set([realpathSync(file)]);
  for (const each of files) {
    for (const [, path = ""] of readFileSync(each, "utf8").matchAll(RELATIVE_IMPORT)) {
      const imported = resolve(dirname(each), path);
      if (isFile(imported)) files.add(realpathSync(imported));
    }
  }
  return [...files];
}

/**
 * SHA-256 over the texts of files, in hexadecimal. The files' paths, a byte order mark and the kind of line
 * ends do not affect the digest.
 */
export function digestOfFiles(files: readonly string[]): string {
  const texts = files.map((file) =>
    readFileSync(file, "utf8")
      .replace(/^\uFEFF/, "")
      .replaceAll("\r\n", "\n"),
  );
  return createHash("sha256").update(JSON.stringify(texts)).digest("hex");
}

/** Whether the path leads to a file, and not to a folder or to nothing. */
export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
