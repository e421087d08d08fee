import { defineConfig } from "vitest/config";

// Tests run from the sources: the "source" condition of every package's exports leads there.
const conditions = ["source"];

const IGNORED = ["**/node_modules/**", "**/dist/**"];
/** Faults under load, random simulations, a damaged byte at a time, browsers, the package built and installed. */
const LONG = [
  "tests/long/**/*.test.ts",
  "packages/check/src/campaign/once-found.test.ts",
  "packages/node/src/store/store-sweep.test.ts",
];

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions } },
  test: {
    exclude: IGNORED,
    globalSetup: "tools/temporary-folder.mjs",
    // Processes, not threads: native addons live in both, but only a process can die of one alone.
    pool: "forks",
    teardownTimeout: 30_000,
    projects: [
      {
        extends: true,
        test: {
          name: "unit",
          include: ["packages/*/src/**/*.test.ts"],
          exclude: [...IGNORED, ...LONG],
          // Loading the modules anew for every file takes longer than all the tests.
          isolate: false,
          // Vitest leaves one processor free, which is half of a small machine.
          maxWorkers: "100%",
          testTimeout: 60_000,
        },
      },
      {
        // Whole clusters of real processes, from the build: one file at a time, or they starve one another.
        extends: true,
        test: {
          name: "e2e",
          include: ["tests/**/*.test.ts", "examples/**/*.test.ts"],
          exclude: [...IGNORED, ...LONG],
          fileParallelism: false,
          testTimeout: 180_000,
          hookTimeout: 120_000,
        },
      },
      {
        extends: true,
        test: {
          name: "long",
          include: LONG,
          maxConcurrency: 2,
          fileParallelism: false,
          testTimeout: 180_000,
          hookTimeout: 120_000,
        },
      },
    ],
  },
});
