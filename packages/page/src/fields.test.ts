import { expect, test } from "vitest";
import { argumentOf, fieldsOf } from "./fields.ts";

const TRANSFER = fieldsOf({
  type: "object",
  properties: {
    to: { type: "string" },
    amount: { type: "integer" },
    note: { type: "string" },
    urgent: { type: "boolean" },
    tags: { type: "array" },
  },
  required: ["to", "amount"],
});

test("each member gets a field of its type, and empty optional members are left out", () => {
  expect(TRANSFER.map(({ kind }) => kind)).toEqual(["text", "number", "text", "choice", "json"]);
  expect(argumentOf(TRANSFER, ["007", " 5 "])).toBe('{"to":"007","amount":5}');
  expect(argumentOf(TRANSFER, ["", "", " ", "false", '["a"]'])).toBe(
    '{"to":"","note":" ","urgent":false,"tags":["a"]}',
  );
});

test("an invalid field is named", () => {
  expect(() => argumentOf(TRANSFER, ["bob", "1,5"])).toThrow("amount must be a number");
  expect(() => argumentOf(TRANSFER, ["bob", "1", "", "", "a"])).toThrow("tags is not JSON");
});

test("an argument without members is one field", () => {
  expect(argumentOf(fieldsOf({ type: "string" }), ["12"])).toBe('"12"');
  expect(argumentOf(fieldsOf(null), ['{ "a": 1 }'])).toBe('{"a":1}');
  expect(argumentOf(fieldsOf(null), [""])).toBe("");
});

test("a field with a number that would be rounded, or with a name twice, is refused", () => {
  expect(() => argumentOf(TRANSFER, ["bob", "-1234567890123456781"])).toThrow("amount would be rounded");
  expect(() => argumentOf(TRANSFER, ["bob", "1", "", "", "[1e999]"])).toThrow("tags has a number that");
  expect(() => argumentOf(fieldsOf(null), ['{"a":1,"a":2}'])).toThrow('has the name "a" twice');
});
