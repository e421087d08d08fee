import { expect, test } from "vitest";
import { CURRENT, RELEASES } from "./support/released-builds.ts";
import { run } from "./support/shell.ts";

test("the recorded tests of the releases from 0.4.0 on pass, or differ as listed", async () => {
  const printed = await run(CURRENT, process.execPath, "tools/released-tests.mjs", "--recorded");
  expect(printed.match(/^ {2}[1-9]\d+ pass$/gm)).toHaveLength(
    RELEASES.filter(({ version }) => version >= "0.4.0").length,
  );
});

test.each([
  ["a failure that is not listed", "failed", undefined, ["DIFFERS"]],
  ["a failure with the listed error", "failed", "got 2", []],
  ["a failure with another error", "failed", "got 3", ["DIFFERS"]],
  ["a listed test that passes", "passed", "got 2", ["LISTED"]],
])("the comparison judges %s", async (_, status, error, problems) => {
  const { verdictOf } = await import(new URL("../tools/released-tests/verdict.mjs", import.meta.url).href);
  const name = { file: "a.test.ts", test: "a" };
  const listed = error === undefined ? [] : [{ ...name, kind: "corrected", error }];
  expect(verdictOf("0.4.0", [{ ...name, status, error: "expected 1, got 2" }], listed).problems).toEqual(
    problems.map((word) => expect.stringContaining(word)),
  );
});
