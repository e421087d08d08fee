import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { z } from "zod";

/** Checks the content of a file of settings. The `ConfigurationError` names each mistake, and quotes no value. */
export function checkSettings<Output>(schema: z.ZodType<Output>, json: unknown, path: string): Output {
  const checked = schema.safeParse(json, { error: describeIssue });
  if (checked.success) return checked.data;
  const mistakes = checked.error.issues.map(
    (each) => `${each.path.length > 0 ? `"${each.path.join(".")}"` : "the file"} ${each.message}`,
  );
  throw new ConfigurationError(`${path}: ${mistakes.join("; ")}`);
}

function describeIssue(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === "unrecognized_keys") return `has the unknown setting "${issue.keys.join('", "')}"`;
  if (issue.code !== "invalid_type") return undefined;
  const kinds: Record<string, string> = { string: "a text", array: "a list", boolean: "true or false" };
  return issue.input === undefined ? "is missing" : `must be ${kinds[issue.expected] ?? "an object"}`;
}
