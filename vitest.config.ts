import { defineConfig } from "vitest/config";
import { chooseSample } from "./tests/support/runner/sample.ts";
import { SIMULATION_OPTIONS } from "./tests/support/runner/simulation-options.ts";
import { HEAVY, SHARING, SHORT_PROCESSES, SIMULATED } from "./tests/support/runner/tiers.ts";

chooseSample();

/** Unit tests run from the sources: the "source" condition of every package's exports leads there. */
const FROM_SOURCES = { resolve: { conditions: ["source"] }, ssr: { resolve: { conditions: ["source"] } } };

const IGNORED = ["**/node_modules/**", "**/dist/**"];
/** Long tests that only compute, so that a busy machine cannot change their outcome: random simulations and damaged stores. */
const CAMPAIGNS = ["tests/long/campaigns.test.ts", "packages/node/src/store/store-sweep.test.ts"];
/** Long tests with deadlines of a few seconds on the real clock. No other file runs beside them. */
const DEADLINES = ["tests/long/auction.test.ts"];
/** Tests that CI does not run: slow loads, the installed package, and raises of old clusters. */
const FULL = ["tests/full/**/*.test.ts"];
/** Tests with other projects' programs that use etcd. */
const PROGRAMS = ["tests/programs/*.test.ts"];

/** Only a hang reaches these limits. A test with processes may take 80 s, and three times as long on a busy machine. */
const HANG_OF_PROCESSES = { testTimeout: 600_000, hookTimeout: 600_000 };
const HANG_OF_UNITS = { testTimeout: 180_000, hookTimeout: 180_000 };

/** For files that keep a small machine busy by themselves. */
const ONE_FILE_AT_A_TIME = { fileParallelism: false, ...HANG_OF_PROCESSES };

/** Node loads the modules itself. Vite would transform them on every run. `vi.mock` needs Vite and is not available. */
const NATIVE_MODULES = {
  experimental: { viteModuleRunner: false, nodeLoader: false },
  execArgv: [...SIMULATION_OPTIONS],
  setupFiles: ["tools/typescript-sources.mjs"],
};

const OF_UNITS = {
  // Loading the modules anew for every file takes longer than all the tests.
  isolate: false,
  // Vitest leaves one processor free, which is half of a small machine.
  maxWorkers: "100%",
  ...HANG_OF_UNITS,
  // The default of one second is too short for a disk on a busy machine.
  expect: { poll: { timeout: 30_000 } },
  ...NATIVE_MODULES,
  setupFiles: [...NATIVE_MODULES.setupFiles, "tests/support/runner/unit-worker.ts"],
  sequence: { setupFiles: "list" as const },
};

/** Tests of real processes use the built packages, as those processes do. */
const OF_PROCESSES = {
  ...ONE_FILE_AT_A_TIME,
  expect: { poll: { timeout: 60_000 } },
  setupFiles: ["tests/support/runner/port-range.ts", "tests/support/runner/default-cluster.ts"],
  server: { deps: { external: [/\/dist\//] } },
};

/** A cluster often waits for one process or a timer, and the other files use that time. */
const THREE_FILES_AT_A_TIME = {
  ...OF_PROCESSES,
  fileParallelism: true,
  maxWorkers: 3,
  maxConcurrency: 2,
  // A new worker takes a second to load the packages.
  isolate: false,
  // After the unit tests, and in one group, so that no worker waits for the last file of a project.
  sequence: { groupOrder: 1, setupFiles: "list" as const },
  setupFiles: [
    "tests/support/runner/shared-worker.ts",
    "tests/support/runner/port-range.ts",
    "tests/support/runner/default-cluster.ts",
    "tests/support/runner/replica-threads.ts",
    "tests/support/runner/quick-starts.ts",
  ],
};

export default defineConfig({
  test: {
    exclude: IGNORED,
    globalSetup: "tools/temporary-folder.mjs",
    // Processes, not threads: native addons live in both, but only a process can die of one alone.
    pool: "forks",
    teardownTimeout: 30_000,
    projects: [
      {
        extends: true,
        ...FROM_SOURCES,
        test: {
          name: "quick",
          include: ["{packages,lab}/*/src/**/*.test.ts"],
          exclude: [...IGNORED, ...CAMPAIGNS, ...SIMULATED, ...HEAVY],
          ...OF_UNITS,
          setupFiles: [...OF_UNITS.setupFiles, "tests/support/runner/quick-limit.ts"],
        },
      },
      {
        extends: true,
        ...FROM_SOURCES,
        test: {
          name: "simulated",
          include: [...SIMULATED],
          exclude: [...IGNORED, ...CAMPAIGNS, ...HEAVY],
          ...OF_UNITS,
        },
      },
      { extends: true, ...FROM_SOURCES, test: { name: "heavy", include: [...HEAVY], ...OF_UNITS } },
      { extends: true, test: { name: "shared", include: [...SHARING], ...THREE_FILES_AT_A_TIME } },
      { extends: true, test: { name: "processes", include: [...SHORT_PROCESSES], ...THREE_FILES_AT_A_TIME } },
      {
        extends: true,
        test: {
          name: "long",
          include: ["tests/**/*.test.ts"],
          exclude: [
            ...IGNORED,
            ...SHORT_PROCESSES,
            ...SHARING,
            ...CAMPAIGNS,
            ...DEADLINES,
            ...FULL,
            ...PROGRAMS,
          ],
          ...THREE_FILES_AT_A_TIME,
        },
      },
      {
        extends: true,
        ...FROM_SOURCES,
        test: {
          name: "campaigns",
          include: CAMPAIGNS,
          maxConcurrency: 2,
          ...ONE_FILE_AT_A_TIME,
          ...NATIVE_MODULES,
        },
      },
      { extends: true, test: { name: "deadlines", include: DEADLINES, ...OF_PROCESSES } },
      { extends: true, test: { name: "full", include: FULL, ...OF_PROCESSES } },
      { extends: true, test: { name: "programs", include: PROGRAMS, ...OF_PROCESSES } },
    ],
  },
});
