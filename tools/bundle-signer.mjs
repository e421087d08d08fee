// Builds packages/signer/dist/destiny-signer.mjs, the external signer as one readable file. The file depends on the sources and on the
// version of rolldown alone, so everybody can build it and compare its digest. `--print` prints the digest and the number of lines.
import { hash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, posix, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "rolldown";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const ENTRY = "packages/signer/src/main.ts";
const OUTPUT = "packages/signer/dist/destiny-signer.mjs";

/** All that the signer may import besides its own sources. Whatever is added here must be trusted by everybody who runs a signer. */
const ALLOWED = new Set([
  ...["configuration-error", "ids", "invariant", "json-shape", "thrown"].map(
    (name) => `@destiny/core/kernel/${name}`,
  ),
  ...["frame-parser", "hex", "pooled-bytes", "reader", "statement", "writer"].map(
    (name) => `@destiny/core/wire/${name}`,
  ),
  ...["read-text", "replace-file", "writing"].map((name) => `@destiny/system/files/${name}`),
  "@destiny/system/network/source",
  "@destiny/system/process/hangup",
  "@destiny/system/threads/start-thread",
  ...[
    "buffer",
    "child_process",
    "crypto",
    "events",
    "fs",
    "net",
    "path",
    "timers/promises",
    "tls",
    "tty",
    "util",
    "worker_threads",
    "zlib",
  ].map((name) => `node:${name}`),
]);

const pathOf = (id) => relative(ROOT, id).replaceAll(sep, posix.sep);

/** The name by which another package imports a module. */
function nameOf(specifier, importer) {
  if (!specifier.startsWith(".")) return specifier;
  const path = pathOf(join(dirname(importer), specifier));
  return path.replace(/^packages\/(\w+)\/src\/(.+)\.ts$/, "@destiny/$1/$2");
}

/** Resolves every import itself, so that nothing comes from node_modules. */
const allowList = {
  name: "allow-list",
  resolveId(specifier, importer) {
    if (importer === undefined) return null;
    const name = nameOf(specifier, importer);
    const isOwn = specifier.startsWith(".") && name.startsWith("@destiny/signer/");
    if (!isOwn && !ALLOWED.has(name))
      this.error(`${pathOf(importer)} imports ${name}, which tools/bundle-signer.mjs does not allow`);
    if (name.startsWith("node:")) return { id: name, external: true };
    return join(ROOT, name.replace(/^@destiny\/(\w+)\/(.+)$/, "packages/$1/src/$2.ts"));
  },
  renderChunk(code) {
    const loader = /\b(import|require|createRequire|getBuiltinModule|dlopen)\(/.exec(code);
    if (loader !== null) this.error(`the signer calls ${loader[1]}(), and must not load code while it runs`);
  },
};

async function bundle() {
  const { output } = await build({
    cwd: ROOT,
    input: join(ROOT, ENTRY),
    platform: "neutral",
    tsconfig: false,
    plugins: [allowList],
    transform: { target: "node26" },
    checks: { pluginTimings: false },
    write: false,
    output: {
      codeSplitting: false,
      banner: "// The external signer of Destiny. Apache License 2.0. Usage: node destiny-signer.mjs --help",
    },
  });
  return output[0].code;
}

try {
  const code = await bundle();
  mkdirSync(dirname(join(ROOT, OUTPUT)), { recursive: true });
  writeFileSync(join(ROOT, OUTPUT), code);
  if (process.argv.includes("--print"))
    process.stdout.write(`${hash("sha256", code)}  ${OUTPUT}\n${code.split("\n").length - 1} lines\n`);
} catch (error) {
  process.stderr.write(`${error.message.replaceAll(/\n\s+at .*/g, "")}\n`);
  process.exitCode = 1;
}
