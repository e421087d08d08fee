import { isUtf8 as isUtf8OfNode } from "node:buffer";
import { expect, test } from "vitest";
import { compareBytes } from "../../kernel/bytes.ts";
import { unlessMalformed } from "../../wire/reader.ts";
import { isUtf8 } from "../../wire/utf8.ts";
import { checkStoredKey, fromStoredKey, toStoredKey } from "./stored-key.ts";

const BYTES = [0, 1, 2, 0xa0, 0xc2, 0xe0, 0xfe, 0xff];
const keysFrom = (key: number[]): number[][] => [
  key,
  ...(key.length < 3 ? BYTES.flatMap((byte) => keysFrom([...key, byte])) : []),
];
/** All keys of up to three such bytes, in ascending order. */
const KEYS = keysFrom([]).map((key) => Uint8Array.from(key));

test("stored keys have the order of their keys, and give them back", () => {
  expect(KEYS.map(toStoredKey).reverse().sort(compareBytes).map(fromStoredKey)).toEqual(KEYS);
});

test("the store accepts exactly the stored forms of keys", () => {
  const accepted = KEYS.filter((key) => unlessMalformed(() => checkStoredKey(key)) !== null);
  expect(accepted).toEqual(KEYS.map(toStoredKey).filter(({ length }) => length <= 3));
});

test("keys in UTF-8 are recognised, and are stored unchanged", () => {
  expect(KEYS.filter(isUtf8).map(toStoredKey)).toEqual(KEYS.filter((key) => isUtf8OfNode(key)));
});
