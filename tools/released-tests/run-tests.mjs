// Runs test files in a copy of the checkout, with the settings that the releases gave Vitest.
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { ALIASES } from "./listed-imports.mjs";

const FROM_SOURCES = { conditions: ["source"] };

function configurationOf(files) {
  const isUnit = (file) => file.startsWith("packages/");
  const unit = {
    name: "unit",
    include: files.filter(isUnit),
    isolate: false,
    testTimeout: 60_000,
    experimental: { viteModuleRunner: false, nodeLoader: false },
    setupFiles: ["tools/typescript-sources.mjs"],
  };
  const processes = { name: "processes", include: files.filter((file) => !isUnit(file)) };
  const test = {
    pool: "forks",
    cache: false,
    maxWorkers: 1,
    testTimeout: 120_000,
    hookTimeout: 120_000,
    globalSetup: "tools/temporary-folder.mjs",
    expect: { poll: { timeout: 30_000 } },
    projects: [
      { extends: true, resolve: FROM_SOURCES, ssr: { resolve: FROM_SOURCES }, test: unit },
      { extends: true, resolve: { alias: ALIASES }, test: processes },
    ],
  };
  return `export default { test: { ...${JSON.stringify(test)}, server: { deps: { external: [/\\/dist\\//] } } } };`;
}

/**
 * Returns `{ file, test, status, error }` for each test. A file that fails as a whole has an outcome whose `test` is
 * "(file)".
 */
export function runTests(folder, files) {
  writeFileSync(join(folder, "vitest.config.mjs"), configurationOf(files));
  // If Vitest crashes, the outcomes of an earlier run in this folder must not count.
  rmSync(join(folder, "outcomes.json"), { force: true });
  const reporters = ["released-tests", "all-tests"].map((tool) => `--reporter=./tools/${tool}/reporter.mjs`);
  spawnSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run", ...reporters], {
    cwd: folder,
    stdio: ["ignore", "inherit", "inherit"],
  });
  const outcomes = JSON.parse(readFileSync(join(folder, "outcomes.json"), "utf8"));
  return outcomes.map((each) => ({ ...each, file: relative(folder, each.file) }));
}
