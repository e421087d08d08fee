import { randomBytes } from "node:crypto";
import { closeSync, createReadStream, existsSync, openSync, readSync, rmSync, statSync } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import type { ObjectName } from "@destiny/client/attachments/object";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { toHex } from "@destiny/core/wire/hex";
import { FORMAT_NAME, firstLineOf } from "@destiny/node/host/export/first-line";
import { ExportError } from "@destiny/node/host/export/format";
import { writeAllAt } from "@destiny/system/files/background-writing";
import { renameDurably } from "@destiny/system/files/replace-file";
import { syncFile } from "@destiny/system/files/writing";
import { type ExportFacts, type ReadOptions, readExport } from "./export-reader.ts";
import { type AttachmentSupply, sectionBytesOf, writeAttachments } from "./exported-attachments.ts";
import { collectVersions, encodeVersions, type VersionSupply } from "./exported-versions.ts";

const READ_CHUNK_BYTES = 1_048_576;
/** Bytes that are collected for one write. */
const WRITE_BYTES = 1_048_576;

/** An export does not fit on its disk. */
export class NoRoomError extends ConfigurationError {}

/** What the name of an incomplete export gets, so that the file takes the place of no whole one. */
export const INCOMPLETE_ENDING = ".incomplete";

/** An export is written and valid, but lacks attachments that the cluster has lost. */
export class IncompleteExportError extends Error {
  readonly path: string;
  readonly facts: ExportFacts;

  constructor(path: string, facts: ExportFacts, lost: number) {
    super(
      `${path} is incomplete: it lacks ${lost} lost attachment${lost === 1 ? "" : "s"}. Keep the earlier exports, which may have the bytes`,
    );
    this.path = path;
    this.facts = facts;
  }
}

/** The name that a temporary file of {@link saveExport} was to get; undefined for any other file. */
export function targetOfDraft(name: string): string | undefined {
  return /^\.(.+)-[0-9a-f]{8}$/.exec(name)?.[1];
}

/** Whether a path is a regular file that begins like an export. */
export function looksLikeExport(path: string): boolean {
  let fd: number | undefined;
  try {
    if (!statSync(path).isFile()) return false;
    fd = openSync(path, "r");
    const start = Buffer.alloc(FORMAT_NAME.length);
    readSync(fd, start);
    return start.toString("latin1") === FORMAT_NAME;
  } catch {
    return false;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

/** How an export's file is read. */
export interface ReadFileOptions extends ReadOptions {
  readonly signal?: AbortSignal | undefined;
  /** Awaited before each chunk, so that the sink can slow the reader down. */
  readonly pace?: (() => Promise<void>) | undefined;
}

/**
 * Reads and verifies a file. Throws {@link ExportError} if the file is refused, and `ConfigurationError` if
 * it cannot be read.
 */
export async function readExportFile(path: string, options: ReadFileOptions = {}): Promise<ExportFacts> {
  try {
    return await readExport(pacedChunks(readChunks(path), options), options);
  } catch (error) {
    throw error instanceof ExportError ? new ExportError(`${path} is refused: ${error.message}`) : error;
  }
}

async function* readChunks(path: string): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(path, { highWaterMark: READ_CHUNK_BYTES });
  } catch (error) {
    throw new ConfigurationError(
      `${path} cannot be read (${errorCodeOf(error)}): name the file of an export`,
    );
  }
}

async function* pacedChunks(
  chunks: AsyncIterable<Uint8Array>,
  options: ReadFileOptions,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    await options.pace?.();
    options.signal?.throwIfAborted();
    yield chunk;
  }
}

/** Throws `ConfigurationError` unless an export can get this name. Only an earlier export is replaced. */
export function checkTarget(path: string, flag = "--out"): void {
  if (statSync(dirname(resolve(path)), { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new ConfigurationError(
      `${dirname(resolve(path))} is no folder: make it, or choose another ${flag}`,
    );
  if (statSync(path, { throwIfNoEntry: false }) !== undefined && !looksLikeExport(path))
    throw new ConfigurationError(
      `${path} exists and is no export, so it is not replaced: choose another ${flag}`,
    );
}

/** Where an incomplete export goes. */
export interface IncompleteTarget {
  /** By default the name of a whole export, with {@link INCOMPLETE_ENDING} if that name is taken. */
  readonly incompleteOut?: string | undefined;
}

interface SaveOptions extends ReadOptions, IncompleteTarget {
  readonly versions: VersionSupply;
  readonly attachments: AttachmentSupply;
}

/**
 * Verifies an export while writing it under a temporary name, which only its owner can read. The file gets
 * its name when it is written and durable. After a failure the temporary file is deleted. If attachments are
 * lost, the function keeps the file and throws {@link IncompleteExportError}.
 */
export async function saveExport(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  options: SaveOptions,
): Promise<ExportFacts> {
  const folder = dirname(resolve(path));
  const draft = join(folder, `.${basename(path)}-${toHex(randomBytes(4))}`);
  const file = await withWriteAdvice(path, open(draft, "wx", 0o600));
  const removeAtExit = (): void => rmSync(draft, { force: true });
  process.once("exit", removeAtExit);
  try {
    let names: readonly ObjectName[] = [];
    const onAttachmentsDue = (due: typeof names): void => {
      names = due;
    };
    const state = await readExport(writtenThrough(chunks, file, path), { ...options, onAttachmentsDue });
    // Version files count only if they come from `options.versions`, which trusts no single replica.
    if (state.format.ending !== "tree") throw new ExportError("it has version files, which no replica sends");
    const { facts, lost } = await appendAfterState(state, names, options, { file, path });
    const target = lost === 0 ? path : incompleteNameOf(path, options);
    await withWriteAdvice(
      path,
      syncFile(file, "all").then(() => renameDurably(draft, target, file.fd)),
    );
    if (lost > 0) throw new IncompleteExportError(target, facts, lost);
    return facts;
  } finally {
    await file.close();
    await rm(draft, { force: true });
    process.off("exit", removeAtExit);
  }
}

function incompleteNameOf(path: string, { incompleteOut }: IncompleteTarget): string {
  const name = incompleteOut ?? (existsSync(path) ? path + INCOMPLETE_ENDING : path);
  checkTarget(name);
  return name;
}

/** Appends the attachments and the version files, and names the resulting format in the first line. */
async function appendAfterState(
  state: ExportFacts,
  names: readonly ObjectName[],
  options: SaveOptions,
  { file, path }: { readonly file: FileHandle; readonly path: string },
): Promise<{ facts: ExportFacts; lost: number }> {
  const texts = await collectVersions(state, options.versions);
  if (texts.size + names.length === 0) return { facts: state, lost: 0 };
  const total = sectionBytesOf(names);
  const end = {
    length: state.bytes,
    async append(bytes: Uint8Array): Promise<void> {
      await withWriteAdvice(path, writeAllAt(file, bytes, end.length));
      end.length += bytes.length;
      if (end.length - state.bytes <= total) options.onProgress?.(end.length - state.bytes, total);
    },
    truncate(length: number): Promise<void> {
      end.length = length;
      return withWriteAdvice(path, file.truncate(length));
    },
  };
  const { attachments, lost = 0 } =
    names.length === 0 ? {} : await writeAttachments(names, options.attachments, end);
  await end.append(encodeVersions(texts));
  const format = { ...state.format, ending: attachments ? "attachments" : "versions" } as const;
  await withWriteAdvice(path, writeAllAt(file, firstLineOf(format), 0));
  return { facts: { ...state, format, attachments, bytes: end.length }, lost };
}

/**
 * Yields the chunks unchanged, and also writes them to the file. A write runs while the next chunks are read.
 */
async function* writtenThrough(
  chunks: AsyncIterable<Uint8Array>,
  file: FileHandle,
  path: string,
): AsyncGenerator<Uint8Array> {
  let batch: Uint8Array[] = [];
  let size = 0;
  let underWay: Promise<void> = Promise.resolve();
  const flush = async (): Promise<void> => {
    await underWay;
    underWay = withWriteAdvice(path, file.writeFile(Buffer.concat(batch)));
    underWay.catch(() => undefined); // The next flush reports the failure.
    batch = [];
    size = 0;
  };
  for await (const chunk of chunks) {
    batch.push(chunk);
    size += chunk.length;
    if (size >= WRITE_BYTES) await flush();
    yield chunk;
  }
  await flush();
  await underWay;
}

async function withWriteAdvice<T>(path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw writeErrorOf(path, error);
  }
}

/** Says why an export cannot be written, with advice. */
export function writeErrorOf(path: string, error: unknown): ConfigurationError {
  const isFull = ["ENOSPC", "EDQUOT"].includes(errorCodeOf(error));
  return new (isFull ? NoRoomError : ConfigurationError)(
    `${path} cannot be written (${errorCodeOf(error)}): choose a folder that this user may write to, with room for the state`,
  );
}

function errorCodeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? String(error);
}
