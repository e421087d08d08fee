import { spawnSync } from "node:child_process";
import { describe, expect, test } from "vitest";

const PACKAGES = new URL("../../packages", import.meta.url);
const SETUP = `
  import { StateOutsideCommandError } from "${PACKAGES}/core/src/service/values/data-errors.ts";
  import { surviveLateErrors } from "${PACKAGES}/runtime/src/determinism/output/late-errors.ts";
  import { inScope } from "${PACKAGES}/runtime/src/program/command-scope.ts";
  surviveLateErrors((_level, message) => console.log(message));
  setImmediate(() => console.log("still running"));`;

const OWN_ERROR = 'Promise.reject(new Error("a defect of the replica"));';
const LATE_ERRORS = {
  "a rejection in a command": 'inScope("guarded service", () => void Promise.reject(new Error("late")));',
  "a use of the state after its command": 'Promise.reject(new StateOutsideCommandError("late"));',
};

function run(mode: string, ...statements: string[]) {
  const options = [`--unhandled-rejections=${mode}`, "--input-type=module"];
  return spawnSync(process.execPath, options, { input: [SETUP, ...statements].join("\n"), encoding: "utf8" });
}

describe.each(Object.entries(LATE_ERRORS))("%s", (_, lateError) => {
  const ended = { status: 1, stderr: expect.stringContaining("a defect of the replica") };

  test.each(["throw", "strict", "warn"])("is logged, and the process goes on, in the mode %s", (mode) => {
    expect(run(mode, lateError)).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/failed after its command had ended.*still running/s),
    });
  });

  test.each(["throw", "strict", "warn"])("hides no error of the replica in the mode %s", (mode) => {
    expect(run(mode, OWN_ERROR, lateError)).toMatchObject(ended);
    expect(run(mode, lateError, OWN_ERROR)).toMatchObject(ended);
  });

  test("hides no error of the replica in the mode strict while a library listens for rejections", () => {
    const listener = 'process.on("unhandledRejection", () => {});';
    expect(run("strict", listener, OWN_ERROR, lateError)).toMatchObject(ended);
  });
});
