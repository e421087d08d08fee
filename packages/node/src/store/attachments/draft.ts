import { open, rm } from "node:fs/promises";
import { dirname } from "node:path";
import type { ByteParts } from "@destiny/client/attachments/object";
import { renameInBackground, writeAllAt } from "@destiny/system/files/background-writing";
import { makeFolder, syncFile } from "@destiny/system/files/writing";
import { countSpentBuffers } from "@destiny/system/process/spent-buffers";
import { PACKED_BYTES_MAX } from "./pack.ts";

/** The bytes between two syncs. One sync of a large file would delay the log's syncs on the same disk. */
const SYNC_BYTES = 4_194_304;
/** Two syncs run at a time, which leaves two of Node's four threads for files to the log. */
const lanes: Promise<unknown>[] = [Promise.resolve(), Promise.resolve()];

/** Runs a sync in its turn. */
export function inLane(sync: () => Promise<void>): Promise<void> {
  const done = Promise.resolve(lanes.shift()).then(sync);
  lanes.push(done.catch(() => undefined));
  return done;
}

/** What a draft needs beside its names. */
export interface DraftParts {
  /** Stores a small object in place of a file. With this function, such an object waits in memory. */
  readonly pack?: ((object: Uint8Array) => Promise<void>) | undefined;
  /** Asked before each write, because other drafts fill the disk too. */
  readonly hasRoom?: (() => boolean) | undefined;
  /** `isInDoubt` says that the file may have its name, although the commit has failed. */
  readonly onDiscarded: (isInDoubt: boolean) => void;
}

/**
 * A file that is being written under a temporary name. Its operations run in their order, and all fail after
 * one has failed. It holds no descriptor between them, so an abandoned upload costs none.
 */
export class Draft {
  readonly target: string;
  readonly #path: string;
  readonly #parts: DraftParts;
  /** The content, as long as it can go into a pack. */
  #small: Uint8Array | undefined;
  #last: Promise<void> = Promise.resolve();
  #exists = false;
  #isDiscarded = false;
  #unsyncedBytes = 0;

  constructor(path: string, target: string, parts: DraftParts) {
    this.target = target;
    this.#path = path;
    this.#parts = parts;
    this.#small = parts.pack && new Uint8Array(0);
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    return this.#queue(async () => {
      if (this.#parts.hasRoom?.() === false) throw new Error("the disk has only its reserve left");
      const small = this.#small;
      const end = position + bytes.length;
      if (small !== undefined && end <= PACKED_BYTES_MAX) {
        this.#small = new Uint8Array(Math.max(small.length, end));
        this.#small.set(small);
        return this.#small.set(bytes, position);
      }
      this.#small = undefined;
      if (small?.length) await this.#writeFile(small, 0);
      await this.#writeFile(bytes, position);
    });
  }

  /** Makes the file durable under the target's name. */
  commit(): Promise<void> {
    return this.#queue(async () => {
      if (this.#small !== undefined) return await this.#parts.pack?.(this.#small);
      makeFolder(dirname(this.target));
      await inLane(() => renameInBackground(this.#path, this.target));
      this.#exists = false;
    });
  }

  /** Writes the whole file and commits it, or else discards it. */
  async fill(parts: ByteParts): Promise<void> {
    try {
      let position = 0;
      for await (const part of parts) {
        await this.write(part, position);
        position += part.length;
      }
      await this.commit();
    } finally {
      await this.discard();
    }
  }

  /** Waits for the running operation, and deletes the file unless it is committed. */
  async discard(): Promise<void> {
    this.#isDiscarded = true;
    await this.#last.catch(() => undefined);
    if (this.#exists) await rm(this.#path, { force: true });
    this.#parts.onDiscarded(this.#exists);
  }

  async #writeFile(bytes: Uint8Array, position: number): Promise<void> {
    if (!this.#exists) makeFolder(dirname(this.#path));
    const file = await open(this.#path, this.#exists ? "r+" : "wx", 0o600);
    this.#exists = true;
    try {
      await writeAllAt(file, bytes, position);
      countSpentBuffers(bytes.length);
      this.#unsyncedBytes += bytes.length;
      if (this.#unsyncedBytes < SYNC_BYTES) return;
      this.#unsyncedBytes = 0;
      await inLane(() => syncFile(file));
    } finally {
      await file.close();
    }
  }

  #queue(operation: () => Promise<void>): Promise<void> {
    this.#last = this.#last.then(() => {
      if (this.#isDiscarded) throw new DiscardedError("the draft is discarded");
      return operation();
    });
    return this.#last;
  }
}

/** A write came after an erasure, or after the replica has stopped. */
export class DiscardedError extends Error {}
