import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { extname } from "node:path";
import { inScope } from "../program/command-scope.ts";
import { CODE_CACHE } from "./code-cache.ts";

/** The value that the compiler throws for a syntax error. It is not an `Error`. */
interface CompilerError {
  readonly message: string;
  readonly startLine?: number;
}

/**
 * The JavaScript of a TypeScript file, with every line in its place. Throws a `SyntaxError` that names the
 * file and the line.
 */
export function readWithoutTypes(path: string): string {
  return withoutTypes(readFileSync(path, "utf8"), path);
}

/** As {@link readWithoutTypes}, for a text. */
export function withoutTypes(source: string, path: string): string {
  if (CODE_CACHE === undefined) return compile(source, path);
  const { version } = createRequire(import.meta.url)("@swc/wasm-typescript/package.json");
  return CODE_CACHE.get([version, extname(path), source].join(), () => compile(source, path));
}

function compile(source: string, path: string): string {
  // The compiler is large, and most threads never need it. After a start from program.cache, a command may be the first.
  const { transformSync }: typeof import("@swc/wasm-typescript") = inScope("replica", () =>
    createRequire(import.meta.url)("@swc/wasm-typescript"),
  );
  try {
    return transformSync(source, { mode: "strip-only", filename: path }).code;
  } catch (error) {
    if (error instanceof Error) throw error;
    const { message, startLine = 1 } = error as CompilerError;
    const refused = new SyntaxError(`${message} (${path}:${startLine})`);
    // The error is in the user's file, so our frames would mislead.
    refused.stack = String(refused);
    throw refused;
  }
}
