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

const TEXT = '{\r\n  "name": "Zürich 💠"\r\n}\r\n';

test.each([
  ["UTF-8", Buffer.from(TEXT)],
  ["UTF-8 with a byte-order mark", Buffer.from(`\uFEFF${TEXT}`)],
])("a file in %s opens", (_, bytes) => {
  expect(readText(file(bytes), "")).toBe(TEXT);
  expect(readJson(file(bytes), "")).toEqual({ name: "Zürich 💠" });
});

test.each<[string | Uint8Array, string]>([
  ["", "is not JSON"],
  ['{\n  // ours\n  "a": 1\n}', "is not JSON: line 2 column 3"],
  ['{\r\n  "a": 1\r\n  "b": 2\r\n}', "is not JSON: line 3 column 3"],
  ['{"a": 1,\r"a": 2}', 'line 2, has the name "a" twice'],
  ['{\r\n"a": 1234567890123456781}', 'line 2, has a number in "a" that would be rounded'],
  [Buffer.from('"Zürich"', "latin1"), "save it as UTF-8"],
  [Buffer.from("\uFEFF1", "utf16le"), "save it as UTF-8"],
  [Buffer.from("1", "utf16le"), "save it as UTF-8"],
])("invalid JSON is refused with the file's name: %j", (bytes, says) => {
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
  expect(() => readJson(file('{"seed": x5ec4e7}'), "")).toThrow(/file\.json is not JSON$/);
});

test("a file above the size limit is refused with its name and the limit", () => {
  const path = file("");
  truncateSync(path, 3 * 2 ** 30);
  expect(() => readJson(path, "")).toThrow(`${path} is larger than 64 MiB`);
});

test.each([65, 100_000])("nesting of %d levels is refused with the file's name and the limit", (depth) => {
  const path = file(`${'{"a":'.repeat(depth)}1${"}".repeat(depth)}`);
  expect(() => readJson(path, "")).toThrow(`${path} is nested too deeply: it has more than 64 levels`);
});

test("nesting up to the limit is read, and brackets inside strings do not count", () => {
  const text = `${"[".repeat(64)}"${"[".repeat(100)}"${"]".repeat(64)}`;
  expect(readJson(file(text), "")).toEqual(JSON.parse(text));
});
