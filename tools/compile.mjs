// Writes the JavaScript of the public entries and of the programs that Destiny starts; tsc only checks the types and writes the
// declarations. Each entry lies in its package's dist folder, and the code that entries share lies in CHUNKS.
import { globSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { isAbsolute, join, posix, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "rolldown";
import { bundleRealm, bundleTemporal, bundleUrlLibrary } from "./bundle-realm.mjs";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const CHUNKS = "packages/core/dist/chunks";

const ENTRIES = [
  "packages/destiny/src/{index,lab,testing,typescript}.ts",
  "packages/{cli/src,node/src/process}/main.ts",
  "{packages/*,lab/{check,commands,experiments}}/src/**/*-main.ts",
  // Threads, and modules that Node loads before a program.
  "packages/crypto/src/bls/javascript-worker.ts",
  "packages/node/src/process/{job-thread,watchdog,disk-watchdog}.ts",
  "packages/node/src/protocols/{loop-watchdog,load-for-simulation}.ts",
  "packages/operator/src/bridge/preload.ts",
];

/** Libraries with many modules load faster from a chunk. Those that draw the laboratory's figures are not installed. */
const BUNDLED_LIBRARIES = [
  "@noble/curves",
  "@observablehq/plot",
  "@peculiar/x509",
  "@prometheus-io/client",
  "linkedom",
  "pino",
  "reflect-metadata",
  "zod",
];

/** What other steps of the build write. */
const OTHER_OUTPUTS = ["**/dist/{page,viewer}/**", "packages/destiny/dist/browser*"];

const pathOf = (id) => relative(ROOT, id).replaceAll(sep, posix.sep);
const outputOf = (id) => pathOf(id).replace("/src/", "/dist/").replace(/\.ts$/, "");
/** The folder of the dependency that has this module; undefined for a module of ours. */
const dependencyOf = (id) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(pathOf(id))?.[0];

function isBundled(id, importer = "") {
  if (/^(\.|@destiny\/|destiny$)/.test(id) || isAbsolute(id) || dependencyOf(importer)) return true;
  return BUNDLED_LIBRARIES.some((name) => `${id}/`.startsWith(`${name}/`));
}

function licencesOf({ moduleIds }) {
  const texts = [...new Set(moduleIds.flatMap((id) => dependencyOf(id) ?? []))].map((folder) => {
    const file = readdirSync(join(ROOT, folder)).find((name) => /licen[cs]e/i.test(name));
    if (file === undefined) throw new Error(`${folder} has no file with its licence`);
    const text = readFileSync(join(ROOT, folder, file), "utf8");
    return `/*! ${folder.split("node_modules/").at(-1)}\n${text.replaceAll("*/", "* /")}*/`;
  });
  return texts.join("\n");
}

/** Keeps `import.meta.url` the module's own place in dist, from which the module finds other files. */
const ownUrl = {
  name: "own-url",
  transform: {
    filter: { code: "import.meta.url" },
    handler: (code, id) => ({
      code: code.replaceAll("import.meta.url", `new URL("<own ${outputOf(id)}.js>", import.meta.url).href`),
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

const entries = globSync(ENTRIES, { cwd: ROOT }).map((path) => join(ROOT, path));
const { output } = await build({
  input: Object.fromEntries(entries.sort().map((id) => [outputOf(id), id])),
  platform: "node",
  resolve: { conditionNames: ["source", "node", "import"], mainFields: ["module", "main"] },
  external: (id, importer) => !isBundled(id, importer),
  plugins: [ownUrl, earlyPolyfill],
  transform: { target: "node26" },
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
    chunkFileNames: `${CHUNKS}/[name]-[hash].js`,
  },
});

await bundleRealm();
await bundleUrlLibrary(licencesOf);
await bundleTemporal(licencesOf);

// The files of an earlier build would otherwise be packed.
const written = new Set(output.map(({ fileName }) => join(ROOT, fileName)));
for (const path of globSync("{packages,lab}/*/dist/**/*.{js,js.map}", { cwd: ROOT, exclude: OTHER_OUTPUTS }))
  if (!written.has(join(ROOT, path))) rmSync(join(ROOT, path));
