import { closeSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { type ReadSource, ReadTopic } from "@destiny/core/replica/base/read-source";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import type { PeakRecord } from "@destiny/runtime/determinism/output/work-peaks";
import { keptFile } from "@destiny/runtime/upgrades/approval/kept-versions";

/** The size of a piece of a version file: 256 KiB. A shorter piece is the last one. */
export const PIECE_BYTES = 262_144;

/** The name under which a replica serves the entries that an upgrade waits for, one a line. */
export const UNFIT_NAME = "unfit";

/** The names under which a replica serves why the next version has failed in a trial, or at the switch. */
export const CAUSE_NAMES = { trial: "trial-cause", switch: "switch-cause" } as const;

/** The name under which a replica serves its {@link WorkReport}, as JSON. */
export const WORK_NAME = "work";

/** The name under which a replica serves the founding data as JSON, if it has that data. */
export const FOUNDING_NAME = "founding";

/** The costliest calls of the running version. */
export interface WorkReport extends Partial<PeakRecord> {
  /** The limit of work of each version that the replica has. Null for a version without a limit. */
  readonly limits: Readonly<Record<string, number | null>>;
  /** For the running version and later ones, the names under which it takes calls. */
  readonly functions: Readonly<Record<string, readonly string[]>>;
}

/** What a replica serves besides its files. */
export interface ServedReports {
  readonly unfit: () => readonly string[];
  readonly causes: () => Readonly<Record<keyof typeof CAUSE_NAMES, string | null>>;
  readonly work: () => WorkReport;
  readonly founding?: Json | undefined;
}

/** Asks for the piece of a kept version file that begins at `offset`. */
export function encodePieceRequest(name: string, offset: number): Uint8Array {
  return new Writer(4 + name.length).u32(offset).raw(Buffer.from(name)).finish();
}

/** Serves the version files in a replica's folder. A file that the replica lacks has no bytes. */
export function versionSource(
  directory: string,
  allows: ReadSource["allows"],
  reports?: ServedReports,
): ReadSource {
  return {
    topic: ReadTopic.Versions,
    isUncertified: true,
    allows,
    resolve(request) {
      decodePieceRequest(request);
      return request;
    },
    answer(question) {
      const { name, offset } = decodePieceRequest(question);
      const pieceOf = (text = ""): Uint8Array => Buffer.from(text).subarray(offset, offset + PIECE_BYTES);
      if (name === UNFIT_NAME) return pieceOf(reports?.unfit().join("\n"));
      if (name === CAUSE_NAMES.trial) return pieceOf(reports?.causes().trial ?? "");
      if (name === CAUSE_NAMES.switch) return pieceOf(reports?.causes().switch ?? "");
      if (name === WORK_NAME) return pieceOf(JSON.stringify(reports?.work()));
      if (name === FOUNDING_NAME) return pieceOf(JSON.stringify(reports?.founding));
      return readPiece(join(directory, keptFile(name)), offset);
    },
  };
}

function decodePieceRequest(request: Uint8Array): { name: string; offset: number } {
  const input = new Reader(request);
  const offset = input.u32();
  const name = Buffer.from(input.raw(input.remaining)).toString();
  if (!/^[a-z0-9-]{1,64}$/.test(name)) throw new DecodeError("no name of a version file");
  return { name, offset };
}

function readPiece(path: string, offset: number): Uint8Array {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const piece = new Uint8Array(PIECE_BYTES);
    return piece.subarray(0, readSync(file, piece, 0, PIECE_BYTES, offset));
  } catch {
    return new Uint8Array(0); // The reader also asks the other replicas.
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
