import { readFileSync } from "node:fs";
import { replaceFile } from "@destiny/system/files/replace-file";
import type { ProgramModule } from "./loading/program-trace.ts";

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
}

/** The file from which the replicas of `destiny up --watch` load their service. */
export interface EditsFile {
  /** The path of the service's module. */
  readonly program: string;
  /** Whether the cluster has started with the first of the codes. */
  readonly hasStarted: boolean;
  /** The code in force, and then the edits that may come into force. */
  readonly codes: readonly SavedCode[];
}

/** Reads the file. Throws if it is missing or no JSON. */
export function readEdits(path: string): EditsFile {
  return JSON.parse(readFileSync(path, "utf8"));
}

/** Replaces the file, atomically and durably. */
export function writeEdits(path: string, edits: EditsFile): void {
  replaceFile(path, JSON.stringify(edits), 0o600);
}
