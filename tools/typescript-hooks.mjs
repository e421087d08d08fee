// Removes the types from TypeScript as it is loaded, for tests and tools that run the sources without a build. Blanks take the place
// of the types, so positions stay the same and no source map is needed. Results are cached under the hash of the source.
import { createHash, randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { patchedSource } from "./typescript-patches.mjs";

const require = createRequire(import.meta.url);
const { version } = require("@swc/wasm-typescript/package.json");
const folder = fileURLToPath(new URL(`../node_modules/.cache/destiny-sources-${version}`, import.meta.url));

function withoutTypes(path, source) {
  const cached = join(folder, createHash("sha256").update(source).digest("hex"));
  try {
    return readFileSync(cached, "utf8");
  } catch (error) {
    if (error.code !== "ENOENT") throw error;
  }
  const code = strip(path, source);
  mkdirSync(folder, { recursive: true });
  const draft = `${cached}-${randomBytes(6).toString("hex")}`;
  writeFileSync(draft, code);
  renameSync(draft, cached); // Another process may write the same file at the same time.
  return code;
}

function strip(path, source) {
  try {
    return require("@swc/wasm-typescript").transformSync(source, { mode: "strip-only", filename: path }).code;
  } catch (cause) {
    // The library throws plain objects.
    throw new SyntaxError(`${path}:${cause.startLine}: ${cause.message}`, { cause });
  }
}

/** Node calls it for every module. @public */
export function load(url, context, next) {
  if (!url.startsWith("file:") || !new URL(url).pathname.endsWith(".ts")) return next(url, context);
  const path = fileURLToPath(url);
  return { format: "module", source: withoutTypes(path, patchedSource(path)), shortCircuit: true };
}
