import { existsSync, readdirSync, rmSync, statfsSync, statSync } from "node:fs";
import { basename, dirname, extname, join } from "node:path";
import {
  INCOMPLETE_ENDING,
  looksLikeExport,
  NoRoomError,
  readExportFile,
  targetOfDraft,
} from "./export-file.ts";

/** The room that is made, in sizes of the last export: one for the next, and one for a replica on the disk. */
const ROOM_IN_EXPORTS = 2;
/** A temporary file that has not grown for this long was left by a killed export. */
const ABANDONED_MILLIS = 3_600_000;

/** Which exports are kept: those in the folder of `out` that have its extension. */
export interface Keeping {
  readonly out: string;
  readonly count: number;
  readonly log: (line: string) => void;
  readonly freeBytes?: (folder: string) => number;
}

interface Kept {
  readonly path: string;
  readonly size: number;
  /** What the name says. */
  readonly isWhole: boolean;
}

/**
 * Runs `save`, which writes `out`, and keeps the newest exports. `save` gets the name for an incomplete export,
 * and rejects if it has written one. Without a whole new export, older ones are deleted only for lack of room, and
 * never the newest whole one or the newest of all.
 */
export async function keepExports<T>(
  keeping: Keeping,
  save: (incompleteOut: string) => Promise<T>,
): Promise<T> {
  const { out, count, log, freeBytes = freeBytesIn } = keeping;
  const folder = dirname(out);
  deleteAbandoned(out);
  const earlier = exportsBeside(out);
  const size = earlier[0]?.size ?? 0;
  let spare: Kept[] | undefined;
  /** Returns false if no export may go. */
  const deleteOne = async (): Promise<boolean> => {
    spare ??= await inOrderOfDeletion(earlier);
    const path = spare.shift()?.path;
    if (path === undefined) return false;
    rmSync(path);
    log(`${path} is deleted early, because the disk is nearly full`);
    return true;
  };
  while (freeBytes(folder) < ROOM_IN_EXPORTS * size) if (!(await deleteOne())) break;
  if (freeBytes(folder) < size)
    throw new NoRoomError(
      `${folder} has no room for another export of ${size} bytes: make room, or move the last export elsewhere`,
    );
  const attempt = (): Promise<T> =>
    save(out + INCOMPLETE_ENDING).catch(async (error: unknown) => {
      if (!(error instanceof NoRoomError && (await deleteOne()))) throw error;
      return attempt();
    });
  const saved = await attempt();
  const others = earlier.filter(({ path }) => basename(path) !== basename(out) && existsSync(path));
  // An incomplete export expires as any other, but takes the place of no whole one.
  const whole = others.filter(({ isWhole }) => isWhole);
  const expired = [...whole.slice(count - 1), ...others.slice(count - 1).filter(({ isWhole }) => !isWhole)];
  for (const { path } of expired) rmSync(path, { force: true });
  return saved;
}

/** Those that may make room: the incomplete ones first, and of each kind the oldest first. */
async function inOrderOfDeletion(exports: readonly Kept[]): Promise<Kept[]> {
  const named = exports.filter(({ isWhole }) => isWhole);
  const newestWhole = (await firstWholeOf(named)) ?? named[0];
  const spare = exports.slice(1).filter((each) => each !== newestWhole);
  return spare.reverse().sort((one, other) => Number(one.isWhole) - Number(other.isWhole));
}

/** Reads the files, because a damaged export, or an incomplete one that was made without `--keep`, has an ordinary name. */
async function firstWholeOf(exports: readonly Kept[]): Promise<Kept | undefined> {
  for (const each of exports) {
    const facts = await readExportFile(each.path).catch(() => undefined);
    if (facts !== undefined && !facts.attachments?.absent) return each;
  }
  return undefined;
}

/** The newest comes first. */
function exportsBeside(out: string): Kept[] {
  const isWhole = (name: string): boolean => !name.endsWith(INCOMPLETE_ENDING);
  const targetOf = (name: string): string => (isWhole(name) ? name : basename(name, INCOMPLETE_ENDING));
  return filesBeside(out, (name) => (name.startsWith(".") ? undefined : targetOf(name)))
    .filter(looksLikeExport)
    .map((path) => ({ ...statSync(path), path, isWhole: isWhole(path) }))
    .sort((one, other) => other.mtimeMs - one.mtimeMs);
}

function deleteAbandoned(out: string): void {
  for (const path of filesBeside(out, targetOfDraft).filter(looksLikeExport))
    if (Date.now() - statSync(path).mtimeMs > ABANDONED_MILLIS) rmSync(path);
}

function filesBeside(out: string, targetOf: (name: string) => string | undefined): string[] {
  return readdirSync(dirname(out), { withFileTypes: true }).flatMap((entry) => {
    const target = entry.isFile() ? targetOf(entry.name) : undefined;
    return target !== undefined && extname(target) === extname(out) ? join(dirname(out), entry.name) : [];
  });
}

function freeBytesIn(folder: string): number {
  const { bavail, bsize, blocks } = statfsSync(folder);
  // Some network file systems report no size.
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}
