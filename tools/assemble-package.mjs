// Makes lib/, the code of the package `destiny` that npm packs: the built workspaces side by side. npm runs this as "prepare"
// for `npm pack`, `npm publish` and installations from git, and also after `npm ci` in a checkout, where nothing is packed.
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, posix, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { placeOf, SHIPPED } from "./shipped-packages.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
/** `destiny create` names another folder for the code, and takes the checkout as it is built. */
const [givenFolder] = process.argv.slice(2);
const lib = givenFolder ?? join(root, "lib");
const importedPackage = /(["'])@destiny\/([a-z]+)\/([^"']+)\1/g;
/** The part of an import's path that leads from lab/ to packages/, or back. */
const otherTree = /\.\.\/(?:packages|lab)\/(?=[a-z]+\/dist\/)/g;

function run(program, ...args) {
  const { npm_package_resolved: _, npm_config_json: __, ...env } = process.env;
  // What a program prints would end up in the output of `npm pack`.
  execFileSync(program, args, { cwd: root, env, stdio: ["ignore", 2, 2] });
}

function compile() {
  if (!existsSync(join(root, "node_modules/typescript-native"))) {
    process.stderr.write("destiny: installing what builds the package (npm ci)\n");
    run("npm", "ci", "--include=dev", "--no-audit", "--no-fund");
  }
  run("npm", "run", "--silent", "build");
}

/** Writes a notice to the terminal. `npx` hides other output, and an interrupted build breaks its cache. */
function announceBuild() {
  try {
    writeFileSync("/dev/tty", "destiny: building first, which takes about a minute. Do not interrupt it.\n");
  } catch {
    // Without a terminal, nobody waits for an answer.
  }
}

/** Declarations import other workspaces by name, which only a checkout knows: here they lie side by side. */
function withRelativeImports(text, folder) {
  return text.replaceAll(otherTree, "").replaceAll(importedPackage, (_, quote, name, path) => {
    const target = relative(folder, join(lib, name, "dist", `${path}.js`)).replaceAll(sep, posix.sep);
    return `${quote}${target.startsWith(".") ? target : `./${target}`}${quote}`;
  });
}

/** Built for this checkout alone: source maps, and what the compiler remembers. */
const leftOut = /\.map$|\.tsbuildinfo$/;

/** tsc does not remove the declarations of a source that was deleted. */
const isStale = (path) =>
  path.endsWith(".d.ts") && !existsSync(path.replace(/(.*)dist(.+)\.d\.ts$/, "$1src$2.ts"));

function addBuilt(name) {
  const from = join(root, placeOf(name), "dist");
  for (const entry of readdirSync(from, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || leftOut.test(entry.name)) continue;
    const source = join(entry.parentPath, entry.name);
    if (isStale(source)) continue;
    const target = join(lib, name, "dist", relative(from, source));
    mkdirSync(dirname(target), { recursive: true });
    if (!/\.(js|d\.ts)$/.test(entry.name)) {
      cpSync(source, target);
      continue;
    }
    const text = readFileSync(source, "utf8").replace(/\n\/\/# sourceMappingURL=.*\s*$/, "\n");
    writeFileSync(target, withRelativeImports(text, dirname(target)));
  }
}

/** The manifest gives a workspace its version. Version files import the workspace `destiny` through its exports. */
function addManifest(name) {
  const given = JSON.parse(readFileSync(join(root, placeOf(name), "package.json"), "utf8"));
  // The package has no sources, so the condition that leads to them is left out.
  const built = Object.entries(given.exports).map(([path, { source: _, ...targets }]) => [path, targets]);
  const exports = name === "destiny" ? Object.fromEntries(built) : {};
  const manifest = {
    name: given.name,
    version: given.version,
    license: given.license,
    type: "module",
    exports,
  };
  writeFileSync(join(lib, name, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);
}

function addFiles(name) {
  for (const path of ["bin", "data", "template", "native/build/Release/destiny_bls.node"]) {
    const source = join(root, placeOf(name), path);
    if (existsSync(source)) cpSync(source, join(lib, name, path), { recursive: true });
  }
}

/** What `destiny build-native` compiles on a platform for which the package has no native code. */
function addNativeSources() {
  const from = join(root, "packages/crypto/native");
  const to = join(lib, "crypto/native");
  for (const name of readdirSync(from)) if (name !== "build") cpSync(join(from, name), join(to, name));
  const blst = join(root, "node_modules/c-kzg/deps/blst");
  if (!existsSync(blst)) return;
  const headers = ["bindings/blst.h", "bindings/blst_aux.h"];
  for (const path of ["LICENSE", "src", ...headers, "build/assembly.S", "build/elf", "build/mach-o"])
    cpSync(join(blst, path), join(to, "blst", path), { recursive: true });
}

/**
 * With `ignore-scripts` npm does not run this program, and would pack a package without code. To make npm fail instead, `files` names
 * the folder tools/run-npm-pack-with--ignore-scripts=false, whose `.npmignore` is a link to the file that is written here. While
 * that file is absent, npm stops with an error that shows the folder's name. "postpack" removes lib/, so old code is never packed.
 */
function allowPacking() {
  writeFileSync(join(lib, ".npmignore"), "");
}

/** `npx destiny` in the top folder of a checkout also runs "prepare", and needs nothing if the checkout is built. */
const runsBuiltCheckout =
  process.env.npm_command === "exec" && existsSync(join(root, "packages/cli/dist/main.js"));

if (givenFolder !== undefined || (process.env.npm_package_resolved !== undefined && !runsBuiltCheckout)) {
  if (givenFolder === undefined && process.env.npm_command === "exec") announceBuild();
  if (givenFolder === undefined) compile();
  rmSync(lib, { recursive: true, force: true });
  for (const name of SHIPPED) {
    addBuilt(name);
    addManifest(name);
    addFiles(name);
  }
  addNativeSources();
  allowPacking();
}
