import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { DEFAULT_QUOTA_BYTES } from "@destiny/core/parameters";
import { readSize } from "@destiny/system/files/read-size";
import { InvalidArgumentError, Option } from "commander";

/** A smaller number probably lacks its unit, and would make a cluster read-only. */
const PLAIN_BYTES_MIN = 1_000_000;

/** Parses a limit such as `2GiB`, `500M` or `8589934592`. */
export function size(text: string): number {
  const { bytes, hasUnit } = readSize(text);
  if (bytes >= (hasUnit ? 1 : PLAIN_BYTES_MIN) && bytes <= COUNTER_MAX) return bytes;
  throw new InvalidArgumentError("Give a size with its unit, such as 500MB or 2GiB, from 1B to 255TiB.");
}

/** `--quota`: the limit of a new cluster's state. */
export function quotaOption(): Option {
  return new Option(
    "--quota <size>",
    `the most data that the cluster stores (default: ${DEFAULT_QUOTA_BYTES / 2 ** 30}GiB)`,
  ).argParser(size);
}

/** `--share`: the limit of each client of a new cluster. */
export function shareOption(): Option {
  return new Option(
    "--share <size>",
    "a fixed limit on what each client keeps in the store or in collections",
  ).argParser(size);
}
