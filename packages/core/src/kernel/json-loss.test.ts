import { expect, test } from "vitest";
import { findJsonLoss } from "./json-loss.ts";

test.each([
  ...["9007199254740993", "-1234567890123456781", "1152921504606846976", "9007199254740993.0"],
  ...["1.234567890123456781E18", "1.000000000000000001", "4503599627370497.5", "1e999", "1e-999"],
])("the number %s, which parsing changes, is found with its member", (number) => {
  expect(findJsonLoss(`{"to":[{"a":1},${number}]}`)?.cause).toContain('in "to" that would be rounded');
});

test.each([
  ...["9007199254740992", "-0", "0e999", "1E+21", "1000000000000000000000", "5.500000000000000000000"],
  ...["0.10000000000000001", "0.10000000000000000555", "9.9999999999999992e22", '"1234567890123456781"'],
])("parsing %s loses nothing", (text) => {
  expect(findJsonLoss(text)).toBeUndefined();
});

test("numbers of all magnitudes that JSON.stringify wrote, as in a genesis or a receipt, are no loss", () => {
  const numbers = Array.from({ length: 1_320 }, (_, index) => 3 ** (index - 675));
  expect(findJsonLoss(JSON.stringify(numbers))).toBeUndefined();
});

test.each(['{"a":1,"a":1}', '{"a":{"b":1},"\\u0061" :2}', '[{"b":"\\\\","a":"}","a":0}]'])(
  "the repeated name in %s is found",
  (text) => expect(findJsonLoss(text)?.cause).toContain('the name "a" twice'),
);

test("a name in another object, in another letter case or in a text is no repetition", () => {
  expect(findJsonLoss('{"b":[{"a":1},{"a":{"a":"a"}}],"A":"\\",\\"a\\":","a":1}')).toBeUndefined();
});

test("a megabyte of digits or escapes takes linear time", () => {
  const zeros = "0".repeat(1e6);
  for (const text of [`1${zeros}1`, `1.${zeros}1`, `0.${zeros}1`]) expect(findJsonLoss(text)).toBeDefined();
  expect(findJsonLoss(`[1.${zeros},"${"\\n".repeat(1e6)}"]`)).toBeUndefined();
});
