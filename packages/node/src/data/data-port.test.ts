import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { FILES } from "../configuration/replica-files.ts";
import { askData, openDataPort } from "./data-port.ts";
import type { DataReport } from "./data-report.ts";

const QUESTION = '{"view":"state"}';

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-data-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

test("the data port answers only valid questions with the secret of a file that only its owner can read", async () => {
  const folder = newFolder();
  const read = vi.fn(() => ({ slot: 7 }) as DataReport);
  const close = await openDataPort(folder, () => undefined, read);
  onTestFinished(close);
  const file = join(folder, FILES.dataAccess);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const url = `http://127.0.0.1:${JSON.parse(readFileSync(file, "utf8")).port}`;
  for (const headers of [{}, { authorization: "0".repeat(64) }])
    expect((await fetch(url, { method: "POST", body: QUESTION, headers })).status).toBe(403);
  await expect(askData([folder], '{"view":"state","limit":1001}')).rejects.toThrow("limit");
  await expect(askData([folder], "{")).rejects.toThrow("JSON");
  expect(read).not.toHaveBeenCalled();
  expect(await askData([newFolder(), folder], QUESTION)).toEqual({ slot: 7 });

  await close();
  expect(readdirSync(folder)).toEqual([]);
  await expect(askData([folder], QUESTION)).rejects.toThrow("it does not run");
});

test("a data port whose file cannot be written logs a warning and does not reject", async () => {
  const log = vi.fn();
  onTestFinished(await openDataPort(join(newFolder(), "missing"), log, () => null));
  expect(log).toHaveBeenCalledWith("warn", expect.any(String), { reason: expect.stringContaining("ENOENT") });
});
