// An upgrade follows a restart of every replica, so the costliest calls of a version are kept in the replica's folder.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { CallUsage } from "@destiny/core/service/values/work";
import { replaceFile } from "@destiny/system/files/replace-file";
import { STATISTICS_LIMITS } from "./function-statistics.ts";

const FILE = "work-peaks.json";

/** The most units of one call without and with sizes, and the longest call whose sizes were not counted. */
export type Peak = [units: number, withSizes: number, millis: number];

/** The costliest calls that a replica has seen. */
export interface PeakRecord {
  /** The version of the service. */
  readonly version: string | undefined;
  /** When the record began, in milliseconds since 1970. */
  readonly since: number;
  readonly peaks: readonly (readonly [name: string, ...Peak])[];
}

/** Reads a record from a file or from a replica, which may be faulty. Undefined if it is none. */
export function parsePeaks<More>(text: string): (PeakRecord & Partial<More>) | undefined {
  const isPeak = ([name, ...figures]: unknown[]): boolean =>
    typeof name === "string" && figures.length === 3 && figures.every(Number.isFinite);
  try {
    const record = JSON.parse(text);
    const isValid = new Date(record.since).getTime() === record.since && record.peaks.every(isPeak);
    return isValid && record.peaks.length <= STATISTICS_LIMITS.functions ? record : undefined;
  } catch {
    return undefined;
  }
}

/** Keeps the {@link Peak} of each function for as long as its version is in force. */
export class WorkPeaks {
  readonly #path: string | undefined;
  #version: string | undefined;
  #since = Date.now();
  readonly #peaks = new Map<string, Peak>();
  #isSaved = true;

  constructor(directory?: string) {
    this.#path = directory && join(directory, FILE);
    const saved = parsePeaks(this.#read());
    if (saved === undefined) return;
    this.#version = saved.version;
    this.#since = saved.since;
    for (const [name, ...peak] of saved.peaks) this.#peaks.set(name, peak);
  }

  get record(): PeakRecord {
    const peaks = [...this.#peaks].map(([name, peak]) => [name, ...peak] as const);
    return { version: this.#version, since: this.#since, peaks };
  }

  /** To be called when an epoch begins. */
  follow(version: string | undefined): void {
    if (version === this.#version) return;
    this.#version = version;
    this.#since = Date.now();
    this.#peaks.clear();
  }

  add({ name, millis, units = 0, withSizes }: CallUsage): void {
    if (name === undefined) return;
    const known = this.#peaks.get(name);
    if (known === undefined && this.#peaks.size >= STATISTICS_LIMITS.functions) return;
    const peak = known ?? [0, 0, 0];
    if (known === undefined) this.#peaks.set(name, peak);
    peak[0] = Math.max(peak[0], Math.ceil(units));
    if (withSizes === undefined) peak[2] = Math.max(peak[2], Math.ceil(millis));
    else peak[1] = Math.max(peak[1], Math.ceil(withSizes));
    this.#isSaved = false;
  }

  save(): void {
    if (this.#isSaved || this.#path === undefined) return;
    try {
      replaceFile(this.#path, JSON.stringify(this.record), 0o600);
      this.#isSaved = true;
    } catch {
      // With a full disk, the record ends with the process.
    }
  }

  #read(): string {
    try {
      return this.#path === undefined ? "" : readFileSync(this.#path, "utf8");
    } catch {
      return "";
    }
  }
}
