import { type ChildProcess, fork } from "node:child_process";
import { withScopeOfCi } from "../test-scope.ts";
import { type PatchVariables, ROOT, SILENCE_MILLIS, withPatch } from "./patch.ts";
import type { Edit } from "./planted-bug.ts";
import type { TestRun } from "./verdict.ts";

/** What tools/patched-tests.mjs is asked to run. */
interface Request {
  readonly file: string;
  readonly pattern: string;
  readonly env: PatchVariables;
}

/** Runs unit tests on patched sources, one run at a time. One child process holds Vitest, and each run has a new worker. */
export class TestRunner {
  #child: ChildProcess | null = null;

  /** Runs the tests of a file whose names contain one of these texts. Throws if the run does not end. */
  run(edits: readonly Edit[], file: string, names: readonly string[]): Promise<TestRun> {
    // Vitest writes " > " between the names of a suite and of its test.
    const patternOf = (name: string): string => name.split(" ").map(RegExp.escape).join("(?: >)? ");
    const pattern = names.map(patternOf).join("|");
    return withPatch(edits, async (env) => {
      const run = await this.#ask({ file, pattern, env });
      if (run.tests.length === 0)
        throw new Error(`no test of ${file} ran: ${run.errors[0] ?? names.join(", ")}`);
      return run;
    });
  }

  /** Ends the child process and its worker, which may be in an endless loop. */
  close(): void {
    const child = this.#child;
    this.#child = null;
    if (child?.pid === undefined) return;
    try {
      process.kill(-child.pid, "SIGKILL");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }

  #ask(request: Request): Promise<TestRun> {
    this.#child ??= fork(`${ROOT}tools/patched-tests.mjs`, {
      cwd: ROOT,
      execArgv: [],
      // Only what CI runs counts as noticing a bug, also when the soak has started this process.
      env: { ...withScopeOfCi(process.env), NO_COLOR: "1", CI: "1" },
      detached: true,
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const settle = (): void => {
        clearTimeout(watchdog);
        child.removeAllListeners("message").removeAllListeners("exit");
      };
      const fail = (reason: string): void => {
        settle();
        this.close();
        reject(new Error(`the tests of ${request.file} ${reason}`));
      };
      const watchdog = setTimeout(() => fail("did not end in time"), SILENCE_MILLIS);
      child.once("exit", (code, signal) => fail(`ended Vitest with ${signal ?? code}`));
      child.once("message", (run: TestRun) => {
        settle();
        resolve(run);
      });
      child.send(request);
    });
  }
}
