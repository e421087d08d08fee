import { closeSync, openSync, rmSync } from "node:fs";
import { writeZeroes } from "@destiny/system/files/writing";

/** A file that is filled with zeroes in the background, so that its later user need not wait for that. */
export class SpareFile {
  readonly path: string;
  readonly #fd: number;
  readonly bytes: number;
  #isReady = false;
  #isClosed = false;

  constructor(path: string, bytes: number) {
    this.path = path;
    this.bytes = bytes;
    // Unlink the old file instead of overwriting it, because another process may still be writing to it.
    rmSync(path, { force: true });
    this.#fd = openSync(path, "wx+", 0o600);
    this.#fill().catch(() => this.#abandon());
  }

  /** Transfers ownership of the file descriptor to the caller; null if the file is not ready or is closed. */
  take(): number | null {
    if (!this.#isReady || this.#isClosed) return null;
    this.#isClosed = true;
    return this.#fd;
  }

  /** Closes the file unless it was taken. The file stays on disk until the next spare file replaces it. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#isReady) closeSync(this.#fd);
  }

  /** Gives up after a write error. `take` then returns null, and the caller must allocate its own file. */
  #abandon(): void {
    this.#isClosed = true;
    closeSync(this.#fd);
  }

  async #fill(): Promise<void> {
    await writeZeroes(this.#fd, { start: 0, end: this.bytes }, () => !this.#isClosed);
    if (this.#isClosed) closeSync(this.#fd);
    else this.#isReady = true;
  }
}
