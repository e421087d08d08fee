import { openSync, readSync, writeSync } from "node:fs";
import { crc32 } from "node:zlib";
import type { NodeStore } from "@destiny/core/state-tree/node-store";

const BUFFER_BYTES = 4_194_304;
const FLUSH_BYTES = 262_144;
const CHECKSUM_BYTES = 4;

/** Appends nodes with their checksums to one file, which is never synced or compacted. */
export class NodeFile implements NodeStore {
  readonly end: number = 1;
  readonly left: readonly number[] = [];
  readonly isBehind: boolean = false;
  readonly hasChecksums: boolean = true;
  readonly cacheBytesMax: number;
  readonly #file: number;
  readonly #buffer = Buffer.alloc(BUFFER_BYTES);
  readonly #positions: number[] = [0];
  readonly #lengths: number[] = [0];
  #flushed = 0;
  #buffered = 0;

  constructor(path: string, cacheBytesMax: number) {
    this.#file = openSync(path, "w+");
    this.cacheBytesMax = cacheBytesMax;
  }

  get writtenBytes(): number {
    return this.#flushed + this.#buffered;
  }

  read(id: number): Uint8Array {
    this.#flush();
    const record = Buffer.alloc(CHECKSUM_BYTES + (this.#lengths[id] ?? 0));
    readSync(this.#file, record, 0, record.length, this.#positions[id] ?? 0);
    const bytes = new Uint8Array(
      record.buffer,
      record.byteOffset + CHECKSUM_BYTES,
      record.length - CHECKSUM_BYTES,
    );
    if (crc32(bytes) !== record.readUInt32LE()) throw new Error(`the node ${id} has a wrong checksum`);
    return bytes;
  }

  write(id: number, bytes: Uint8Array): void {
    if (this.#buffered > FLUSH_BYTES) this.#flush();
    this.#positions[id] = this.writtenBytes;
    this.#buffered = this.#buffer.writeUInt32LE(crc32(bytes), this.#buffered);
    this.#lengths[id] = bytes.length;
    this.#buffer.set(bytes, this.#buffered);
    this.#buffered += bytes.length;
  }

  #flush(): void {
    if (this.#buffered === 0) return;
    this.#flushed += writeSync(this.#file, this.#buffer, 0, this.#buffered, this.#flushed);
    this.#buffered = 0;
  }
}
