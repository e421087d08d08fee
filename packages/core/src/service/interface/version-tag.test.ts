import { expect, test } from "vitest";
import { toHex } from "../../wire/hex.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import { decodeJson } from "../values/canonical-json.ts";
import { versionOf, withoutVersion, withVersion } from "./version-tag.ts";

const JSON_BYTES = encodeUtf8('["sell","\\r\\t "]');

test("the bytes of a tag are fixed", () => {
  expect(toHex(withVersion(encodeUtf8("7"), "2"))).toBe("370d09200d200a");
});

test.each(["", "1", "2.0-beta", "Größe 😀", " \r\t"])("a tag for %j leaves the JSON as it is", (version) => {
  const tagged = withVersion(JSON_BYTES, version);
  expect([versionOf(tagged), withoutVersion(tagged)]).toEqual([version, JSON_BYTES]);
  expect(decodeJson(tagged)).toEqual(decodeJson(JSON_BYTES));
});

test.each(["", "\n", "\r\n", "\r\n    ", "      ", "\r", "\r\t ", "\r\t\r\r\r\r"])(
  "%j is not read as a version tag",
  (space) => {
    const bytes = encodeUtf8(`[]${space}`);
    expect([versionOf(bytes), withoutVersion(bytes)]).toEqual([undefined, bytes]);
  },
);
