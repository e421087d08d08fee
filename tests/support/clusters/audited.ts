import { join } from "node:path";
import type { AuditReport } from "@destiny/operator/history/audit-report";
import { expect } from "vitest";
import { destiny } from "../command.ts";

/** The rows that `destiny calls` or `destiny rows` prints. */
export async function listed(...args: string[]): Promise<Record<string, unknown>[]> {
  const { code, stdout, stderr } = await destiny(...args, "--json");
  expect(code, stderr).toBe(0);
  return stdout.split("\n").flatMap((line) => (line === "" ? [] : [JSON.parse(line)]));
}

/** Follows the running cluster in a folder up to its present end, and expects that the audit holds. */
export async function followAndAudit(directory: string, ...auditOptions: string[]): Promise<AuditReport> {
  const out = join(directory, "..", "history");
  expect(await destiny("follow", "--dir", directory, "--out", out, "--once")).toMatchObject({ code: 0 });
  const { stdout } = await destiny("audit", out, "--dir", directory, "--json", ...auditOptions);
  const report = JSON.parse(stdout) as AuditReport;
  expect(report.finding).toBeNull();
  return report;
}
