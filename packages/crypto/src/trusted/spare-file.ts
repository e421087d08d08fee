import { closeSync, openSync, rmSync } from "node:fs";
import { writeZeroes } from "../files/writing.ts";

/** A file of zeroes on the disk, made on another thread and a little at a time: whoever takes it need not wait for them. */
export class SpareFile {
  readonly path: string;
  readonly #fd: number;
  readonly bytes: number;
  #isReady = false;
  #isClosed = false;

  constructor(path: string, bytes: number) {
    this.path = path;
    this.bytes = bytes;
    // Not over what another process may still write to.
    rmSync(path, { force: true });
    this.#fd = openSync(path, "wx+", 0o600);
    this.#fill().catch(() => this.#abandon());
  }

  /** Its descriptor, which is the caller's from now on; null if it is not ready. */
  take(): number | null {
    if (!this.#isReady || this.#isClosed) return null;
    this.#isClosed = true;
    return this.#fd;
  }

  /** Lets go of it, unless it was taken. The next one takes its place. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#isReady) closeSync(this.#fd);
  }

  /** It could not be written. Whoever needs the space and has none finds out for himself. */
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
