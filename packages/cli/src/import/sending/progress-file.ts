import { closeSync, constants, fstatSync, ftruncateSync, openSync, rmSync, unlinkSync } from "node:fs";
import { basename, dirname, extname, join } from "node:path";
import { tryLockFile } from "@destiny/node/store/file/directory-lock";
import { readJson } from "@destiny/system/files/read-json";
import { isThere } from "@destiny/system/files/read-text";
import { removeDraftsOf, renameDurably, replaceFile } from "@destiny/system/files/replace-file";
import { syncDirectory, syncNow, writeAll } from "@destiny/system/files/writing";
import { z } from "zod";
import { Failure, UsageError } from "../../output/failure.ts";
import type { Choice } from "../recognising/choice.ts";

/** What an import has done. It is durable before the next rows are sent. */
export interface Saved {
  /** A digest of the rows, the command, `--name` and the choice. */
  readonly id: string;
  /** Absent if the import was begun without notes. */
  readonly choice?: Choice | undefined;
  readonly command: string;
  readonly cluster: string;
  readonly caller: string;
  /** The schema with which the import began, so that an upgrade changes no row. */
  readonly schema: Record<string, unknown>;
  /** The versions of the service for which rows were sent, the present one first. */
  readonly versions: readonly string[];
  /** Where the import's marker has executed. */
  readonly marker: string;
  readonly total: number;
  /** The number of rows that are imported or refused. */
  readonly settled: number;
  readonly refused: number;
  readonly refusedBytes: number;
  /** The length of the next list. */
  readonly length: number;
  /** The first and the last row that may be under way; empty when the import is complete. */
  readonly open: readonly number[];
}

const text = z.string();
const count = z.int().min(0);
const SAVED = z.strictObject({
  id: text,
  command: text,
  cluster: text,
  caller: text,
  marker: text,
  versions: z.array(text).min(1),
  total: count,
  settled: count,
  refused: count,
  refusedBytes: count,
  length: count.min(1),
  schema: z.record(text, z.unknown()),
  open: z.array(count),
  choice: z
    .object({ fileId: text, identity: z.array(z.array(text)), repeats: z.boolean(), marks: z.base64() })
    .optional(),
});

/** How the name of a progress file ends. */
export const PROGRESS_ENDING = ".import.json";

interface Naming {
  readonly out?: string;
  readonly name?: string | undefined;
}

/** The files of an import of the sheet `source`. */
export function pathsOf(
  source: string,
  { out = dirname(source), name }: Naming,
): Record<"path" | "refusedPath" | "draftPath", string> {
  const ending = extname(source);
  const infix = name === undefined ? "" : `.${name}`;
  const path = join(out, `${basename(source)}${infix}${PROGRESS_ENDING}`);
  const refusedPath = join(out, `${basename(source, ending)}${infix}.refused${ending}`);
  return { path, refusedPath, draftPath: `${refusedPath}.part` };
}

/** Undefined if the file has other JSON. */
export function readSaved(path: string): Saved | undefined {
  return SAVED.safeParse(readJson(path, "run the command again")).data;
}

/** The progress and the refused rows of one import, which only one process has open. */
export class ProgressFile {
  readonly path: string;
  readonly refusedPath: string;
  /** Has the refused rows until the import is complete. */
  readonly draftPath: string;
  saved: Saved | undefined;
  readonly #lock: number;

  constructor(source: string, naming: Naming) {
    const { path, refusedPath, draftPath } = pathsOf(source, naming);
    this.path = path;
    this.refusedPath = refusedPath;
    this.draftPath = draftPath;
    this.#lock = lock(this.path);
    try {
      removeDraftsOf(this.path);
      this.saved = this.#read();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Adds lines to the refused rows, and then replaces the progress. */
  save(next: Omit<Saved, "refusedBytes">, refusedLines: string): void {
    const before = this.saved?.refusedBytes ?? 0;
    const added = Buffer.from(refusedLines);
    if (added.length > 0) this.#writeRefused(added, before);
    const saved = { ...next, refusedBytes: before + added.length };
    replaceFile(this.path, `${JSON.stringify(saved)}\n`);
    this.saved = saved;
  }

  /** Gives the refused rows their final name. The user may edit them from then on. */
  finish(): void {
    if (this.saved?.refused && isThere(this.draftPath)) renameDurably(this.draftPath, this.refusedPath);
  }

  /** Makes room for another import of the file. Earlier refused rows get a number, because the user may have edited them. */
  forget(): void {
    if (this.saved === undefined) return;
    const ending = extname(this.refusedPath);
    const numbered = (number: number) => `${this.refusedPath.slice(0, -ending.length)}.${number}${ending}`;
    let free = 1;
    while (isThere(numbered(free))) free += 1;
    if (isThere(this.refusedPath)) renameDurably(this.refusedPath, numbered(free));
    for (const path of [this.path, this.draftPath]) rmSync(path, { force: true });
    this.saved = undefined;
  }

  close(): void {
    try {
      unlinkSync(lockPathOf(this.path));
    } catch {
      // A file that stays, as after a crash, hinders no later import.
    }
    closeSync(this.#lock);
  }

  #read(): Saved | undefined {
    if (!isThere(this.path)) {
      if (!isThere(this.refusedPath)) return undefined;
      throw new UsageError(
        `${this.refusedPath} is from an earlier import, and would be overwritten: move it`,
      );
    }
    const data = readSaved(this.path);
    if (data === undefined)
      throw new UsageError(`${this.path} is damaged, or is not the progress of an import`);
    if (data.open.length > 0 && data.refused > 0) this.#writeRefused(new Uint8Array(), data.refusedBytes);
    return data;
  }

  #writeRefused(bytes: Uint8Array, position: number): void {
    const file = openSync(
      this.draftPath,
      constants.O_WRONLY | constants.O_CREAT | constants.O_NOFOLLOW,
      0o600,
    );
    try {
      if (fstatSync(file).size < position)
        throw new Failure(`${this.draftPath} has lost refused rows of this import: put that file back`);
      ftruncateSync(file, position);
      writeAll(file, bytes, position);
      syncNow(file);
      if (position === 0) syncDirectory(dirname(this.path));
    } finally {
      closeSync(file);
    }
  }
}

const lockPathOf = (path: string): string => join(dirname(path), `.${basename(path)}.lock`);

function lock(path: string): number {
  let file: number;
  try {
    file = openSync(lockPathOf(path), "a");
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new UsageError(`${path} cannot be written (${code}): give --out a folder that this user may write`);
  }
  // An import that has just ended may have removed the file, whose lock then excludes nobody.
  if (tryLockFile(file) && fstatSync(file).nlink > 0) return file;
  closeSync(file);
  throw new Failure(`another destiny import is using ${path}: wait for its end`);
}
