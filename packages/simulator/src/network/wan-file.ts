import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { parseJson } from "@destiny/system/files/read-json";
import { readTimeTable, type TimeTable } from "./wan-table.ts";

/** How much gets through. */
export interface Bandwidth {
  /** Of a replica's network interface, each way. */
  readonly interfaceMbps: number;
  /** Of a pair of replicas no further apart than `pairRttMs`; it falls with the `exponent` of the round-trip time beyond that. */
  readonly pairMbps: number;
  readonly pairRttMs: number;
  readonly exponent: number;
  /** But never below this. */
  readonly floorMbps: number;
}

/** What a file says about a WAN. */
export interface WanTable {
  readonly name: string;
  readonly regions: readonly string[];
  /** There and back, in milliseconds; row: from, column: to. Need not be symmetric: half of it is the way there. */
  readonly rttMs: readonly (readonly number[])[];
  readonly bandwidth: Bandwidth;
}

const BANDWIDTH_KEYS: readonly (keyof Bandwidth)[] = [
  "interfaceMbps",
  "pairMbps",
  "pairRttMs",
  "exponent",
  "floorMbps",
];
/** Ten minutes. */
const RTT_MAX_MS = 600_000;

/** Reads `{ regions, rttMs, bandwidth }`. Throws `ConfigurationError`. */
export function parseWanJson(text: string, path: string): WanTable {
  const parsed = fieldsOf(parseJson(text, path), path);
  const { regions, rttMs, bandwidth } = parsed;
  if (!Array.isArray(regions)) throw wrong(path, '"regions" must be a list of names');
  if (!Array.isArray(rttMs)) throw wrong(path, '"rttMs" must be a list of rows of milliseconds');
  const name = typeof parsed["name"] === "string" ? parsed["name"] : path;
  const named = regions.map((region) => nameOf(region, path));
  return checked({ name, regions: named, rttMs, bandwidth: bandwidthOf(bandwidth, path) }, path);
}

/**
 * Reads a table: the first line names the regions, after an empty cell; every other line is a region and its round-trip times in
 * milliseconds to those, in whatever form spreadsheet programs save it. Throws `ConfigurationError`.
 */
export function parseWanCsv(text: string, path: string, bandwidth: Bandwidth): WanTable {
  const { names, rows } = tableIn(text, path);
  const stranger = rows.find(({ name }) => !names.includes(name));
  if (stranger !== undefined) {
    const { line, name } = stranger;
    throw wrong(
      path,
      `line ${line} is of "${name}", which the first line does not name: ${names.join(", ")}`,
    );
  }
  for (const { line, times, cells } of rows) {
    const column = times.findIndex((time) => !isTime(time));
    if (column < 0) continue;
    const cell = cells[column] === "" ? "nothing" : `"${cells[column]}"`;
    throw wrong(path, `line ${line} has ${cell} for "${names[column]}", and not a time in milliseconds`);
  }
  // Rows may stand in another order than columns.
  const rttMs = names.flatMap((name) => rows.filter((row) => row.name === name).map(({ times }) => times));
  return checked({ name: path, regions: names, rttMs, bandwidth }, path);
}

function tableIn(text: string, path: string): TimeTable {
  try {
    return readTimeTable(text);
  } catch (error) {
    throw wrong(path, error instanceof Error ? error.message : String(error));
  }
}

function checked(table: WanTable, path: string): WanTable {
  const { regions, rttMs } = table;
  if (regions.length === 0) throw wrong(path, "it has no regions");
  if (new Set(regions).size < regions.length) throw wrong(path, "two regions have the same name");
  const size = regions.length;
  if (rttMs.length !== size) throw wrong(path, `${size} regions need ${size} rows, not ${rttMs.length}`);
  for (const [from, row] of rttMs.entries()) {
    if (!Array.isArray(row) || row.length !== size) {
      throw wrong(path, `the row of "${regions[from]}" must have ${size} times`);
    }
    const to = row.findIndex((rtt) => !isTime(rtt));
    if (to >= 0) {
      throw wrong(path, `from "${regions[from]}" to "${regions[to]}": ${row[to]} is no time in milliseconds`);
    }
  }
  return table;
}

function bandwidthOf(value: unknown, path: string): Bandwidth {
  const fields = fieldsOf(value, path, '"bandwidth"');
  for (const key of BANDWIDTH_KEYS) {
    const number = fields[key];
    const least = key === "exponent" ? 0 : Number.MIN_VALUE;
    if (typeof number === "number" && number >= least && number < Number.POSITIVE_INFINITY) continue;
    throw wrong(path, `"bandwidth" needs "${key}", a number above 0`);
  }
  return fields as unknown as Bandwidth;
}

function isTime(rttMs: unknown): boolean {
  return typeof rttMs === "number" && rttMs >= 0 && rttMs <= RTT_MAX_MS;
}

function fieldsOf(value: unknown, path: string, what = "it"): Record<string, unknown> {
  if (typeof value === "object" && value !== null) return value as Record<string, unknown>;
  throw wrong(path, `${what} must be an object with fields`);
}

function nameOf(region: unknown, path: string): string {
  if (typeof region === "string" && region !== "") return region.normalize("NFC");
  throw wrong(path, "every region needs a name");
}

function wrong(path: string, what: string): ConfigurationError {
  return new ConfigurationError(`The WAN file "${path}" cannot be used: ${what}.`);
}
