import { randomUUID } from "node:crypto";
import { createReadStream, existsSync, readFileSync, rmSync } from "node:fs";
import { open, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  type ByteParts,
  CHUNK_BYTES,
  type ObjectName,
  ObjectVerifier,
  objectBytes,
  pieceCount,
  pieceOffset,
  verifiedPieces,
} from "@destiny/client/attachments/object";
import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import type { KeeperProgress } from "@destiny/core/replica/attachments/keeper-devices";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { renameInBackground, syncPath } from "@destiny/system/files/background-writing";
import { countSpentBuffers } from "@destiny/system/process/spent-buffers";
import { isDamage, isFull } from "./damage.ts";
import { Draft, type DraftParts } from "./draft.ts";
import { Packs } from "./packs.ts";

const DRAFTS = "drafts";
const DAMAGED = ".damaged";
const PROGRESS = "progress.json";

type WriteOptions = Pick<DraftParts, "hasRoom">;

/**
 * The folder `attachments` of a data folder. An attachment's object is in one of the {@link Packs}, or is one
 * file, `XX/ID`. A file gets that name when it is whole and durable.
 */
export class AttachmentFiles {
  readonly #folder: string;
  readonly #options: WriteOptions;
  readonly #packs: Packs;
  readonly #drafts = new Set<Draft>();
  readonly #syncedFolders = new Set<string>();

  /** Creates nothing before the first write. */
  constructor(dataDirectory: string, options: WriteOptions = {}) {
    this.#folder = join(dataDirectory, "attachments");
    this.#options = options;
    this.#packs = new Packs(join(this.#folder, "packs"));
  }

  /** Deletes the drafts of an earlier process. Call it under the data folder's lock. */
  removeLeftDrafts(): void {
    rmSync(join(this.#folder, DRAFTS), { recursive: true, force: true });
  }

  has(id: Digest): boolean {
    return this.#hasFile(id) || this.#packs.get(id) !== undefined;
  }

  /** Whether the disk has a copy, even a damaged one that is not set aside. */
  lists(id: Digest): boolean {
    return this.#hasFile(id) || this.#packs.lists(id);
  }

  /** A file's name may still lack its sync: after a crash, and while a draft is committed. */
  async hasDurably(id: Digest): Promise<boolean> {
    if (!this.#hasFile(id)) return await this.#packs.hasDurably(id);
    const path = this.#pathOf(id);
    const isWritten = [...this.#drafts].some(({ target }) => target === path);
    if (isWritten || !this.#syncedFolders.has(dirname(path))) await syncPath(dirname(path));
    this.#syncedFolders.add(dirname(path));
    return true;
  }

  /** Renames a damaged file, so that it counts as missing after a restart too. It may be the last copy. */
  async setAside(id: Digest): Promise<void> {
    if (this.#hasFile(id)) await renameInBackground(this.#pathOf(id), this.#pathOf(id) + DAMAGED);
  }

  /** Begins an object's file. The caller verifies what it writes, and discards the draft in the end. */
  draft(id: Digest): Draft {
    const pack = (object: Uint8Array): Promise<void> => this.#packs.add(id, object);
    return this.#draftOf(this.#pathOf(id), { pack, hasRoom: this.#options.hasRoom });
  }

  /** Stores a whole object, whose pieces the caller has verified. */
  async write(id: Digest, pieces: ByteParts): Promise<void> {
    await this.draft(id).fill(pieces);
    await rm(this.#pathOf(id) + DAMAGED, { force: true });
  }

  /** Consecutive pieces; null if the object has no such pieces. Rejects if they are missing or damaged. */
  async read(id: Digest, first: number, count: number): Promise<Uint8Array | null> {
    const packed = this.#packed(id);
    if (packed !== undefined) {
      const size = contentBytesOf(packed.length);
      if (first + count > pieceCount(size)) return null;
      return packed.subarray(pieceOffset(size, first), pieceOffset(size, first + count));
    }
    const file = await open(this.#pathOf(id), "r");
    try {
      const size = contentBytesOf((await file.stat()).size);
      const verifier = new ObjectVerifier({ id, size });
      const read = async (from: number, to: number): Promise<Uint8Array> => {
        const bytes = new Uint8Array(pieceOffset(size, to) - pieceOffset(size, from));
        await file.read(bytes, 0, bytes.length, pieceOffset(size, from));
        verifier.verify(from, bytes);
        countSpentBuffers(bytes.length);
        return bytes;
      };
      const isInside = first + count <= pieceCount(size);
      if (first > 0 || !isInside) await read(0, 1);
      return isInside ? await read(first, first + count) : null;
    } finally {
      await file.close();
    }
  }

  /** All pieces of an object. Throws if the file is missing or damaged. */
  async *pieces(name: ObjectName): AsyncGenerator<Uint8Array> {
    const packed = this.#packed(name.id);
    yield* verifiedPieces(name, packed ? [packed] : createReadStream(this.#pathOf(name.id)));
  }

  /** Reads the whole file. Rejects after a failure that says nothing about the file, such as EMFILE. */
  async isIntact(name: ObjectName): Promise<boolean> {
    try {
      for await (const piece of this.pieces(name)) countSpentBuffers(piece.length);
      return true;
    } catch (error) {
      if (isDamage(error)) return false;
      throw error;
    }
  }

  /** Durably deletes these objects, and their drafts. */
  async remove(ids: readonly Digest[]): Promise<void> {
    const paths = new Set(ids.map((id) => this.#pathOf(id)));
    for (const draft of this.#drafts) if (paths.has(draft.target)) await draft.discard();
    for (const path of paths) for (const end of ["", DAMAGED]) await rm(path + end, { force: true });
    for (const folder of new Set([...paths].map(dirname))) if (existsSync(folder)) await syncPath(folder);
    await this.#packs.remove(ids);
  }

  /** What {@link saveProgress} has written; undefined if that is lost or damaged. */
  loadProgress(): KeeperProgress | undefined {
    const saved = unlessFailing(() => JSON.parse(readFileSync(join(this.#folder, PROGRESS), "utf8")));
    return saved?.progress && saved.checksum === checksumOf(saved.progress) ? saved.progress : undefined;
  }

  /** Records how far the files match the table. The record is in their folder, so it is lost with them. */
  async saveProgress(progress: KeeperProgress): Promise<void> {
    const text = JSON.stringify({ progress, checksum: checksumOf(progress) });
    try {
      await this.#draftOf(join(this.#folder, PROGRESS)).fill([Buffer.from(text)]);
    } catch (error) {
      // A full disk must not prevent an erasure. After a restart, the older record only has work repeated.
      if (!isFull(error)) throw error;
    }
  }

  /** Discards all drafts. */
  async close(): Promise<void> {
    await Promise.all([...this.#drafts].map((draft) => draft.discard()));
  }

  #hasFile(id: Digest): boolean {
    return existsSync(this.#pathOf(id));
  }

  #packed(id: Digest): Uint8Array | undefined {
    return this.#hasFile(id) ? undefined : this.#packs.get(id);
  }

  #pathOf(id: Digest): string {
    const name = toHex(id);
    return join(this.#folder, name.slice(0, 2), name);
  }

  #draftOf(target: string, parts: Omit<DraftParts, "onDiscarded"> = {}): Draft {
    const path = join(this.#folder, DRAFTS, randomUUID());
    const onDiscarded = (isInDoubt: boolean): void => {
      this.#drafts.delete(draft);
      if (isInDoubt) this.#syncedFolders.delete(dirname(target));
    };
    const draft: Draft = new Draft(path, target, { ...parts, onDiscarded });
    this.#drafts.add(draft);
    return draft;
  }
}

function checksumOf(progress: KeeperProgress): string {
  return toHex(digestOf(Buffer.from(JSON.stringify(progress))));
}

/** The inverse of `objectBytes`. The id covers the size, so a file of a wrong length fails its verification. */
function contentBytesOf(fileBytes: number): number {
  const rest = fileBytes - objectBytes(0);
  return Math.max(0, rest - Math.ceil(rest / (CHUNK_BYTES + DIGEST_BYTES)) * DIGEST_BYTES);
}
