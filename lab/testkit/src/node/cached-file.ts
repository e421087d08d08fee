import fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";

const PAGE_BYTES = 4_096;

/**
 * A model of the disk behind one real file, which plays the page cache. As on Linux, a failed sync leaves the
 * unwritten pages readable and clean. The model sees `writeSync`, `fdatasyncSync` and the methods of file handles.
 */
export class CachedFile implements Disposable {
  /** Whether the next sync that has something to write fails. */
  failsNextSync = false;
  /** Whether a write to a page that was never written fails with ENOSPC. */
  isDiskFull = false;
  /** What a loss of power would leave. */
  disk: Buffer = Buffer.alloc(0);
  readonly #path: string;
  readonly #dirty = new Set<number>();
  readonly #allocated = new Set<number>();
  readonly #restorers = new DisposableStack();

  private constructor(path: string) {
    this.#path = path;
  }

  /** Begins to model a file that does not exist yet. */
  static async at(path: string): Promise<CachedFile> {
    const model = new CachedFile(path);
    await using probe = await fs.promises.open(process.execPath);
    const handles: FileHandle = Object.getPrototypeOf(probe);
    model.#restorers.defer(syncBuiltinESMExports);
    model.#before(fs, "writeSync", (_, [fd, , , length, position]) => model.#write(fd, position, length));
    model.#before(fs, "fdatasyncSync", (_, [fd]) => model.#sync(fd));
    model.#before(handles, "write", ({ fd }, [, , length, position]) => model.#write(fd, position, length));
    model.#before(handles, "datasync", ({ fd }) => model.#sync(fd));
    syncBuiltinESMExports();
    return model;
  }

  /** Does what a failed sync does. */
  loseUnwrittenPages(): void {
    this.#dirty.clear();
  }

  [Symbol.dispose](): void {
    this.#restorers.dispose();
  }

  #before<Owner extends object>(
    owner: Owner,
    name: string,
    hook: (self: Owner, args: number[]) => void,
  ): void {
    const real = Reflect.get(owner, name) as (...args: number[]) => unknown;
    this.#restorers.defer(() => void Reflect.set(owner, name, real));
    const isAsync = owner !== fs;
    Reflect.set(owner, name, function (this: Owner, ...args: number[]) {
      const call = (): unknown => {
        hook(this, args);
        return real.apply(this, args);
      };
      return isAsync ? Promise.try(call) : call();
    });
  }

  #isModelled(fd = -1): boolean {
    return fs.fstatSync(fd).ino === fs.statSync(this.#path, { throwIfNoEntry: false })?.ino;
  }

  #write(fd?: number, position = 0, length = 0): void {
    if (!this.#isModelled(fd)) return;
    for (let page = Math.floor(position / PAGE_BYTES); page * PAGE_BYTES < position + length; page += 1) {
      if (this.isDiskFull && !this.#allocated.has(page)) throw systemError("ENOSPC");
      this.#allocated.add(page);
      this.#dirty.add(page);
    }
  }

  #sync(fd?: number): void {
    if (!this.#isModelled(fd)) return;
    if (this.failsNextSync && this.#dirty.size > 0) {
      this.failsNextSync = false;
      this.loseUnwrittenPages();
      throw systemError("EIO");
    }
    const cache = fs.readFileSync(this.#path);
    this.disk = Buffer.concat([this.disk], cache.length);
    for (const start of [...this.#dirty].map((page) => page * PAGE_BYTES))
      this.disk.subarray(start).set(cache.subarray(start, start + PAGE_BYTES));
    this.#dirty.clear();
  }
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}
