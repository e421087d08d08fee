// Vitest runs this before each test file. Processes that inherit the environment share their compiled code, which
// makes their start cheaper. Those of the budgets and of tests/full start as users' processes do.
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, vi } from "vitest";

if (!expect.getState().testPath?.endsWith("/budgets.test.ts"))
  vi.stubEnv("NODE_COMPILE_CACHE", join(tmpdir(), "compile-cache"));
vi.stubEnv("DESTINY_CODE_CACHE", join(tmpdir(), "code-cache"));
