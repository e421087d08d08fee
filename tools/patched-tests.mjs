// A child process that runs unit tests on patched sources, one request after the other, so that Vitest is loaded only once.
// lab/testkit/src/mutants/test-runner.ts starts it, and declares the requests and the answers.
import { fileURLToPath } from "node:url";
import { startVitest } from "vitest/node";

async function run({ file, pattern, env }) {
  // Vitest starts a new worker process for each run, and the worker inherits these variables.
  Object.assign(process.env, env);
  const vitest = await startVitest(
    "test",
    [],
    {
      run: true,
      watch: false,
      config: false,
      cache: false,
      include: [file],
      testNamePattern: pattern,
      experimental: { viteModuleRunner: false, nodeLoader: false },
      setupFiles: ["tools/typescript-sources.mjs", "tests/support/runner/unit-worker.ts"],
      sequence: { setupFiles: "list" },
      reporters: [{}],
      pool: "forks",
      maxWorkers: 1,
      // The parent process ends a run that hangs.
      testTimeout: 0,
      hookTimeout: 0,
    },
    { root: fileURLToPath(new URL("../", import.meta.url)) },
  );
  const modules = vitest.state.getTestModules();
  const errors = [...modules.flatMap((module) => module.errors()), ...vitest.state.getUnhandledErrors()];
  const tests = modules.flatMap((module) => [...module.children.allTests()]);
  await vitest.close();
  return { errors: errors.map(describe), tests: tests.flatMap(outcomeOf) };
}

function outcomeOf(test) {
  const { state, errors } = test.result();
  if (state !== "passed" && state !== "failed") return [];
  return [
    { name: test.fullName.replaceAll(" > ", " "), failure: state === "failed" ? describe(errors[0]) : null },
  ];
}

function describe({ name, message, cause }) {
  // `expect.poll` reports its time-out as the assertion that failed last.
  if (cause?.message?.startsWith("Matcher did not succeed")) return `TimeoutError: ${message}`;
  return `${name}: ${message}`;
}

process.on("message", async (request) => process.send(await run(request)));
process.on("disconnect", () => process.exit(0));
