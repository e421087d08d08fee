import { createHash } from "node:crypto";
import { createReadStream, statSync } from "node:fs";
import { TextDecoder } from "node:util";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { isThere } from "@destiny/system/files/read-text";
import { Failure, UsageError } from "../../output/failure.ts";

const BLOCK_BYTES = 65_536;

/** Throws a {@link UsageError} unless the path names a regular file. */
export function checkIsFile(path: string): void {
  if (!isThere(path)) throw new UsageError(`${path} is missing: name a file of CSV or JSON Lines`);
  if (!statSync(path).isFile())
    throw new UsageError(`${path} is no regular file: save the rows in one, because they are read twice`);
}

/** A text file that is read several times. Each reading gives the same text, or fails before any other. */
export class SourceFile {
  readonly path: string;
  readonly #encoding: string | undefined;
  readonly #blockDigests: string[] = [];

  constructor(path: string, encoding?: string) {
    checkIsFile(path);
    this.path = path;
    this.#encoding = encoding;
  }

  /** The text of the first block. */
  async beginning(): Promise<string> {
    for await (const text of this.texts()) return text;
    return "";
  }

  async *texts(): AsyncGenerator<string> {
    const decoder = this.#newDecoder();
    let index = 0;
    for await (const block of createReadStream(this.path, { highWaterMark: BLOCK_BYTES })) {
      this.#compare(index++, createHash("sha256").update(block).digest("base64"));
      yield this.#decode(decoder, block);
    }
    this.#compare(index, "end");
    yield this.#decode(decoder);
  }

  #compare(index: number, digest: string): void {
    this.#blockDigests[index] ??= digest;
    if (this.#blockDigests[index] !== digest)
      throw new Failure(`${this.path} has changed since it was checked: put the checked file back`);
  }

  #newDecoder(): TextDecoder {
    try {
      return new TextDecoder(this.#encoding, { fatal: true });
    } catch {
      throw new UsageError(`--encoding ${this.#encoding} is unknown: give one such as windows-1252`);
    }
  }

  #decode(decoder: TextDecoder, block?: Buffer): string {
    const text = unlessFailing(() => decoder.decode(block, { stream: block !== undefined }));
    // A zero byte is valid in most encodings, but no text has one.
    if (text !== undefined && !text.includes("\0")) return text;
    throw new UsageError(
      `${this.path} is not text in ${decoder.encoding}: name its encoding, such as --encoding windows-1252 for Excel's CSV in western Europe and America, or --encoding utf-16 for its Unicode text. Save a workbook as CSV`,
    );
  }
}
