import { defineConfig } from "vitest/config";
import { SIMULATION_OPTIONS } from "./tests/support/runner/simulation-options.ts";

/** Files named `*.soak.test.ts`, and single tests with the tag `soak`, run only with a seed of the soak. */
const IS_SOAK = "DESTINY_TEST_SEED" in process.env;
const IGNORED = ["**/node_modules/**", "**/dist/**", ...(IS_SOAK ? [] : ["**/*.soak.test.ts"])];
/** Unit tests that `npm test` leaves out. */
const COSTLY = ["{packages,lab}/*/src/**/*.{slow,soak}.test.ts"];

/** Only a hang reaches this limit, also on a slow and busy machine. */
const HANG_MS = 1_200_000;

const OF_UNITS = {
  // Vitest leaves one processor free, which is half of a small machine.
  maxWorkers: "100%",
  // Node loads the modules itself. Vite would transform them on every run. `vi.mock` needs Vite and is not available.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: [...SIMULATION_OPTIONS],
  setupFiles: ["tools/typescript-sources.mjs", "tests/support/runner/unit-worker.ts"],
  sequence: { setupFiles: "list" as const },
};

/** Tests of real processes run from the sources too, and start the built programs. */
const OF_CLUSTERS = {
  // A cluster often waits for one process or a timer, and the other files use that time.
  maxWorkers: 3,
  maxConcurrency: 2,
  server: { deps: { external: [/\/dist\//, /\/(packages|lab)\/[a-z]+\/src\//] } },
  setupFiles: [
    "tools/typescript-sources.mjs",
    "tests/support/runner/cluster-worker.ts",
    "tests/support/runner/port-range.ts",
  ],
  // They begin when the unit tests, which keep all processors busy, have ended.
  sequence: { groupOrder: 1, setupFiles: "list" as const },
};

export default defineConfig({
  test: {
    exclude: IGNORED,
    tags: [{ name: "soak", skip: !IS_SOAK }],
    globalSetup: "tools/temporary-folder.mjs",
    // Processes, not threads: native addons live in both, but only a process can die of one alone.
    pool: "forks",
    // Loading the modules anew for every file takes longer than most tests.
    isolate: false,
    testTimeout: HANG_MS,
    hookTimeout: HANG_MS,
    teardownTimeout: 30_000,
    // The default of one second is too short for a disk or a process on a busy machine.
    expect: { poll: { timeout: 60_000 } },
    projects: [
      {
        extends: true,
        test: { name: "quick", include: ["{packages,lab}/*/src/**/*.test.ts"], exclude: COSTLY, ...OF_UNITS },
      },
      { extends: true, test: { name: "slow", include: COSTLY, ...OF_UNITS } },
      {
        extends: true,
        test: { name: "clusters", include: ["{tests,examples}/**/*.test.ts"], ...OF_CLUSTERS },
      },
    ],
  },
});
