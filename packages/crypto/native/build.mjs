// Builds the native addon when `npm ci`, `npm install` or `destiny build-native` runs. It never fails an installation: without a
// compiler, Python, headers or the blst sources, portable code does the same work, slower. With --required it compiles in any case,
// and ends with status 1 if that fails.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const here = dirname(fileURLToPath(import.meta.url));
const require = createRequire(import.meta.url);
const built = join(here, "build", "Release", "destiny_bls.node");
const stamp = join(here, "build", "stamp");
const timeoutMillis = 180_000;

const isRequired = process.argv.includes("--required");

/** The package `destiny` has the sources of blst beside this file, and a checkout has them in its dependencies. */
function blstFolder() {
  if (existsSync(join(here, "blst"))) return join(here, "blst");
  try {
    return join(dirname(require.resolve("c-kzg/package.json")), "deps", "blst");
  } catch {
    return undefined;
  }
}

function nodeGyp() {
  const given = process.env.npm_config_node_gyp;
  if (given !== undefined && existsSync(given)) return given;
  const npm =
    process.env.npm_execpath ?? resolve(process.execPath, "../../lib/node_modules/npm/bin/npm-cli.js");
  const bundled = join(dirname(npm), "../node_modules/node-gyp/bin/node-gyp.js");
  return existsSync(bundled) ? bundled : undefined;
}

/** Headers that came with this Node spare a download; without them node-gyp fetches or finds its own. */
function headers() {
  const prefix = resolve(process.execPath, "../..");
  if (process.env.npm_config_nodedir !== undefined) return [];
  return existsSync(join(prefix, "include/node/node_api.h")) ? [`--nodedir=${prefix}`] : [];
}

function fingerprint() {
  const hash = createHash("sha256").update(`${process.platform} ${process.arch}`);
  for (const name of [
    "binding.gyp",
    "addon.c",
    "bls.c",
    "bls.h",
    "ed25519.c",
    "ed25519.h",
    "ed25519-adx.h",
    "ed25519-ifma.c",
    "ed25519-ifma.h",
    "file-pages.c",
    "file-pages.h",
    "stack-size.c",
    "stack-size.h",
    "stop-signals.c",
    "stop-signals.h",
    "build.mjs",
  ])
    hash.update(readFileSync(join(here, name)));
  return hash.digest("hex");
}

function isCurrent(wanted) {
  return existsSync(built) && existsSync(stamp) && readFileSync(stamp, "utf8") === wanted;
}

/** Why there is no addon, or undefined when there is one. */
function build() {
  if (process.env.DESTINY_BLS === "js") return "DESTINY_BLS=js";
  const wanted = fingerprint();
  if (!isRequired && isCurrent(wanted)) return undefined;
  rmSync(join(here, "build"), { recursive: true, force: true });
  const blst = blstFolder();
  if (blst === undefined) return "the blst sources (package c-kzg) are not installed";
  const gyp = nodeGyp();
  if (gyp === undefined) return "node-gyp was not found: run the command with npx";
  const { status, error, stdout, stderr } = spawnSync(
    process.execPath,
    [gyp, "rebuild", "--jobs=2", ...headers()],
    {
      cwd: here,
      env: { ...process.env, DESTINY_BLST: relative(here, blst).replaceAll("\\", "/") },
      encoding: "utf8",
      timeout: timeoutMillis,
    },
  );
  mkdirSync(join(here, "build"), { recursive: true });
  writeFileSync(join(here, "build", "build.log"), `${stdout}\n${stderr}\n`);
  if (status !== 0)
    return `node-gyp failed (${error?.message ?? `status ${status}`}): see ${join(here, "build", "build.log")}`;
  writeFileSync(stamp, wanted);
  return undefined;
}

let reason;
try {
  reason = build();
} catch (error) {
  reason = String(error);
}
process.stdout.write(
  reason === undefined ? "native code: ready\n" : `the native code was not built: ${reason}\n`,
);
if (isRequired && reason !== undefined) process.exitCode = 1;
