import { writeFileSync, writeSync } from "node:fs";
import { Reader } from "@destiny/core/wire/reader";
import { firstLineOf } from "@destiny/node/host/export/first-line";
import type { ExportHeader } from "@destiny/node/host/export/format";
import { exportChunks, type StoredTree } from "@destiny/node/host/export/tree-frames";
import { replaceFileBy } from "@destiny/system/files/replace-file";
import { writeErrorOf } from "./export-file.ts";
import { absentMarksOf } from "./exported-attachments.ts";
import { encodeVersions } from "./exported-versions.ts";
import { TreeCheck } from "./tree-check.ts";

/** A header whose last handover vouches for the state. */
type HandedOver = Omit<ExportHeader, "anchor" | "word">;

/**
 * Writes the state with which an epoch begins as an export, without reading that epoch's description. A history
 * has no bytes of attachments, so the export marks them as absent. Throws `ConfigurationError`.
 */
export function saveHandedOverState(path: string, header: HandedOver, tree: StoredTree): void {
  const check = new TreeCheck(header.state);
  const chunks = exportChunks({ ...header, anchor: null, word: null }, tree);
  const write = (file: number): void => {
    writeFileSync(file, chunks.next().value);
    for (const chunk of chunks) {
      for (const frames = new Reader(chunk); frames.remaining > 0;) check.add(frames.bytes(chunk.length));
      writeFileSync(file, chunk);
    }
    const taken = check.attachments.filter(({ isTaken }) => isTaken);
    if (taken.length === 0) return;
    writeFileSync(file, Buffer.concat([absentMarksOf(taken), encodeVersions(new Map())]));
    const line = firstLineOf({ hasSortedTree: check.hasSortedTree, ending: "attachments" });
    writeSync(file, line, 0, line.length, 0);
  };
  try {
    replaceFileBy(path, write, 0o600);
  } catch (error) {
    throw error instanceof Error && "syscall" in error ? writeErrorOf(path, error) : error;
  }
}
