// Writes the JavaScript of all packages into their dist folders; tsc only checks the types and writes the declarations.
//
// Node takes about a millisecond to load a module, and a replica has 450. So the modules that a program needs are merged into a
// few files, `dist/merged-*.js`. Every source file still has a file of its own name in dist, which re-exports from the merged file,
// so there is one instance of each module however it is imported.
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { isAbsolute, join, posix, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "rolldown";
import { bundleRealm, bundleTemporal, bundleUrlLibrary } from "./bundle-realm.mjs";
import { placeOf, SHIPPED } from "./shipped-packages.mjs";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

const commands = (...names) => names.map((name) => `cli/src/commands/${name}.ts`);

/** A module is merged with the modules of its package for the first of these programs that imports it. */
const PROGRAMS = {
  launcher: ["cli/src/program.ts", ...commands("run/start")],
  thread: ["node/src/process/job-thread.ts"],
  signer: ["crypto/src/trusted/external-main.ts"],
  loader: ["destiny/src/typescript.ts"],
  child: ["runtime/src/loading/trace-main.ts", "cli/src/wan/relay-main.ts"],
  client: ["destiny/src/index.ts"],
  command: commands("store/get"),
  replica: ["node/src/process/main.ts"],
  checker: ["check/src/campaign/worker-main.ts"],
  operator: commands(
    "inspect/status",
    "change/clients",
    "change/quota",
    "change/members",
    "change/approve",
    "change/change",
  ),
};

/**
 * These programs need few of the replica's modules. Those are merged apart, in these groups, so that the programs
 * start without the rest of the replica and without its libraries.
 */
const WITHOUT_REPLICA = {
  common: [
    ...PROGRAMS.operator,
    ...commands("service/call", "inspect/data"),
    "operator/src/local/local-cluster.ts",
  ],
  service: [
    ...commands(
      "change/upgrade",
      "inspect/verify",
      "inspect/follow",
      "run/keys",
      "run/init",
      "found/assemble",
      "found/accept",
    ),
    "destiny/src/testing.ts",
  ],
  gateway: commands("gateway/gateway", "run/up"),
};

/** Dependencies with many modules are merged too, with all that they import. A file begins with their licences. */
const LIBRARIES = {
  "gateway/dist/merged-zod": ["zod"],
  "crypto/dist/merged-noble": ["@noble/curves"],
  "gateway/dist/merged-prometheus": ["@prometheus-io/client"],
  "node/dist/merged-pino": ["pino"],
  "gateway/dist/merged-x509": ["reflect-metadata", "@peculiar/x509"],
};

const isMergedName = (id) =>
  Object.values(LIBRARIES).some((names) => names.some((name) => `${id}/`.startsWith(`${name}/`)));
/** The folder of the dependency that has this module; undefined for a module of ours. */
const dependencyOf = (id) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(pathOf(id))?.[0];

/** The file for a dependency's module: that of the nearest listed library among its importers. */
function libraryFileOf(id, graph) {
  const ids = new Set([id]);
  for (const each of ids) {
    const name = dependencyOf(each)?.split("node_modules/").at(-1);
    const file = Object.keys(LIBRARIES).find((file) => LIBRARIES[file].includes(name));
    if (file !== undefined) return placeOf(file);
    for (const importer of graph.getModuleInfo(each).importers) ids.add(importer);
  }
  throw new Error(`no library of LIBRARIES imports ${id}`);
}

function licencesOf({ moduleIds }) {
  const texts = [...new Set(moduleIds.flatMap((id) => dependencyOf(id) ?? []))].map((folder) => {
    const file = readdirSync(join(ROOT, folder)).find((name) => /^licen[cs]e/i.test(name));
    if (file === undefined) throw new Error(`${folder} has no file with its licence`);
    const text = readFileSync(join(ROOT, folder, file), "utf8");
    return `/*! ${folder.split("node_modules/").at(-1)}\n${text.replaceAll("*/", "* /")}*/`;
  });
  return texts.join("\n");
}

const pathOf = (id) => relative(ROOT, id).replaceAll(sep, posix.sep);
const outputOf = (path) => path.replace("/src/", "/dist/").replace(/\.ts$/, "");

/** The files that packages/destiny/bundle-browser.mjs and bundle-realm.mjs compile. */
const BUNDLED = /^packages\/(destiny\/src\/browser|runtime\/src\/realm\/inside)\//;

/** The source files of a package. */
function sourcesOf(name) {
  return readdirSync(join(ROOT, placeOf(name), "src"), { recursive: true })
    .map((file) => `${placeOf(name)}/src/${file.replaceAll(sep, posix.sep)}`)
    .filter((path) => /(?<!\.test|\.d)\.ts$/.test(path) && !BUNDLED.test(path));
}

/** The ids of the modules that these files import, directly or indirectly. */
function importsOf(paths, graph) {
  const importedBy = (id) => graph.getModuleInfo(id)?.importedIds ?? [];
  const ids = new Set(paths.flatMap((path) => importedBy(join(ROOT, placeOf(path)))));
  for (const id of ids) for (const imported of importedBy(id)) ids.add(imported);
  return ids;
}

function importsWithoutStore(paths, graph) {
  const wrong = paths.find((path) => importsOf([path], graph).has("lmdb"));
  if (wrong)
    throw new Error(`${wrong} imports the store, so the other programs of WITHOUT_REPLICA would load it`);
  return importsOf(paths, graph);
}

/** The first program that imports each module, by the module's id. */
function programsOfModules(graph) {
  const programs = new Map();
  for (const [program, paths] of Object.entries(PROGRAMS))
    for (const id of importsOf(paths, graph)) if (!programs.has(id)) programs.set(id, program);
  for (const [group, paths] of Object.entries(WITHOUT_REPLICA))
    for (const id of importsWithoutStore(paths, graph))
      if (programs.get(id) === "replica") programs.set(id, group);
  return programs;
}

let programs;
function mergedFileOf(id, graph) {
  if (dependencyOf(id) !== undefined) return libraryFileOf(id, graph);
  programs ??= programsOfModules(graph);
  return programs.has(id) ? `${pathOf(id).split("/src/")[0]}/dist/merged-${programs.get(id)}` : null;
}

/** Keeps `import.meta.url` the URL of the module's own file in dist, from which the module finds other files. */
const ownUrl = {
  name: "own-url",
  transform: {
    filter: { code: "import.meta.url" },
    handler: (code, id) => ({
      code: code.replaceAll(
        "import.meta.url",
        `new URL("<own ${outputOf(pathOf(id))}.js>", import.meta.url).href`,
      ),
      map: null,
    }),
  },
  renderChunk: (code, { fileName }) => ({
    code: code.replaceAll(/<own (\S+?)>/g, (_, path) => `./${posix.relative(posix.dirname(fileName), path)}`),
    map: null,
  }),
};

/** The bundler would run this CommonJS module after the ES modules that need it, so it is made an ES module. */
const earlyPolyfill = {
  name: "early-polyfill",
  transform: {
    filter: { id: /reflect-metadata/ },
    handler: (code) => ({ code: `${code}\nexport {};`, map: null }),
  },
};

function chunkFileOf({ name, moduleIds }) {
  if (name.includes("/")) return `${name}.js`;
  // The bundler asks for a name for the chunk of its own helpers, also when that chunk is empty.
  if (moduleIds.every((id) => !isAbsolute(id))) return `packages/core/dist/${name}.js`;
  return `${outputOf(pathOf(moduleIds.at(-1)))}-shared.js`;
}

const sources = SHIPPED.flatMap(sourcesOf);
const { output } = await build({
  input: Object.fromEntries(sources.map((path) => [outputOf(path), join(ROOT, path)])),
  platform: "node",
  resolve: { conditionNames: ["source", "node", "import"], mainFields: ["module", "main"] },
  external: (id, importer = "") =>
    !(/^(\.|@destiny\/|destiny$)/.test(id) || isAbsolute(id) || isMergedName(id) || dependencyOf(importer)),
  plugins: [ownUrl, earlyPolyfill],
  transform: { target: "node26" },
  preserveEntrySignatures: "allow-extension",
  checks: { ineffectiveDynamicImport: false, pluginTimings: false },
  output: {
    dir: ROOT,
    banner: licencesOf,
    // Node reads a file faster if it is short and all ASCII. The declarations keep the documentation.
    comments: { jsdoc: false },
    charset: "ascii",
    sourcemap: true,
    sourcemapExcludeSources: true,
    minifyInternalExports: false,
    chunkFileNames: chunkFileOf,
    codeSplitting: { groups: [{ name: mergedFileOf }], includeDependenciesRecursively: false },
  },
});

await bundleRealm();
await bundleUrlLibrary(licencesOf);
await bundleTemporal(licencesOf);

// Files of sources that were deleted or renamed would otherwise be packed.
const written = new Set(output.map(({ fileName }) => fileName));
for (const name of SHIPPED) {
  for (const file of readdirSync(join(ROOT, placeOf(name), "dist"), { recursive: true })) {
    const path = `${placeOf(name)}/dist/${file.replaceAll(sep, posix.sep)}`;
    const isForBrowsers =
      /\/(gateway\/dist\/page\/|commands\/dist\/viewer\/|destiny\/dist\/browser(-age)?\.js)/.test(path);
    const declared = /^(.*)\.d\.ts(\.map)?$/.exec(file)?.[1];
    // Without its record of the last build, tsc writes the declarations again if their source comes back.
    if (declared !== undefined && !existsSync(join(ROOT, placeOf(name), "src", `${declared}.ts`)))
      for (const stale of [file, ".tsbuildinfo"])
        rmSync(join(ROOT, placeOf(name), "dist", stale), { force: true });
    if (/\.js(\.map)?$/.test(path) && !written.has(path) && !isForBrowsers) rmSync(join(ROOT, path));
  }
}

// The test kit is not shipped, so it is compiled file by file, and has no effect on what is merged.
await build({
  input: Object.fromEntries(sourcesOf("testkit").map((path) => [outputOf(path), join(ROOT, path)])),
  platform: "node",
  external: (id) => !(id.startsWith(".") || isAbsolute(id)),
  transform: { target: "node26" },
  output: { dir: ROOT, preserveModules: true, sourcemap: true },
});
