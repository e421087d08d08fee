import { open, rm } from "node:fs/promises";
import type { ByteParts } from "@destiny/client/attachments/object";
import { renameInBackground, writeAllAt } from "@destiny/system/files/background-writing";
import { countSpentBuffers } from "@destiny/system/process/spent-buffers";

/** The bytes between two syncs. One sync of a large file would delay the log's syncs on the same disk. */
const SYNC_BYTES = 4_194_304;
/** Two syncs run at a time, which leaves two of Node's four threads for files to the log. */
const lanes: Promise<unknown>[] = [Promise.resolve(), Promise.resolve()];

function inLane(sync: () => Promise<void>): Promise<void> {
  const done = Promise.resolve(lanes.shift()).then(sync);
  lanes.push(done.catch(() => undefined));
  return done;
}

/**
 * A file that is being written under a temporary name. Its operations run in their order, and all fail after
 * one has failed. It holds no descriptor between them, so an abandoned upload costs none.
 */
export class Draft {
  readonly target: string;
  readonly #path: string;
  readonly #onDiscarded: () => void;
  #last: Promise<void> = Promise.resolve();
  #exists = false;
  #isDiscarded = false;
  #unsyncedBytes = 0;

  constructor(path: string, target: string, onDiscarded: () => void) {
    this.target = target;
    this.#path = path;
    this.#onDiscarded = onDiscarded;
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    return this.#queue(async () => {
      const file = await open(this.#path, this.#exists ? "r+" : "wx", 0o600);
      this.#exists = true;
      try {
        await writeAllAt(file, bytes, position);
        countSpentBuffers(bytes.length);
        this.#unsyncedBytes += bytes.length;
        if (this.#unsyncedBytes < SYNC_BYTES) return;
        this.#unsyncedBytes = 0;
        await inLane(() => file.datasync());
      } finally {
        await file.close();
      }
    });
  }

  /** Makes the file durable under the target's name. */
  commit(): Promise<void> {
    return this.#queue(async () => {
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
    this.#onDiscarded();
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
