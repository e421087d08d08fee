// A pack is a file that holds small objects. It begins with a directory of 512 entries, each with an id, the
// object's offset and length, and a CRC-32 of these. Bytes that no valid entry covers are free. An object never
// moves, and a write changes no byte of another one, so an interrupted write can harm only its own object.
import { crc32 } from "node:zlib";
import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { fromDigest } from "@destiny/core/wire/reader";

/** The longest object in a pack. ext4 has one inode for so many bytes, so larger files cannot use them up. */
export const PACKED_BYTES_MAX = 16_384;
const PACK_BYTES_MAX = 262_144;
const ENTRIES = 512;
const CHECKED_BYTES = DIGEST_BYTES + 8;
const ENTRY_BYTES = CHECKED_BYTES + 4;
const SECTOR_BYTES = 512;
/** A file system reads so many bytes or none. */
export const BLOCK_BYTES = 4_096;

/** The length of the directory, and the offset of the first object. */
export const DIRECTORY_BYTES: number = ENTRIES * ENTRY_BYTES;

/** The offsets of an entry and of its object, and the object's length. */
export interface Place {
  readonly entry: number;
  readonly offset: number;
  readonly length: number;
}

/** The bytes of a pack from `start`, and before `end`. */
export interface Run {
  readonly start: number;
  end: number;
}

/** The entry that gives an object this place. */
export function encodeEntry(id: Digest, { offset, length }: Place): Buffer {
  const bytes = Buffer.alloc(ENTRY_BYTES);
  bytes.set(fromDigest(id));
  bytes.writeUInt32BE(offset, DIGEST_BYTES);
  bytes.writeUInt32BE(length, DIGEST_BYTES + 4);
  bytes.writeUInt32BE(crc32(bytes.subarray(0, CHECKED_BYTES)), CHECKED_BYTES);
  return bytes;
}

/** The places of one id. It has several after a damaged copy was replaced. */
export function placesOf(directory: Buffer, id: Digest): Place[] {
  const key = fromDigest(id);
  const places: Place[] = [];
  for (let at = directory.indexOf(key); at >= 0; at = directory.indexOf(key, at + 1)) {
    const place = at % ENTRY_BYTES === 0 ? placeAt(directory, at) : undefined;
    if (place !== undefined) places.push(place);
  }
  return places;
}

/** A free entry with the longest run of free bytes. The length is 0 if the pack is full. */
export function freePlaceIn(directory: Buffer): Place {
  const used = placesIn(directory);
  let entry = 0;
  for (const place of used) if (place.entry === entry) entry += ENTRY_BYTES;
  let longest = { entry, offset: 0, length: 0 };
  if (entry === DIRECTORY_BYTES) return longest;
  let free = DIRECTORY_BYTES;
  used.sort((one, other) => one.offset - other.offset);
  for (const { offset, length } of [...used, { offset: PACK_BYTES_MAX, length: 0 }]) {
    if (offset - free > longest.length) longest = { entry, offset: free, length: offset - free };
    free = Math.max(free, offset + length);
  }
  return longest;
}

/**
 * The pack with zeros in place of these objects and of all free bytes, where an interrupted write or a damaged
 * entry may have left one of them. Null if no object remains.
 */
export function packWithout(pack: Buffer, ids: readonly Digest[]): Buffer | null {
  const directory = pack.subarray(0, DIRECTORY_BYTES);
  const removed = new Set(ids.flatMap((id) => placesOf(directory, id)).map(({ entry }) => entry));
  const kept = placesIn(directory).filter(({ entry }) => !removed.has(entry));
  if (kept.length === 0) return null;
  const cleaned = Buffer.alloc(pack.length);
  for (const { entry, offset, length } of kept) {
    pack.copy(cleaned, entry, entry, entry + ENTRY_BYTES);
    if (offset < pack.length) pack.copy(cleaned, offset, offset, offset + length);
  }
  return cleaned;
}

/** The runs of sectors that differ. A write of other sectors could fill a hole of the file, which takes space. */
export function changedRuns(before: Buffer, after: Buffer): Run[] {
  const runs: Run[] = [];
  if (before.equals(after)) return runs;
  for (let start = 0; start < before.length; start += SECTOR_BYTES) {
    const end = Math.min(start + SECTOR_BYTES, before.length);
    if (before.compare(after, start, end, start, end) === 0) continue;
    const last = runs.at(-1);
    if (last?.end === start) last.end = end;
    else runs.push({ start, end });
  }
  return runs;
}

/** All readable blocks of a pack, in few runs. Only a block with nothing but unused entries can be a hole. */
export function runsToRewrite(pack: Buffer, unreadable: readonly Run[]): (Run & { mayBeHole: boolean })[] {
  const runs: ReturnType<typeof runsToRewrite> = [];
  for (let start = 0; start < pack.length; start += BLOCK_BYTES) {
    if (unreadable.some((run) => run.start === start)) continue;
    const end = Math.min(start + BLOCK_BYTES, pack.length);
    const mayBeHole = end <= DIRECTORY_BYTES && pack.subarray(start, end).every((byte) => byte === 0);
    const last = runs.at(-1);
    if (last?.end === start && !last.mayBeHole && !mayBeHole) last.end = end;
    else runs.push({ start, end, mayBeHole });
  }
  return runs;
}

function placesIn(directory: Buffer): Place[] {
  const places: Place[] = [];
  for (let entry = 0; entry < DIRECTORY_BYTES; entry += ENTRY_BYTES) {
    const place = placeAt(directory, entry);
    if (place !== undefined) places.push(place);
  }
  return places;
}

function placeAt(directory: Buffer, entry: number): Place | undefined {
  if (entry + ENTRY_BYTES > directory.length) return undefined;
  const offset = directory.readUInt32BE(entry + DIGEST_BYTES);
  if (offset < DIRECTORY_BYTES) return undefined;
  const checksum = crc32(directory.subarray(entry, entry + CHECKED_BYTES));
  if (checksum !== directory.readUInt32BE(entry + CHECKED_BYTES)) return undefined;
  return { entry, offset, length: directory.readUInt32BE(entry + DIGEST_BYTES + 4) };
}
