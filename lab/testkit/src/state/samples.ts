import { readFileSync } from "node:fs";
import type { Entries } from "@destiny/core/state-tree/state-tree";
import { fromHex } from "@destiny/core/wire/hex";

/** Adds the entries of a JSON file, which has each value under its key, both in hexadecimal. */
export function putSample(entries: Pick<Entries, "put">, file: URL): void {
  const sample: Record<string, string> = JSON.parse(readFileSync(file, "utf8"));
  for (const [key, value] of Object.entries(sample)) entries.put(fromHex(key), fromHex(value));
}
