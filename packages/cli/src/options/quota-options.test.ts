import { expect, test } from "vitest";
import { orSize, whole } from "./options.ts";
import { size } from "./quota-options.ts";

test("sizes are read in decimal and binary units", () => {
  expect(["7B", "500MB", "1.5 kib", "2GiB"].map(size)).toEqual([7, 500_000_000, 1_536, 2 ** 31]);
});

test.each(["", "2", "2048", "1000000.5", "0MB", "-1MB", "1Gbit", "1iB", "256TiB", "1,500MB", "500m"])(
  'the size "%s" is refused',
  (text) => {
    expect(() => size(text)).toThrow("with its unit");
  },
);

test.each([
  [2 ** 31, ["2Gi", " 2\u00a0GiB\r", "2048Mi", "2147483648"]],
  [1.5e9, ["1.5G", "1500M", "1500mb", "1.5e+09"]],
])("%d bytes may be written as people and Kubernetes do", (bytes, texts) => {
  expect(texts.map(size)).toEqual(texts.map(() => bytes));
});

test("an option that counts MiB takes other units too, within its bounds", () => {
  const parse = orSize(whole(1, 2_048), 2 ** 20);
  expect(["64", "2Gi"].map(parse)).toEqual([64, 2_048]);
  expect(() => parse("3Gi")).toThrow("from 1 to 2048");
});
