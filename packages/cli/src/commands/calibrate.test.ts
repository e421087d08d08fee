import { expect, test, vi } from "vitest";
import { printJson } from "../output/print.ts";
import { experimentCommand } from "./experiment.ts";

// A real calibration takes a quarter of an hour.
vi.mock("@destiny/experiments/calibrate/calibrate", () => ({ calibrate: () => ({ loadBefore: 1 }) }));
vi.mock("../output/print.ts");

test("--json counts, although the command above has an option of that name", async () => {
  await experimentCommand().parseAsync(["calibrate", "--json"], { from: "user" });
  expect(printJson).toHaveBeenCalledWith({ loadBefore: 1 });
});
