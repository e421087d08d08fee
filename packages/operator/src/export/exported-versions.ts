// An export may end with a frame that has version files and their digest. The frame's length is repeated at the end
// of the file, so that the versions can be read without the state.
import { closeSync, fstatSync, openSync, readSync, statSync } from "node:fs";
import { DIGEST_BYTES } from "@destiny/core/kernel/ids";
import { errorText } from "@destiny/core/kernel/thrown";
import { Reader, unlessMalformed } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { FIRST_LINE_BYTES, formatOf } from "@destiny/node/host/export/first-line";
import { ExportError } from "@destiny/node/host/export/format";
import { describeService } from "@destiny/runtime/program/program";
import {
  checkCarried,
  KEPT_BYTES_MAX,
  KEPT_FILE_BYTES_MAX,
  keptNameOf,
  keptNamesOf,
} from "@destiny/runtime/upgrades/approval/kept-versions";
import type { ExportHead } from "./header-check.ts";

const NAME_BYTES_MAX = 64;
const FILES_MAX = 65_536;
/** The last feature level whose exports have the uploads that no command has taken. */
const UPLOADS_LEVEL_MAX = 8;

/** Whether the export of a state has the bytes of the uploads that no command has taken. */
export function hasUploads({ genesis }: ExportHead): boolean {
  return parametersOf(genesis).featureLevel <= UPLOADS_LEVEL_MAX;
}

/** The texts of version files, by their kept names. */
export type VersionTexts = ReadonlyMap<string, string>;

/** Where a new export gets its version files. */
export interface VersionSupply {
  textOf(epoch: Genesis): Promise<string | undefined>;
  readonly log?: ((line: string) => void) | undefined;
}

/** The version files for an export, the newest first. */
export async function collectVersions(head: ExportHead, supply: VersionSupply): Promise<VersionTexts> {
  const texts = new Map<string, string>();
  let bytes = DIGEST_BYTES;
  for (const [name, epoch] of [...keptNamesOf(head.epochs)].reverse().slice(0, FILES_MAX)) {
    const text = await supply.textOf(epoch);
    if (text === undefined) continue;
    bytes += 8 + name.length + Buffer.byteLength(text);
    if (bytes > KEPT_BYTES_MAX) break;
    texts.set(name, text);
  }
  const inForce = keptNameOf(head.genesis);
  if (inForce !== null && !texts.has(inForce))
    supply.log?.(
      `warning: the export lacks the code of ${describeService(head.genesis.service ?? null)}: keep that program for a restore`,
    );
  return texts;
}

/** The bytes that follow the tree. */
export function encodeVersions(texts: VersionTexts): Uint8Array {
  const out = new Writer(4_096);
  for (const [name, text] of texts) out.bytes(Buffer.from(name)).bytes(Buffer.from(text));
  const body = out.finish();
  const length = body.length + DIGEST_BYTES;
  return new Writer(length + 8).u32(length).raw(body).digest(digestOf(body)).u32(length).finish();
}

/** Decodes those bytes, without the first length. Throws {@link ExportError}. */
export function decodeVersions(bytes: Uint8Array): VersionTexts {
  const texts = unlessMalformed(() => {
    const body = bytes.subarray(0, -DIGEST_BYTES - 4);
    const input = new Reader(body);
    const end = new Reader(bytes.subarray(body.length));
    if (end.digest() !== digestOf(body) || end.u32() !== bytes.length - 4) return null;
    const text = (bytesMax: number): string => Buffer.from(input.bytes(bytesMax)).toString();
    const found = new Map<string, string>();
    while (input.remaining > 0 && found.size < FILES_MAX)
      found.set(text(NAME_BYTES_MAX), text(KEPT_FILE_BYTES_MAX));
    input.end();
    return found;
  });
  if (texts !== null) return texts;
  throw new ExportError("it has been changed: its version files do not match their digest");
}

/** Throws {@link ExportError} unless each file is the code of one of these epochs. */
export function checkVersions(texts: VersionTexts, epochs: readonly Genesis[]): void {
  const names = keptNamesOf(epochs);
  for (const [name, text] of texts) {
    const epoch = names.get(name);
    if (epoch === undefined) throw new ExportError("it has been changed: it has a version file of no epoch");
    try {
      checkCarried(text, epoch, "a version file");
    } catch (error) {
      throw new ExportError(errorText(error));
    }
  }
}

/** The version files of an export, not yet compared with any epoch. Throws {@link ExportError}. */
export function readExportedVersions(path: string): VersionTexts {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return new Map();
  const file = openSync(path, "r");
  const read = (position: number, length: number): Buffer => {
    const bytes = Buffer.alloc(length);
    readSync(file, bytes, 0, length, position);
    return bytes;
  };
  try {
    const format = formatOf(read(0, FIRST_LINE_BYTES));
    if (format === undefined || format.ending === "tree") return new Map();
    const { size } = fstatSync(file);
    const length = 4 + Math.min(new Reader(read(size - 4, 4)).u32(), KEPT_BYTES_MAX, size - 4);
    return decodeVersions(read(size - length, length));
  } catch (error) {
    throw error instanceof ExportError ? new ExportError(`${path} is refused: ${error.message}`) : error;
  } finally {
    closeSync(file);
  }
}
