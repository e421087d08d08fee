import { expect, test } from "vitest";
import { releasedFolders, windowRules } from "../../tools/release-window.ts";

const isRefused = (file: string, text: string): boolean =>
  windowRules(12).some((rule) => rule.files.test(file) && rule.line(text));

test.each([
  ["  newest: 12,", false],
  ["  older: 11,", true],
  ["  oldest: 2,", true],
  ["export const NEWEST_FEATURE_LEVEL = 12;", false],
])("at level 12, the switch `%s` is refused: %s", (text, expected) => {
  expect(isRefused("packages/core/src/kernel/rules.ts", text)).toBe(expected);
});

test.each([
  ["/** @deprecated since 0.12: use `next`. */", false],
  ["/** @deprecated since 0.11: use `next`. */", false],
  ["/** @deprecated since 0.10: use `next`. */", true],
  ["/** @deprecated Use `next`. */", true],
])("in version 0.12, `%s` is refused: %s", (text, expected) => {
  expect(isRefused("packages/client/src/index.ts", text)).toBe(expected);
});

test("a folder named released is found once, at any depth", () => {
  const files = [
    "released/a.ts",
    "core/released/a.ts",
    "core/released/b/c.ts",
    "unreleased/a.ts",
    "released.ts",
  ];
  expect(releasedFolders(files)).toEqual(["released", "core/released"]);
});
