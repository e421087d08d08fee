// Parsing a program's packages takes half of a replica's start, so the replica's folder keeps the outcome.

import { hash } from "node:crypto";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { INHERITED_NAMES } from "@destiny/core/service/values/inherited-members";
import { readCodeFile } from "@destiny/system/files/code-file";
import { removeDraftsOf, replaceFile } from "@destiny/system/files/replace-file";
import { loadParsers } from "../instrumentation/syntax.ts";
import { CODE_CACHE } from "../loading/code-cache.ts";
import { OWN_PACKAGES } from "../loading/source-digest.ts";
import { currentScope } from "../program/command-scope.ts";
import { isVersionFile } from "../program/version-file/version-file.ts";

/** The file's name in a replica's folder. */
export const TRANSLATIONS_FILE = "program.cache";
const CHECKSUM_LENGTH = 64;

/** The translations of a starting replica, by the digests of their kinds and sources. */
interface Translations {
  /** Undefined if the translations are not kept. */
  readonly path: string | undefined;
  readonly saved: ReadonlyMap<string, unknown>;
  readonly used: Map<string, unknown>;
}

let starting: Translations | undefined;
let translatorDigest: string | undefined;

/**
 * Lets {@link translated} use the file in a replica's folder, until {@link saveTranslations} is called. A version file is
 * translated at each start, because no digest covers the cache.
 */
export function openTranslations(directory: string | undefined, program = ""): void {
  const path =
    directory === undefined || isVersionFile(program) ? undefined : join(directory, TRANSLATIONS_FILE);
  starting ??= { path, saved: new Map(path ? entriesIn(path) : []), used: new Map() };
  if (starting.saved.size > 0) loadParsers();
}

/** The result of `translate`, which must be JSON data that depends only on `kind` and `source`. */
export function translated<T>(kind: string, source: string, translate: () => T): T {
  const key = hash("sha256", `${kind}\n${source}`);
  if (starting === undefined) return shared(key, translate);
  const result = (starting.used.get(key) ?? starting.saved.get(key) ?? shared(key, translate)) as T;
  starting.used.set(key, result);
  return result;
}

function shared<T>(key: string, translate: () => T): T {
  if (CODE_CACHE === undefined || currentScope() !== "replica") return translate();
  loadParsers();
  return CODE_CACHE.get(checksumOf(key), translate);
}

/** Replaces the file if this start has needed a further translation. The process must hold the folder's lock. */
export function saveTranslations(): void {
  if (starting === undefined) return;
  const { path, saved, used } = starting;
  starting = undefined;
  if (path === undefined || [...used.keys()].every((key) => saved.has(key))) return;
  try {
    removeDraftsOf(path);
    replaceFile(path, contentOf(used), 0o600);
  } catch {
    // A replica whose folder is read-only or full translates at each start.
  }
}

/** The content of a file with the translations that have been used since {@link openTranslations}. */
export function usedTranslations(): string | undefined {
  return starting && contentOf(starting.used);
}

function contentOf(used: Translations["used"]): string {
  const text = JSON.stringify([...used]);
  return checksumOf(text) + text;
}

/** Empty if the file is missing, damaged, from another build, or another user's while this process is root's. */
function entriesIn(path: string): [string, unknown][] {
  try {
    const content = readCodeFile(path);
    const text = content.slice(CHECKSUM_LENGTH);
    return content.startsWith(checksumOf(text)) ? JSON.parse(text) : [];
  } catch {
    return [];
  }
}

/** Also covers the code that translates, because the counts in a translation decide results. */
function checksumOf(text: string): string {
  translatorDigest ??= digestOfTranslator();
  return hash("sha256", [process.version, translatorDigest, hash("sha256", text)].join());
}

/** The name of each chunk of the build has a hash of its code. */
function digestOfTranslator(): string {
  const chunks = readdirSync(join(OWN_PACKAGES, "core", "dist", "chunks"));
  return hash("sha256", [...chunks, ...INHERITED_NAMES].join());
}
