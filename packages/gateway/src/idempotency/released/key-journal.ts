import { constants, createReadStream } from "node:fs";
import { open, rm } from "node:fs/promises";
import { createInterface } from "node:readline";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { renameDurably } from "@destiny/system/files/replace-file";
import { rewriteDurably, syncFile } from "@destiny/system/files/writing";

const FIRST_LINE = "Destiny idempotency keys, format 1";
/** The file is rewritten when it is this much larger than twice its live records. */
const SLACK_BYTES = 1_048_576;
const RECORDS_PER_WRITE = 1_000;

/** What a gateway remembers of one idempotency key. */
export interface KeyRecord {
  /** When the record was made, in milliseconds since 1970. */
  readonly at: number;
  /** The digest of the request. */
  readonly request: string;
  /** The answer, with its body in Base64. Absent while the outcome is unknown. */
  readonly answer?: {
    readonly status: number;
    readonly headers: Readonly<Record<string, string>>;
    readonly body: string;
  };
}

/**
 * The records of idempotency keys, in memory and in a file. The file has one line of JSON for each change,
 * and a key's last line counts. Changes that wait together share one sync. The file is made at the first
 * change.
 */
export class KeyJournal {
  readonly #path: string;
  /** The line of each key, in the order of their last changes. */
  readonly #lines = new Map<string, { readonly at: number; readonly text: string }>();
  #bytes = 0;
  /** Infinite if the file is missing, or if a write has failed. */
  #fileBytes = Number.POSITIVE_INFINITY;
  #unwritten: string[] = [];
  /** The write that will take `#unwritten`. */
  #nextWrite: Promise<void> | undefined;
  #lastWrite: Promise<void> = Promise.resolve();

  private constructor(path: string) {
    this.#path = path;
  }

  /**
   * Reads the file, if there is one. Rejects with {@link ConfigurationError} if the file is unreadable, or is
   * no journal.
   */
  static async open(path: string, warn: (message: string) => void): Promise<KeyJournal> {
    const journal = new KeyJournal(path);
    try {
      await journal.#read(warn);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === undefined) throw error;
      if (code !== "ENOENT")
        throw new ConfigurationError(
          `${path} cannot be read (${code}): name a file that this user may read and write`,
        );
    }
    return journal;
  }

  get size(): number {
    return this.#lines.size;
  }

  /** The size of all records. */
  get bytes(): number {
    return this.#bytes;
  }

  /** When the oldest record was made; undefined if there is none. */
  get oldest(): number | undefined {
    return this.#lines.values().next().value?.at;
  }

  get(key: string): KeyRecord | undefined {
    const line = this.#lines.get(key);
    return line && JSON.parse(line.text)[1];
  }

  /**
   * Sets a key's record, or deletes it. The change is visible at once, and durable when the promise resolves.
   */
  set(key: string, record: KeyRecord | null): Promise<void> {
    const text = JSON.stringify([key, record]);
    this.#apply(key, record, text);
    this.#unwritten.push(text);
    if (this.#nextWrite === undefined) {
      this.#nextWrite = this.#lastWrite.then(() => this.#write());
      this.#lastWrite = this.#nextWrite.catch(() => undefined);
    }
    return this.#nextWrite;
  }

  /** Forgets the records that were made before this time. They leave the file at its next rewrite. */
  forgetBefore(millis: number): void {
    for (const [key, { at }] of this.#lines) {
      if (at >= millis) return;
      this.#apply(key, null, "");
    }
  }

  #apply(key: string, record: KeyRecord | null, text: string): void {
    this.#bytes -= this.#lines.get(key)?.text.length ?? 0;
    this.#lines.delete(key);
    if (record === null) return;
    this.#lines.set(key, { at: record.at, text });
    this.#bytes += text.length;
  }

  async #read(warn: (message: string) => void): Promise<void> {
    const input = createReadStream(this.#path);
    let bytes = 0;
    let damaged = 0;
    try {
      for await (const text of createInterface({ input })) {
        if (bytes === 0 && text !== FIRST_LINE)
          throw new ConfigurationError(`${this.#path} is no file of idempotency keys: name a new file`);
        if (bytes > 0 && !this.#replay(text)) damaged += 1;
        bytes += text.length + 1;
      }
    } finally {
      input.destroy();
    }
    // A crash can tear only the last write, for which no command was sent and no answer was given.
    if (damaged > 0) warn(`${this.#path} has ${damaged} incomplete lines, which are ignored`);
    else if (bytes > 0) this.#fileBytes = bytes;
    // The last sync of the earlier process may have failed.
    await using file = await open(this.#path, "r+");
    rewriteDurably(file.fd, 0, (await file.stat()).size);
  }

  /** Applies a line of the file. Returns false if the line is no record. */
  #replay(text: string): boolean {
    try {
      const [key, record] = JSON.parse(text) as [string, KeyRecord | null];
      this.#apply(key, record, text);
      return true;
    } catch {
      return false;
    }
  }

  async #write(): Promise<void> {
    // A line break comes before each line, so a line that a crash has torn does not damage the next line.
    const text = `\n${this.#unwritten.join("\n")}`;
    const bytes = this.#fileBytes + text.length;
    this.#unwritten = [];
    this.#nextWrite = undefined;
    this.#fileBytes = Number.POSITIVE_INFINITY;
    if (bytes > 2 * this.#bytes + SLACK_BYTES) return this.#rewrite();
    await writeDurably(this.#path, constants.O_WRONLY | constants.O_APPEND, [text]);
    this.#fileBytes = bytes;
  }

  async #rewrite(): Promise<void> {
    const draft = `${this.#path}.draft`;
    const lines = Array.from(this.#lines.values(), ({ text }) => text);
    const bytes = this.#bytes;
    await rm(draft, { force: true });
    await writeDurably(draft, "wx", partsOf(lines));
    renameDurably(draft, this.#path);
    this.#fileBytes = bytes;
  }
}

async function writeDurably(path: string, flags: string | number, parts: Iterable<string>): Promise<void> {
  await using file = await open(path, flags, 0o600);
  for (const part of parts) await file.writeFile(part);
  await syncFile(file, "all");
}

function* partsOf(lines: readonly string[]): Generator<string> {
  yield FIRST_LINE;
  for (let at = 0; at < lines.length; at += RECORDS_PER_WRITE)
    yield `\n${lines.slice(at, at + RECORDS_PER_WRITE).join("\n")}`;
}
