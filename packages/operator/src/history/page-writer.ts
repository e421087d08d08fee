import { closeSync, constants, ftruncateSync, openSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import { comparePositions, type Position, START } from "@destiny/node/host/history/questions";
import { tryLockFile } from "@destiny/node/store/file/directory-lock";
import { makeFolder, rewriteDurably, syncDirectory, syncNow, writeAll } from "@destiny/system/files/writing";
import {
  decodeHead,
  encodeHead,
  encodePage,
  fileName,
  fileNumbersIn,
  HEAD_FILE,
  type Head,
  type Page,
  pageAt,
  type StoredPage,
} from "./page-files.ts";

/** A file of this size gets no further page: 32 MiB. */
const FILE_BYTES = 33_554_432;

/** Appends certified pages to the files of a follower's folder, which it locks. */
export class PageWriter {
  readonly #dir: string;
  readonly #fileBytes: number;
  readonly #headFd: number;
  /**
   * The head file as it was when the folder was opened. If files of pages were deleted, the head is not
   * overwritten until the pages have reached it again.
   */
  #headAtOpening: Head | null = null;
  #file: { readonly number: number; readonly fd: number; bytes: number } | null = null;
  #end: Position = START;

  private constructor(dir: string, headFd: number, fileBytes: number) {
    this.#dir = dir;
    this.#headFd = headFd;
    this.#fileBytes = fileBytes;
  }

  /**
   * Opens or creates a folder, and removes a torn tail. `isOurs` gets the last page, and tells whether the
   * folder is the cluster's.
   * @throws ConfigurationError when the folder is in use, is damaged, or has other files or the history of
   * another cluster
   */
  static async open(
    dir: string,
    isOurs: (page: Page) => Promise<boolean>,
    fileBytes: number = FILE_BYTES,
  ): Promise<PageWriter> {
    const writer = new PageWriter(dir, openHead(dir), fileBytes);
    try {
      if (!tryLockFile(writer.#headFd))
        throw new ConfigurationError(`another follower writes to ${dir}: stop it, or choose another folder`);
      await writer.#resume(isOurs);
      return writer;
    } catch (error) {
      writer.close();
      throw error;
    }
  }

  /** The position after the last page. */
  get end(): Position {
    return this.#end;
  }

  /** Makes the next page begin at a later slot. Only for a folder that has nothing but the genesis. */
  beginAt(slot: number): void {
    this.#end = { slot, offset: 0 };
  }

  /** Makes a page that begins at `end` durable. */
  append(page: Page): void {
    const bytes = encodePage(page);
    try {
      const file =
        this.#file !== null && this.#file.bytes < this.#fileBytes ? this.#file : this.#startNextFile();
      writeAll(file.fd, bytes, file.bytes);
      syncNow(file.fd);
      file.bytes += bytes.length;
      this.#end = page.to;
      // The head file needs no sync: after a crash, an older head still names pages that are durable.
      this.#writeHead();
    } catch (error) {
      const reason = errorText(error);
      throw new Error(`${this.#dir} cannot be written (${reason}): mend that, and follow again to continue`, {
        cause: error,
      });
    }
  }

  close(): void {
    if (this.#file !== null) closeSync(this.#file.fd);
    this.#file = null;
    closeSync(this.#headFd);
  }

  async #resume(isOurs: (page: Page) => Promise<boolean>): Promise<void> {
    this.#headAtOpening = decodeHead(readFileSync(this.#headFd));
    const numbers = fileNumbersIn(this.#dir);
    const gap = numbers.findIndex((number, index) => number !== index + 1);
    if (gap >= 0) throw this.#damagedFolderError(gap + 1, "is missing");
    let number = numbers.length;
    let last = this.#lastPageOf(number);
    // A crash can leave a new file without a whole page.
    if (last === null && number > 0) {
      number -= 1;
      last = this.#lastPageOf(number);
      if (last === null && number > 0) throw this.#damagedFolderError(number, "is damaged");
    }
    if (last !== null && !(await isOurs(last)))
      throw new ConfigurationError(`${this.#dir} has the history of another cluster: choose another folder`);

    if (number < numbers.length) rmSync(join(this.#dir, fileName(numbers.length)));
    if (last !== null) {
      this.#file = { number, fd: openSync(join(this.#dir, fileName(number)), "r+"), bytes: last.end };
      ftruncateSync(this.#file.fd, last.end);
      // Each page is synced before the next, so only the sync of the last one can have failed.
      rewriteDurably(this.#file.fd, last.start, last.end);
      this.#end = last.to;
    }
    if (this.#headAtOpening === null) ftruncateSync(this.#headFd, 0);
    this.#writeHead();
    syncNow(this.#headFd);
    syncDirectory(this.#dir);
  }

  /**
   * The last whole page of a file. Throws if the bytes after that page are more than a torn tail, because
   * they were once durable.
   */
  #lastPageOf(number: number): StoredPage | null {
    if (number === 0) return null;
    const bytes = readFileSync(join(this.#dir, fileName(number)));
    let last: StoredPage | null = null;
    for (let page = pageAt(bytes, 0); page?.isIntact === true; page = pageAt(bytes, page.end)) last = page;
    const head = this.#headAtOpening;
    if ((last?.end ?? 0) === bytes.length || head === null || number > head.file) return last;
    if (last !== null && comparePositions(last.to, head.end) >= 0) return last;
    throw this.#damagedFolderError(number, `is damaged after byte ${last?.end ?? 0}`);
  }

  #damagedFolderError(number: number, what: string): ConfigurationError {
    return new ConfigurationError(
      `${join(this.#dir, fileName(number))} ${what}. Restore the file from a copy. Or move this file and all later ones away: ` +
        "the follower then fetches their slots again, if the replicas still have them",
    );
  }

  #startNextFile(): { readonly number: number; readonly fd: number; bytes: number } {
    const number = (this.#file?.number ?? 0) + 1;
    const fd = openSync(join(this.#dir, fileName(number)), "wx", 0o600);
    if (this.#file !== null) closeSync(this.#file.fd);
    this.#file = { number, fd, bytes: 0 };
    syncDirectory(this.#dir);
    return this.#file;
  }

  #writeHead(): void {
    if (this.#headAtOpening !== null && comparePositions(this.#end, this.#headAtOpening.end) < 0) return;
    writeAll(this.#headFd, encodeHead({ end: this.#end, file: this.#file?.number ?? 0 }), 0);
  }
}

function openHead(dir: string): number {
  try {
    makeFolder(dir, 0o777);
    const names = readdirSync(dir).filter((name) => !name.startsWith(".") && name !== "lost+found");
    if (names.length === 0 || names.includes(HEAD_FILE) || fileNumbersIn(dir).length > 0)
      return openSync(join(dir, HEAD_FILE), constants.O_RDWR | constants.O_CREAT, 0o600);
  } catch (error) {
    const reason = errorText(error);
    throw new ConfigurationError(`${dir} cannot be written (${reason}): choose another folder`);
  }
  throw new ConfigurationError(`${dir} has other files than a history: choose a new or empty folder`);
}
