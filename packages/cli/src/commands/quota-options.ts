import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { InvalidArgumentError, Option } from "commander";

const PREFIXES = "kmgt";

/**
 * Parses a size such as `2GiB` or `500MB`. The unit is required, because a forgotten one would make a cluster
 * read-only.
 */
export function size(text: string): number {
  const [, number, prefix, binary] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i)?)?b$/.exec(text.toLowerCase()) ?? [];
  const power = prefix === undefined ? 0 : PREFIXES.indexOf(prefix) + 1;
  const bytes = Math.round(Number(number) * (binary === undefined ? 1_000 : 1_024) ** power);
  if (bytes >= 1 && bytes <= COUNTER_MAX) return bytes;
  throw new InvalidArgumentError("Give a size with its unit, such as 500MB or 2GiB, from 1B to 255TiB.");
}

/** `--quota`: the limit of a new cluster's state. */
export function quotaOption(): Option {
  return new Option(
    "--quota <size>",
    "refuse writes that grow the state beyond this size, such as 2GiB",
  ).argParser(size);
}

/** `--share`: the limit of each client of a new cluster. */
export function shareOption(): Option {
  return new Option(
    "--share <size>",
    "the most that each client may keep in the store or in collections",
  ).argParser(size);
}
