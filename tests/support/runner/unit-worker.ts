// Vitest runs this before each file of unit tests. A worker runs many files in an order that varies, and a replica's
// code changes its process for good. So each file leaves the built-ins and the variables as the file found them.
import { removeDeterminismGuard } from "@destiny/runtime/determinism/guard/determinism-guard";
import { forgetFirstEnvironment } from "@destiny/runtime/loading/first-environment";
import * as fc from "fast-check";
import { afterAll, vi } from "vitest";

// Property tests draw the same cases on every machine. The soak gives them new seeds.
fc.configureGlobal({ seed: Number(process.env["DESTINY_TEST_SEED"] ?? 1) });

afterAll(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  vi.unstubAllEnvs();
  removeDeterminismGuard();
  forgetFirstEnvironment();
});
