import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { writeSettings } from "./unit-settings.ts";

test("a unit's variables that were saved with a mark and CRLF are set, and other lines stay", () => {
  const root = mkdtempSync(join(tmpdir(), "destiny-settings-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  writeFileSync(join(root, "a.env"), "\ufeffA=1\r\n# Müller\r\nB=2");
  writeSettings(root, "a.env", { A: "3" }, { B: "4" });
  expect(readFileSync(join(root, "a.env"), "utf8")).toBe('# Müller\r\nB=2\r\nA="3"\r\n');
});
