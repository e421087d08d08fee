import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { LOADED_PROTOCOLS } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { PointRecord } from "./record.ts";
import { readRecords } from "./record-store.ts";
import { RECORDED } from "./records-folder.ts";

/** A line for each user's protocol: its name, and the digest of the file from which its records were made. */
const DIGESTS_FILE = "own-protocols.txt";

/**
 * Prepares a figure's folder for the users' protocols that this process has loaded. Records that another
 * version of such a file has made are deleted, in the folders of all figures. With `withRecorded`, a new
 * folder starts with the published records.
 */
export function prepareOwnFolder(folder: string, withRecorded: boolean): void {
  const all = dirname(folder);
  mkdirSync(all, { recursive: true });
  if (existsSync(RECORDED) && realpathSync(all) === realpathSync(RECORDED))
    throw new ConfigurationError(
      `${all} holds the published figures: give another --out for your own protocol`,
    );
  forgetChanged(all);
  if (withRecorded && readRecords(folder).length === 0)
    writeRecords(folder, readRecords(join(RECORDED, basename(folder))));
}

function forgetChanged(all: string): void {
  const path = join(all, DIGESTS_FILE);
  const lines = (existsSync(path) ? readFileSync(path, "utf8") : "").matchAll(/^(\S+) (\S+)/gm);
  const before = new Map([...lines].map(([, name = "", digest = ""]) => [name, digest]));
  const now = new Map([...LOADED_PROTOCOLS].map(([name, { source }]) => [name, source?.digest ?? ""]));
  const isCurrent = ({ outcome: { scenario } }: PointRecord): boolean =>
    !now.has(scenario.protocol) || now.get(scenario.protocol) === before.get(scenario.protocol);
  for (const entry of readdirSync(all, { withFileTypes: true })) {
    const records = entry.isDirectory() ? readRecords(join(all, entry.name)) : [];
    if (!records.every(isCurrent)) writeRecords(join(all, entry.name), records.filter(isCurrent));
  }
  writeFileSync(path, [...new Map([...before, ...now])].map((pair) => `${pair.join(" ")}\n`).join(""));
}

function writeRecords(folder: string, records: readonly PointRecord[]): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, "records.jsonl"),
    records.map((record) => `${JSON.stringify(record)}\n`).join(""),
  );
}
