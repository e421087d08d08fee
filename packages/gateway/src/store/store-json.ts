import { isUtf8 } from "node:buffer";
import type { Step } from "@destiny/core/key-value/requests";
import type { StepResult, Stored } from "@destiny/core/key-value/results";
import { decodeUtf8 } from "@destiny/core/wire/utf8";

/** A value in JSON: as text where it is UTF-8, else in Base64. */
export function valuePart(value: Uint8Array): { readonly value: string } | { readonly valueBase64: string } {
  const bytes = Buffer.from(value);
  return isUtf8(bytes) ? { value: bytes.toString("utf8") } : { valueBase64: bytes.toString("base64") };
}

/** A key with its value and revisions, with the names that the library uses. */
export function entryJson(key: string, { value, revisions }: Stored, keysOnly = false): object {
  return { key, ...(keysOnly ? {} : valuePart(value)), ...revisions };
}

/** The result of a step, with the names that the library uses. */
export function stepJson(step: Step, result: StepResult): Readonly<Record<string, unknown>> {
  if (result.type === "get" && "key" in step) {
    return { type: "get", entry: result.stored && entryJson(step.key, result.stored) };
  }
  if (result.type !== "range" || step.type !== "range") return result;
  const entries = result.entries.map((each) => entryJson(decodeUtf8(each.key), each, step.keysOnly));
  const last = result.entries.at(-1);
  return { ...result, entries, next: result.more && last !== undefined ? decodeUtf8(last.key) : null };
}
