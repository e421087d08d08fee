import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { withVersion } from "../../../service/interface/version-tag.ts";
import { encodeUtf8 } from "../../../wire/utf8.ts";
import { CallMark } from "./call-mark.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");

/** The fingerprint 0 is that of the library. */
function mark(fingerprint: number, call: string, version: string): CallMark {
  const key = new Uint8Array(16).fill(fingerprint);
  const body = withVersion(encodeUtf8(call), version);
  return new CallMark(
    { key, fingerprint: key, body, former: [], keepSeconds: 1, notAfter: 0 },
    false,
    digestOf,
  );
}

test.each([
  ["HTTP without a version, then the result's version", mark(1, "[1]", ""), mark(0, "[1]", "1"), true],
  ["HTTP without a version, then another version", mark(1, "[1]", ""), mark(0, "[1]", "2"), false],
  ["the library, then HTTP without a version", mark(0, "[1]", "1"), mark(1, "[1]", ""), true],
  ["the library, then HTTP with another version", mark(0, "[1]", "1"), mark(1, "[1]", "2"), false],
  ["two versions of the library", mark(0, "[1]", "1"), mark(0, "[1]", "2"), false],
  ["two arguments", mark(0, "[1]", "1"), mark(1, "[2]", "1"), false],
  ["two spellings over HTTP", mark(1, "[1]", ""), mark(2, "[1]", ""), false],
  ["values of the store that end like tags", mark(0, "\x01a", "1"), mark(1, "\x01a", ""), false],
])("%s", (_, first, second, isRepeat) => {
  expect(second.repeats(first.after({ ok: true, result: withVersion(encodeUtf8("0"), "1") }))).toBe(isRepeat);
});

test("a stored mark of feature level 5 recognises only the same request", () => {
  const stored = Buffer.from("e690fb96ea171b919beae065feaaf23c485dd8bcb68e00352fbb7f7728c4bf5e", "hex");
  const calls = [mark(1, "[1]", ""), mark(0, "[1]", ""), mark(1, "[2]", "")];
  expect(calls.map((call) => call.repeats(stored.toString("latin1")))).toEqual([true, false, false]);
});
