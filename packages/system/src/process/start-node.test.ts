import { once } from "node:events";
import { afterEach, expect, test, vi } from "vitest";
import { startThread } from "../threads/start-thread.ts";
import { spawnNodeSync } from "./start-node.ts";

const PRELOADS = '-r a --require="/b c/d" "--import" "e \\" f" --import=g --experimental_loader h --loader=i';

afterEach(() => void vi.unstubAllEnvs());

test("a child gets the options of NODE_OPTIONS, but no preload in any spelling", () => {
  vi.stubEnv("NODE_OPTIONS", `--title "a --require b"  ${PRELOADS} --require-module`);
  const { stdout } = spawnNodeSync(["-p", "process.env.NODE_OPTIONS"]);
  expect(stdout).toBe('--title "a --require b" --require-module\n');
});

test("a thread runs no preload", async () => {
  vi.stubEnv("NODE_OPTIONS", PRELOADS);
  const code = 'import { parentPort } from "node:worker_threads"; parentPort.postMessage("ready")';
  expect(await once(startThread(new URL(`data:text/javascript,${code}`)), "message")).toEqual(["ready"]);
});
