import v8 from "node:v8";
import { expect, onTestFinished, test, vi } from "vitest";
import { optimiseEarly, RUNTIME_OPTIONS } from "./launch.ts";

test.runIf(process.versions.node.startsWith("20.")).each([
  ["optimises early", [], [["--interrupt-budget=12000"]]],
  ["keeps its operator's budget", ["--interrupt_budget=5"], []],
])("a replica that has started %s", (_, given, changes) => {
  const setFlags = vi.spyOn(v8, "setFlagsFromString").mockReturnValue();
  const { execArgv } = process;
  onTestFinished(() => {
    process.execArgv = execArgv;
    setFlags.mockRestore();
  });
  process.execArgv = [...RUNTIME_OPTIONS, ...given];
  optimiseEarly();
  expect(setFlags.mock.calls).toEqual(changes);
});
