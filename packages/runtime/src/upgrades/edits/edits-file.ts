import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readCodeFile } from "@destiny/system/files/code-file";
import { replaceFile } from "@destiny/system/files/replace-file";
import type { ProgramModule } from "../../loading/program-trace.ts";

/** One state of a service's files. */
export interface SavedCode {
  /** The digest of the whole program. */
  readonly digest: string;
  /**
   * The `programDigest` of the epochs that run this code. It differs from `digest` for code that was in force
   * before `--watch` began.
   */
  readonly named: string | undefined;
  /** The modules outside installed packages, the entry first. */
  readonly modules: readonly ProgramModule[];
  /** The same with the modules of packages. A stored file may lack it. */
  readonly allModules?: readonly ProgramModule[];
}

/** The file from which the replicas of `destiny up --watch` load their service. */
export interface EditsFile {
  /** The path of the service's module. */
  readonly program: string;
  /** Whether the cluster has started with the first of the codes. */
  readonly hasStarted: boolean;
  /** The code in force, and then the edits that may come into force. */
  readonly codes: readonly SavedCode[];
  /** No edit that is in force or pending begins a later epoch than this. */
  readonly editEpoch: number;
}

/** The file of edits in a cluster's folder. */
export function editsFileOf(directory: string): string {
  return join(directory, "watched-code.json");
}

/**
 * Throws {@link ConfigurationError} if an edit may end this epoch. A replica without the saved code would
 * then convert the state differently from one that has applied the edit.
 */
export function checkNoOpenEdit(directory: string, { epoch = 0 }: { epoch?: number | undefined }): void {
  let edits: EditsFile;
  try {
    edits = JSON.parse(readFileSync(editsFileOf(directory), "utf8"));
  } catch {
    // Only a cluster that has run with `--watch` has the file.
    return;
  }
  if (edits.editEpoch > epoch)
    throw new ConfigurationError(
      `an edit of ${edits.program} was interrupted, and only the saved code can complete it: ` +
        "run destiny up --watch with that program and without --accept-changed-results",
    );
}

/** Reads the file. Throws if it is missing or no JSON. */
export function readEdits(path: string): EditsFile {
  return JSON.parse(readCodeFile(path));
}

/** Replaces the file, atomically and durably. */
export function writeEdits(path: string, edits: EditsFile): void {
  replaceFile(path, JSON.stringify(edits), 0o600);
}
