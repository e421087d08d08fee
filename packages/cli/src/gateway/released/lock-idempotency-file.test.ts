import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { lockIdempotencyFile } from "./lock-idempotency-file.ts";

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-keys-"));
});

afterEach(() => rmSync(folder, { recursive: true }));

const lock = (name: string): void => lockIdempotencyFile(join(folder, name), expect.unreachable);

test("a second gateway is refused the same file, and gets another", () => {
  lock("keys");
  expect(() => lock("keys")).toThrow("another gateway uses");
  lock("others");
});

test("a pipe or a device, which the gateway would replace with a file, is refused", () => {
  execFileSync("mkfifo", [join(folder, "pipe")]);
  expect(() => lock("pipe")).toThrow("is no regular file");
  expect(readdirSync(folder)).toEqual(["pipe"]);
});

test("a folder that cannot be written gets a warning", () => {
  const warn = vi.fn();
  lockIdempotencyFile(join(folder, "missing/keys"), warn);
  expect(warn.mock.calls).toEqual([[expect.stringContaining("cannot be written (ENOENT)")]]);
});
