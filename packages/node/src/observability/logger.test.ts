import fs, { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { openLog } from "./logger.ts";

test("after errors of writing the log resumes by itself, and counts the lost lines in their place", async () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-log-"));
  const output = join(folder, "log");
  const { write } = fs;
  const failed = Promise.withResolvers<void>();
  const disk = vi.spyOn(fs, "write").mockImplementation((...args: unknown[]) => {
    setImmediate(args.at(-1) as (error: Error) => void, Object.assign(new Error("full"), { code: "ENOSPC" }));
    setImmediate(failed.resolve);
  });
  onTestFinished(() => {
    disk.mockRestore();
    rmSync(folder, { recursive: true });
  });
  const log = openLog({ level: "error", output });
  const total = 1_500;
  for (let line = 0; line < total; line += 1) log.logger.error({ line }, "x".repeat(1_000));
  await failed.promise;

  disk.mockImplementation(write);
  await expect.poll(() => readFileSync(output, "utf8").includes("were lost"), { timeout: 60_000 }).toBe(true);
  log.logger.error("later");
  await expect.poll(() => readFileSync(output, "utf8").includes("later"), { timeout: 60_000 }).toBe(true);

  const lines = readFileSync(output, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  const kept = lines.slice(0, -2).map(({ line }) => line);
  expect(kept).toEqual(Array.from(kept, (_, index) => index));
  expect(lines.slice(-2)).toMatchObject([{ level: "warn", lines: total - kept.length }, { msg: "later" }]);
});
