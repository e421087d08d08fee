// Lets Node run the sources: node --import ./tools/typescript-sources.mjs FILE.ts
// Blanks take the place of the types, so positions stay the same. Unlike Node itself, this caches the results under the
// hash of the source, applies planted bugs, and leads imports of built entries to their sources, so that each module
// has one instance.
import { createHash, randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire, registerHooks } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { patchedSource } from "./typescript-patches.mjs";

const require = createRequire(import.meta.url);
const { version } = require("@swc/wasm-typescript/package.json");
const folder = fileURLToPath(new URL(`../node_modules/.cache/destiny-sources-${version}`, import.meta.url));

const PACKAGES = new URL("../packages/", import.meta.url).href;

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

function resolve(specifier, context, next) {
  const found = next(specifier, context);
  if (!found.url.startsWith(PACKAGES)) return found;
  const url = PACKAGES + found.url.slice(PACKAGES.length).replace(/^(\w+)\/dist\/(.+)\.js$/, "$1/src/$2.ts");
  return url !== found.url && existsSync(new URL(url)) ? { url } : found;
}

function load(url, context, next) {
  if (!url.startsWith("file:") || !new URL(url).pathname.endsWith(".ts")) return next(url, context);
  const path = fileURLToPath(url);
  return { format: "module", source: withoutTypes(path, patchedSource(path)), shortCircuit: true };
}

registerHooks({ resolve, load });
