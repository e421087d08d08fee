import { hash } from "node:crypto";
import { closeSync, constants, createReadStream, openSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { errorText } from "@destiny/core/kernel/thrown";
import { appendDurably, syncDirectory } from "@destiny/system/files/writing";
import { Failure } from "../../output/failure.ts";

const ENDING = ".imported";
const APPEND = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NOFOLLOW;

/** The notes in a folder about imports into one command of one cluster: a file for each import. */
export class FolderNotes {
  readonly #folder: string;
  readonly #prefix: string;
  readonly #mode: number;
  /** For each file, the bytes that this process has read. */
  readonly #positions = new Map<string, number>();

  /** New files get the permissions of the sheet `source`. */
  constructor(folder: string, scope: string, source: string) {
    this.#folder = folder;
    this.#prefix = `destiny-${hash("sha256", scope).slice(0, 12)}-`;
    this.#mode = (statSync(source).mode & 0o666) | 0o600;
  }

  /** Reads the notes that this process has not read yet, some at a time. */
  async *read(exceptRun?: string): AsyncGenerator<string[]> {
    const own = exceptRun && this.#pathOf(exceptRun);
    const names = readdirSync(this.#folder).filter(
      (name) => name.startsWith(this.#prefix) && name.endsWith(ENDING),
    );
    try {
      for (const path of names.map((name) => join(this.#folder, name)))
        if (path !== own) yield* this.#linesOf(path);
    } catch (error) {
      throw new Failure(
        `the rows of an earlier import cannot be read (${errorText(error)}): make that file readable`,
      );
    }
  }

  append(run: string, text: string): void {
    const path = this.#pathOf(run);
    const file = openSync(path, APPEND, this.#mode);
    try {
      // The first line feed ends a line that a kill has torn.
      appendDurably(file, `\n${text}\n`);
    } finally {
      closeSync(file);
    }
    if (this.#positions.has(path)) return;
    syncDirectory(this.#folder);
    this.#positions.set(path, 0);
  }

  async *#linesOf(path: string): AsyncGenerator<string[]> {
    let start = this.#positions.get(path) ?? 0;
    let rest = Buffer.alloc(0);
    if (statSync(path).size <= start) return;
    for await (const chunk of createReadStream(path, { start })) {
      const bytes = Buffer.concat([rest, chunk]);
      const end = bytes.lastIndexOf("\n") + 1;
      start = start + end;
      rest = bytes.subarray(end);
      this.#positions.set(path, start);
      yield bytes.toString("utf8", 0, end).split("\n").filter(Boolean);
    }
  }

  #pathOf(run: string): string {
    return join(this.#folder, `${this.#prefix}${hash("sha256", run).slice(0, 12)}${ENDING}`);
  }
}
