// Vitest runs this before each file of tests with real processes. A worker runs many files, and keeps the packages loaded.
import { tmpdir } from "node:os";
import { join } from "node:path";
import { vi } from "vitest";

// Modules under tests/support register hooks and make folders for the file that imports them.
vi.resetModules();
vi.restoreAllMocks();
vi.useRealTimers();
vi.unstubAllEnvs();

// Processes that inherit the environment share their compiled code, which makes their start cheaper.
vi.stubEnv("NODE_COMPILE_CACHE", join(tmpdir(), "compile-cache"));
vi.stubEnv("DESTINY_CODE_CACHE", join(tmpdir(), "code-cache"));
// A replica's number of threads would depend on the machine. A file that needs several threads sets this again.
vi.stubEnv("DESTINY_THREADS", process.env["DESTINY_TEST_THREADS"] ?? "1");
