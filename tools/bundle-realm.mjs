// Writes the script that runs inside a service's realm (docs/design.md#the-realm). The script takes the modules that
// shared-modules.ts lists from the process, and has its own copies of all others.
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "rolldown";
import { timeZoneTable } from "./time-zone-table.mjs";

const pathOf = (path) => fileURLToPath(new URL(`../packages/runtime/${path}`, import.meta.url));
const LIST = pathOf("src/realm/shared-modules.ts");

/** Writes the script of the realm's inside. */
export async function bundleRealm() {
  const shared = new Set();
  const sharing = {
    name: "shared-modules",
    async buildStart() {
      for (const [, name] of readFileSync(LIST, "utf8").matchAll(/ from "(.+)"/g))
        shared.add((await this.resolve(name, LIST)).id);
    },
    async resolveId(name, importer) {
      return shared.has((await this.resolve(name, importer))?.id) ? { id: "shared", external: true } : null;
    },
  };
  await build({
    input: pathOf("src/realm/inside/main.ts"),
    platform: "node",
    resolve: { conditionNames: ["import"] },
    plugins: [sharing],
    transform: { target: "node26" },
    checks: { pluginTimings: false },
    output: { file: pathOf("dist/realm/inside.cjs"), format: "cjs", comments: { jsdoc: false } },
  });
}

/** Writes the script of url-library.ts. It contains the library's dependencies, so that no installation can change them. */
export async function bundleUrlLibrary(licences) {
  await build({
    input: pathOf("url-library.mjs"),
    checks: { pluginTimings: false },
    output: {
      file: pathOf("dist/realm/url-library.cjs"),
      format: "iife",
      name: "library",
      minify: true,
      postBanner: licences,
    },
  });
}

/** The library would find a zone's offsets by samples of `Intl`, which miss short periods and depend on the clock. */
const exactOffsets = {
  name: "exact-offsets",
  transform: {
    filter: { code: "class IntlTimeZone" },
    handler: (code) => code.replace("this.oe = ", "this.oe = format.offsets ?? "),
  },
};

/** Writes the files of temporal-library.ts and time-zones.ts. Their libraries are built in, as that for URLs is. */
export async function bundleTemporal(licences) {
  const { output } = await build({
    input: pathOf("temporal-library.mjs"),
    plugins: [exactOffsets],
    checks: { pluginTimings: false },
    write: false,
    output: { format: "iife", name: "library", minify: true, postBanner: licences },
  });
  writeFileSync(pathOf("dist/realm/temporal-library.js.gz"), gzipSync(output[0].code));
  writeFileSync(pathOf("dist/realm/time-zones.json.gz"), gzipSync(timeZoneTable()));
}
