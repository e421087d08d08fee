import { chmodSync, mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { afterAll, beforeAll, expect, test } from "vitest";
import { readJson } from "./read-json.ts";
import { isThere, readText } from "./read-text.ts";

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-files-"));
});
afterAll(() => rmSync(folder, { recursive: true }));

function file(bytes: Uint8Array | string): string {
  const path = join(folder, "file.json");
  writeFileSync(path, bytes);
  return path;
}

function utf16(text: string, bigEndian = false): Uint8Array {
  const bytes = Buffer.from(text, "utf16le");
  return bigEndian ? bytes.swap16() : bytes;
}

const TEXT = '{\r\n  "name": "Zürich 💠"\r\n}\r\n';

test.each([
  ["UTF-8", Buffer.from(TEXT)],
  ["UTF-8 with a byte-order mark", Buffer.from(`\uFEFF${TEXT}`)],
  ["UTF-16, little-endian", utf16(`\uFEFF${TEXT}`)],
  ["UTF-16, big-endian", utf16(`\uFEFF${TEXT}`, true)],
  ["UTF-16 without a mark, little-endian", utf16(TEXT)],
  ["UTF-16 without a mark, big-endian", utf16(TEXT, true)],
])("a file in %s opens", (_, bytes) => {
  expect(readText(file(bytes), "")).toBe(TEXT);
  expect(readJson(file(bytes), "")).toEqual({ name: "Zürich 💠" });
});

test.each<[string | Uint8Array, string]>([
  ["", "it is empty"],
  [" \n", "it is empty"],
  ['{\n  // ours\n  "a": 1\n}', "line 2 has a comment"],
  ['{\n  "a": 1 # ours\n}', "line 2 has a comment"],
  ['{\n  "a": 1\n  "b": 2\n}', "line 2 lacks a comma"],
  ['{\n  "a": 1,\n\n}', "line 2 has a comma after the last item"],
  ['{"a": 1,\r"a": 2}', 'line 2, has the name "a" twice'],
  ['{\r\n"a": 1234567890123456781}', 'line 2, has a number in "a" that would be rounded'],
  [Buffer.concat([Buffer.from("[1,"), utf16("2]")]), "a mix of encodings"],
  ["[1,\n2,]", "line 2 has a comma after the last item"],
  ['{\n  "a": 1', "line 2 ends the file too soon: a } is missing"],
  ["[\n[1]", "line 2 ends the file too soon: a ] is missing"],
  ['{"a": 1}\n{"a": 2}', "line 2 goes on after the end"],
  ["{\n“a”: 1}", 'line 2 has other quotation marks than "'],
  ["{\n'a': 1}", 'line 2 has other quotation marks than "'],
  ['{\n"a": "C:\\destiny"}', "line 2 has a lone backslash"],
  ['{"a": "1\t2"}', "line 1 has a tab"],
  ['{"a": "1\n}', 'line 1 has a text without its closing "'],
  ['{"a"\n1}', "line 2 lacks a colon"],
  ['{"a": True}', "line 1 has something that is no JSON"],
  [Buffer.from('{\n"a": "Zürich"}', "latin1"), "is not UTF-8: line 2 has a letter in another encoding"],
  [Buffer.from("PK\u0003\u0004\u0014\u0000\u00ff", "latin1"), "is a workbook or an archive"],
])("invalid JSON is refused with file, line and cause: %j", (bytes, says) => {
  const path = file(bytes);
  expect(() => readJson(path, "")).toThrow(ConfigurationError);
  expect(() => readJson(path, "")).toThrow(says);
  expect(() => readJson(path, "")).toThrow(path);
});

test("an unreadable file of another user is not reported as missing", () => {
  const locked = join(folder, "locked");
  mkdirSync(locked);
  writeFileSync(join(locked, "client.json"), "{}");
  chmodSync(locked, 0);
  // Root may read everything.
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) process.seteuid?.(65_534);
  try {
    const path = join(locked, "client.json");
    for (const look of [() => isThere(path), () => readText(path, "make one")])
      expect(look).toThrow(/cannot be read \(EACCES\): it is another user's/);
  } finally {
    if (isRoot) process.seteuid?.(0);
    chmodSync(locked, 0o700);
  }
});

test("errors name a missing file or a folder, and never quote a file's content", () => {
  expect(() => readText(join(folder, "none"), "make one")).toThrow(/none is missing: make one$/);
  mkdirSync(join(folder, "sub"));
  expect(() => readText(join(folder, "sub"), "")).toThrow(/sub is a folder/);
  expect(() => readJson(file('{"seed": "5ec4e7" "b"}'), "")).not.toThrow(/5ec4e7/);
});

test("a file above the size limit is refused with its name and the limit", () => {
  const path = file("");
  truncateSync(path, 3 * 2 ** 30);
  expect(() => readJson(path, "")).toThrow(`${path} is larger than 64 MiB`);
});

test.each([
  ["unclosed", "[".repeat(100_000)],
  ["valid", `${'{"a":'.repeat(65)}1${"}".repeat(65)}`],
  ["closed by the wrong bracket", "[},".repeat(100_000)],
])("deep nesting that is %s is refused with the file's name and the limit", (_, text) => {
  const path = file(text);
  expect(() => readJson(path, "")).toThrow(`${path} is nested too deeply: line 1 opens more than 64 levels`);
});

test("nesting up to the limit is read, and brackets inside strings do not count", () => {
  const text = `${"[".repeat(64)}"${"[".repeat(100)}"${"]".repeat(64)}`;
  expect(readJson(file(text), "")).toEqual(JSON.parse(text));
});
