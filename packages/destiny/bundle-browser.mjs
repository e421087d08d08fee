// Makes dist/browser.js, the module `destiny/browser`: one file, from the same sources as the library for Node. What those get from
// Node comes from src/browser/replaced instead; esbuild refuses whatever else is Node's.
import { readFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const here = dirname(fileURLToPath(import.meta.url));
const packages = dirname(here);
const replaced = (name) => join(here, "src/browser/replaced", name);

const MODULES = new Map([
  ["client/src/links/link-pool.ts", replaced("no-link-pool.ts")],
  ["crypto/src/bls/open.ts", replaced("open-bls.ts")],
  ["crypto/src/hash/sha256.ts", replaced("sha256.ts")],
  ["crypto/src/signatures/prepared-keys.ts", replaced("no-prepared-keys.ts")],
  ["crypto/src/signatures/primitives.ts", replaced("primitives.ts")],
  ["crypto/src/threads/thread.ts", replaced("no-thread.ts")],
  ["system/src/time/running-time.ts", replaced("running-time.ts")],
]);

const replacements = {
  name: "replacements",
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const replacement = MODULES.get(relative(packages, path).replaceAll(sep, "/"));
      if (replacement === undefined) return undefined;
      return { contents: readFileSync(replacement, "utf8"), loader: "ts", resolveDir: dirname(replacement) };
    });
  },
};

await build({
  entryPoints: [join(here, "src/browser/index.ts")],
  outfile: join(here, "dist/browser.js"),
  bundle: true,
  minify: true,
  format: "esm",
  platform: "browser",
  target: "es2022",
  conditions: ["source"],
  alias: { "node:crypto": replaced("node.ts"), "node:os": replaced("node.ts") },
  inject: [replaced("globals.ts")],
  plugins: [replacements],
  logLevel: "warning",
  banner: {
    js: "/* destiny/browser. Apache License 2.0; contains @noble/curves, @noble/hashes, buffer (MIT). */",
  },
});
