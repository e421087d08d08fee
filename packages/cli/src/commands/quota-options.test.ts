import { expect, test } from "vitest";
import { size } from "./quota-options.ts";

test("sizes are read in decimal and binary units", () => {
  expect(["7B", "500MB", "1.5 kib", "2GiB"].map(size)).toEqual([7, 500_000_000, 1_536, 2 ** 31]);
});

test.each(["", "2", "2G", "0MB", "-1MB", "1,5GB", "1iB", "256TiB"])('the size "%s" is refused', (text) => {
  expect(() => size(text)).toThrow("with its unit");
});
