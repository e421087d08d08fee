import { defaultParameters } from "@destiny/core/parameters";
import { expect, test } from "vitest";
import { canOnePartyFillDisks } from "./quota.ts";

test.each([
  [{}, "list", true],
  [{ quotaBytes: 1_000 }, "anyone", false],
  [{ shareBytes: 1_000 }, "list", false],
  [{ shareBytes: 1_000 }, "anyone", true],
] as const)("with %j and the admission %s, one party can fill the disks: %s", (limits, type, expected) => {
  const admission = type === "list" ? { type, clients: [] } : { type };
  expect(canOnePartyFillDisks({ parameters: defaultParameters(4, limits), admission })).toBe(expected);
});
