import { closeSync, constants, existsSync, openSync, readdirSync, readSync, statSync } from "node:fs";
import { type FileHandle, open, rm } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { FalseBytesError, ObjectVerifier, objectBytes } from "@destiny/client/attachments/object";
import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { fromDigest } from "@destiny/core/wire/reader";
import { syncPath, writeAllAt } from "@destiny/system/files/background-writing";
import { makeFolder, noteRewritten, syncFile } from "@destiny/system/files/writing";
import { countSpentBuffers } from "@destiny/system/process/spent-buffers";
import { isDamage, isFull } from "./damage.ts";
import { inLane } from "./draft.ts";
import {
  BLOCK_BYTES,
  changedRuns,
  DIRECTORY_BYTES,
  encodeEntry,
  freePlaceIn,
  type Place,
  packWithout,
  placesOf,
  type Run,
  runsToRewrite,
} from "./pack.ts";

const PREFIX = "pack";

/** What this process knows of a pack. */
interface Known {
  /** No longer object fits. */
  roomBytes: number;
  /** Whether this process has made the whole file durable. Otherwise the disk may lack bytes that can be read. */
  isSynced: boolean;
  /** Whether free bytes may be those of an interrupted write. A new entry over them would keep them from an erasure. */
  mayHaveRemains: boolean;
  /** The checksum of the directory when all free bytes were durably zero; undefined after a write. */
  cleanAt?: number | undefined;
}

type Write = readonly [position: number, bytes: Uint8Array];

/**
 * A folder of packs. A pack's name ends with the first digits, in base 4, of the ids that it may hold. An object
 * goes into the pack with the shortest such name that has room. So a search reads about seven directories among
 * a million objects, and memory holds nothing for an object.
 */
export class Packs {
  readonly #folder: string;
  readonly #directory = Buffer.alloc(DIRECTORY_BYTES);
  #listed: Map<string, Known> | undefined;
  #longestName = 0;
  #isFolderSynced = false;
  #last: Promise<unknown> = Promise.resolve();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** The verified object; undefined if it is missing or damaged. */
  get(id: Digest): Uint8Array | undefined {
    return this.#find(id)?.object;
  }

  /** Whether a pack has the object, whole or damaged. */
  lists(id: Digest): boolean {
    return this.#packsFor(id).some((name) => this.#placesOf(name, id).length > 0);
  }

  async hasDurably(id: Digest): Promise<boolean> {
    const name = this.#find(id)?.name;
    if (name === undefined) return false;
    if (!(this.#known.get(name)?.isSynced && this.#isFolderSynced))
      await this.#queue(() => this.#write(name, []));
    return true;
  }

  /** Durably stores a verified object of at most `PACKED_BYTES_MAX` bytes. */
  add(id: Digest, object: Uint8Array): Promise<void> {
    return this.#queue(async () => {
      const found = this.#find(id);
      if (found !== undefined) return await this.#write(found.name, []);
      for (const name of namesFor(id)) {
        const free = this.#placeFor(name, object.length);
        if (free === undefined) continue;
        if (this.#note(name).mayHaveRemains) await this.#clean(name, []);
        const entry = encodeEntry(id, free);
        return await this.#write(name, [
          [free.offset, object],
          [free.entry, entry],
        ]).catch((error: unknown) => {
          // The free bytes may lie in an unreadable block, so the next attempt takes another pack.
          if (isDamage(error)) this.#note(name).roomBytes = 0;
          this.#note(name).mayHaveRemains = true;
          throw error;
        });
      }
    });
  }

  /** Durably overwrites these objects with zeros, which takes no free block or inode. */
  remove(ids: readonly Digest[]): Promise<void> {
    return this.#queue(async () => {
      const idsByPack = new Map<string, Digest[]>();
      for (const id of ids)
        for (const name of this.#packsFor(id)) idsByPack.set(name, [...(idsByPack.get(name) ?? []), id]);
      for (const [name, some] of idsByPack) if (!this.#isCleanOf(name, some)) await this.#clean(name, some);
      await this.#syncFolder();
    });
  }

  get #known(): Map<string, Known> {
    if (this.#listed !== undefined) return this.#listed;
    const names = existsSync(this.#folder) ? readdirSync(this.#folder) : [];
    this.#listed = new Map();
    for (const name of names) this.#note(name);
    return this.#listed;
  }

  #note(name: string): Known {
    const known = this.#known.get(name) ?? {
      roomBytes: Number.POSITIVE_INFINITY,
      isSynced: false,
      mayHaveRemains: existsSync(join(this.#folder, name)),
    };
    this.#known.set(name, known);
    this.#longestName = Math.max(this.#longestName, name.length);
    return known;
  }

  /** The packs that may hold an object, with the longest name first: most objects are there. */
  #packsFor(id: Digest): string[] {
    const known = this.#known;
    const names: string[] = [];
    for (const name of namesFor(id)) {
      if (name.length > this.#longestName) break;
      if (known.has(name)) names.unshift(name);
    }
    return names;
  }

  #find(id: Digest): { name: string; object: Uint8Array } | undefined {
    for (const name of this.#packsFor(id))
      for (const { offset, length } of this.#placesOf(name, id)) {
        const object = this.#read(name, new Uint8Array(length), offset);
        if (object !== undefined && isObjectOf(id, object)) return { name, object };
      }
    return undefined;
  }

  #placeFor(name: string, length: number): Place | undefined {
    const known = this.#note(name);
    const directory = known.roomBytes < length ? undefined : this.#read(name, this.#directory, 0);
    if (directory === undefined) return undefined;
    const free = freePlaceIn(directory);
    known.roomBytes = free.length;
    return free.length < length ? undefined : { ...free, length };
  }

  #placesOf(name: string, id: Digest): Place[] {
    const directory = this.#read(name, this.#directory, 0);
    return directory === undefined ? [] : placesOf(directory, id);
  }

  /** What the file lacks reads as zeros. Undefined if the disk cannot read the bytes. */
  #read<Bytes extends Uint8Array>(name: string, bytes: Bytes, position: number): Bytes | undefined {
    let file: number | undefined;
    try {
      file = openSync(join(this.#folder, name), "r");
      // A read that is cut short by an unreadable block fails only when it is continued.
      let length = 0;
      for (let more = 1; more > 0 && length < bytes.length; length += more)
        more = readSync(file, bytes, length, bytes.length - length, position + length);
      return bytes.fill(0, length);
    } catch (error) {
      if (!isDamage(error)) throw error;
      return Object(error).code === "ENOENT" ? bytes.fill(0) : undefined;
    } finally {
      if (file !== undefined) closeSync(file);
    }
  }

  /** An unreadable block reads as zeros. It may hold erased bytes, so it must be overwritten as a whole. */
  #readAll(name: string): { pack: Buffer; unreadable: Run[] } {
    const size = statSync(join(this.#folder, name), { throwIfNoEntry: false })?.size ?? 0;
    const whole = this.#read(name, Buffer.alloc(size), 0);
    if (whole !== undefined) return { pack: whole, unreadable: [] };
    const blocks = Array.from({ length: Math.ceil(size / BLOCK_BYTES) }, (_, index) =>
      this.#read(name, Buffer.alloc(BLOCK_BYTES), index * BLOCK_BYTES),
    );
    return {
      pack: Buffer.concat(blocks.map((block) => block ?? Buffer.alloc(BLOCK_BYTES))),
      unreadable: blocks.flatMap((block, index) =>
        block ? [] : [{ start: index * BLOCK_BYTES, end: (index + 1) * BLOCK_BYTES }],
      ),
    };
  }

  #isCleanOf(name: string, ids: readonly Digest[]): boolean {
    const directory = this.#read(name, this.#directory, 0);
    if (directory === undefined || crc32(directory) !== this.#note(name).cleanAt) return false;
    return ids.every((id) => placesOf(directory, id).length === 0);
  }

  async #clean(name: string, ids: readonly Digest[]): Promise<void> {
    const path = join(this.#folder, name);
    const { pack, unreadable } = this.#readAll(name);
    const cleaned = packWithout(pack, ids);
    countSpentBuffers(2 * pack.length);
    if (cleaned === null) {
      this.#isFolderSynced = false;
      await rm(path, { force: true });
      this.#known.delete(name);
      return;
    }
    const runs = [...unreadable, ...changedRuns(pack, cleaned)];
    if (runs.length > 0) this.#note(name).roomBytes = Number.POSITIVE_INFINITY;
    await this.#write(
      name,
      runs.map(({ start, end }) => [start, cleaned.subarray(start, end)]),
    );
    this.#note(name).cleanAt = crc32(cleaned.subarray(0, DIRECTORY_BYTES));
    this.#note(name).mayHaveRemains = false;
  }

  /** Makes the pack durable with these writes. */
  async #write(name: string, writes: readonly Write[]): Promise<void> {
    const path = join(this.#folder, name);
    const known = this.#note(name);
    const exists = existsSync(path);
    const wasSynced = known.isSynced && exists;
    if (wasSynced && writes.length === 0) return await this.#syncFolder();
    known.isSynced = false;
    known.cleanAt = undefined;
    this.#isFolderSynced &&= exists;
    makeFolder(this.#folder);
    await using file = await open(path, constants.O_WRONLY | constants.O_CREAT, 0o600);
    for (const [position, bytes] of writes) await writeAllAt(file, bytes, position);
    if (exists && !wasSynced) await this.#rewrite(name, file);
    await inLane(() => syncFile(file));
    known.isSynced = true;
    await this.#syncFolder();
  }

  /** Writes all readable bytes over themselves. That includes the zeros, which may be those of a failed erasure. */
  async #rewrite(name: string, file: FileHandle): Promise<void> {
    const { pack, unreadable } = this.#readAll(name);
    countSpentBuffers(pack.length);
    for (const { start, end, mayBeHole } of runsToRewrite(pack, unreadable))
      await writeAllAt(file, pack.subarray(start, end), start).catch((error: unknown) => {
        // A hole has nothing on the disk, and a full disk must not prevent an erasure.
        if (!(mayBeHole && isFull(error))) throw error;
      });
    noteRewritten(file.fd);
  }

  async #syncFolder(): Promise<void> {
    if (this.#isFolderSynced || !existsSync(this.#folder)) return;
    await inLane(() => syncPath(this.#folder));
    this.#isFolderSynced = true;
  }

  #queue(change: () => Promise<void>): Promise<void> {
    const done = this.#last.then(change);
    this.#last = done.catch(() => undefined);
    return done;
  }
}

function* namesFor(id: Digest): Generator<string> {
  let name = PREFIX;
  yield name;
  for (const byte of fromDigest(id))
    for (const shift of [6, 4, 2, 0]) {
      name += (byte >> shift) & 3;
      yield name;
    }
}

function isObjectOf(id: Digest, object: Uint8Array): boolean {
  const size = Math.max(0, object.length - objectBytes(0) - DIGEST_BYTES);
  try {
    new ObjectVerifier({ id, size }).verify(0, object);
    return true;
  } catch (error) {
    if (error instanceof FalseBytesError) return false;
    throw error;
  }
}
