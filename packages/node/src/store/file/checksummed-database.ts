import { closeSync, openSync } from "node:fs";
import { DamagedRecordError } from "@destiny/core/log/log-format";
import { toHex } from "@destiny/core/wire/hex";
import { syncData } from "@destiny/system/files/writing";
import type { RootDatabase } from "lmdb";
import { open } from "lmdb";
import { checksumOf, parseLogKey } from "./layout.ts";

/** One change in a transaction: a value to put under the key, or null to remove the key. */
export interface Operation {
  readonly key: Buffer;
  readonly value: Uint8Array | null;
}

/**
 * The number of keys that a scan reads at once. They are read into an array, so that no LMDB snapshot stays
 * open while the caller works on them.
 */
const SCAN_KEYS = 256;

/** How much of the file Linux maps around a page that is touched. */
const FAULT_AROUND_BYTES = 65_536;

/** How an LMDB file is opened. */
export interface DatabaseOptions {
  /** Size of the memory mapping. If the file outgrows it, LMDB remaps, and crashes without address space. */
  readonly mapBytes: number;
  readonly readOnly?: boolean;
}

/** An LMDB file whose values carry a checksum over key and value, verified on every read. */
export class ChecksummedDatabase {
  readonly #database: RootDatabase<Buffer, Buffer>;
  readonly mapBytes: number;
  /** An estimate of the bytes of the mapping that all reads and writes so far have touched. */
  touchedBytes = 0;
  /** Descriptor for the extra sync that each commit needs on macOS; otherwise null. */
  readonly #fd: number | null;

  constructor(path: string, { mapBytes, readOnly = false }: DatabaseOptions) {
    this.mapBytes = mapBytes;
    this.#database = open<Buffer, Buffer>({
      path,
      readOnly,
      noSubdir: true,
      keyEncoding: "binary",
      encoding: "binary",
      // The version field that lmdb stores with each value holds our checksum.
      useVersions: true,
      mapSize: mapBytes,
      // A commit is then resolved only after LMDB has synced its pages and, through O_DSYNC, its header.
      overlappingSync: false,
      // The caller batches writes itself.
      eventTurnBatching: false,
    });
    // On macOS, LMDB's O_DSYNC write of its header stops in the disk's cache. Node's fdatasync flushes that
    // cache.
    this.#fd = process.platform === "darwin" && !readOnly ? openSync(path, "r+") : null;
  }

  /** One transaction, written and synced off the event loop. Values must not change until it is done. */
  async commit(operations: readonly Operation[]): Promise<void> {
    try {
      await this.#database.batch(() => {
        for (const { key, value } of operations) {
          if (value === null) void this.#database.remove(key);
          else void this.#database.put(key, asBuffer(value), checksumOf(key, value));
        }
      });
    } catch (error) {
      throw await causeOf(error);
    }
    this.touchedBytes += operations.length * FAULT_AROUND_BYTES;
    if (this.#fd !== null) await syncData(this.#fd);
  }

  /**
   * A copy of the value, or undefined when there is none.
   * @throws DamagedRecordError when the value is not the one that was written under this key
   */
  read(key: Buffer): Uint8Array | undefined {
    const entry = this.#database.getEntry(key);
    this.touchedBytes += FAULT_AROUND_BYTES + (entry?.value.length ?? 0);
    if (entry === undefined) return undefined;
    if (entry.version !== checksumOf(key, entry.value)) throw damagedRecordError(key);
    return entry.value;
  }

  /** Reads a JSON value without validating its shape, since only the store writes these values. */
  readJson<T>(key: Buffer): T | undefined {
    const value = this.read(key);
    return value === undefined ? undefined : (JSON.parse(Buffer.from(value).toString("utf8")) as T);
  }

  /**
   * The keys from `start` to before `end`, in order. Keys that are committed during the scan may or may not
   * appear.
   */
  *keys(start: Buffer, end: Buffer): Generator<Buffer> {
    let from = start;
    while (true) {
      const keys = [...this.#database.getKeys({ start: from, end, limit: SCAN_KEYS })];
      this.touchedBytes += keys.length * FAULT_AROUND_BYTES;
      yield* keys;
      const last = keys.at(-1);
      if (last === undefined || keys.length < SCAN_KEYS) return;
      from = Buffer.concat([last, Buffer.alloc(1)]);
    }
  }

  async close(): Promise<void> {
    await this.#database.close();
    if (this.#fd !== null) closeSync(this.#fd);
  }
}

/** Extracts LMDB's own error, which the binding attaches to a failed commit as a rejected promise. */
async function causeOf(error: unknown): Promise<unknown> {
  const cause: unknown = error instanceof Error && "commitError" in error ? error.commitError : undefined;
  if (!(cause instanceof Promise)) return error;
  const settled: Promise<unknown> = cause.then(
    () => error,
    (reason: unknown) => reason,
  );
  return Promise.race([settled, new Promise((resolve) => setImmediate(resolve, error))]);
}

function damagedRecordError(bytes: Buffer): DamagedRecordError {
  const key = parseLogKey(bytes);
  const where =
    key === null
      ? `record ${toHex(bytes)} of the checkpoint`
      : `log record of instance ${key.instance}, kind ${key.kind}, sequence number ${key.seq}`;
  return new DamagedRecordError(`The ${where} is damaged: its checksum does not match.`, key);
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
