import { toDigest } from "@destiny/core/wire/reader";
import { loadAddon } from "../native-addon.ts";
import type { Primitives } from "./primitives.ts";

interface Addon {
  /** Builds a table of multiples of the key; undefined if the key is not a point of the curve. */
  prepareKey(publicKey: Uint8Array): Uint8Array | undefined;
  verifyPrepared(table: Uint8Array, hash: Uint8Array, signature: Uint8Array): boolean;
  /** Like `verifyPrepared`, with blst's arithmetic alone. */
  verifyPreparedScalar: Addon["verifyPrepared"];
}

interface PreparedKey {
  readonly table: Uint8Array;
  /** Whether the table was used since the last eviction of unused tables. */
  used: boolean;
}

/** A key gets a table at its fourth use: building a table costs as much as two or three verifications save. */
const USES_BEFORE_TABLE = 4;

/** The bounds of the memory that one thread uses for keys. */
interface KeyLimits {
  /**
   * The most tables, of 6 KiB each. Further keys are verified without a table: a new key never displaces a table that
   * is in use.
   */
  readonly tablesMax: number;
  /** The most keys without a table whose uses are counted. At this limit all counts are reset. */
  readonly countedKeysMax: number;
  /** The verifications between two evictions of unused tables. Each of `tablesMax` users has a dozen of them. */
  readonly verificationsPerEviction: number;
}

const LIMITS: KeyLimits = { tablesMax: 20_480, countedKeysMax: 65_536, verificationsPerEviction: 262_144 };
const POINT_BYTES = 32;
/**
 * The longest message that is verified with a key's table. The messages that replicas and clients sign are
 * shorter. A longer message is verified without a table.
 */
const MESSAGE_BYTES_MAX = 448;

/**
 * Wraps `primitives` so that signatures of frequently used keys are verified with precomputed multiples of
 * the key (native/ed25519.c), in a third of the time or less. The verdicts do not change. Returns
 * `primitives` itself if the addon was not built. `vectors: false` disables AVX-512 IFMA and ADX.
 */
export function withPreparedKeys(
  primitives: Primitives,
  { vectors = true, limits = LIMITS }: { readonly vectors?: boolean; readonly limits?: KeyLimits } = {},
): Primitives {
  const addon = loadAddon<Addon>();
  if (addon instanceof Error) return primitives;
  const keys = new PreparedKeys(addon, limits);
  const verifyPrepared = vectors ? addon.verifyPrepared : addon.verifyPreparedScalar;
  // These buffers are reused for every signature, because allocating them would cost a fifth of a
  // verification.
  const hashed = new Uint8Array(2 * POINT_BYTES + MESSAGE_BYTES_MAX);
  const digest = new Uint8Array(2 * POINT_BYTES);
  const copy = new Uint8Array(2 * POINT_BYTES);
  return {
    ...primitives,
    verify(publicKey, message, signature) {
      const table = message.length > MESSAGE_BYTES_MAX ? undefined : keys.find(publicKey);
      if (table === undefined) return primitives.verify(publicKey, message, signature);
      hashed.set(signature); // R stays, and the key takes the place of S.
      hashed.set(publicKey, POINT_BYTES);
      hashed.set(message, 2 * POINT_BYTES);
      primitives.sha512(digest, hashed.subarray(0, 2 * POINT_BYTES + message.length));
      copy.set(signature);
      return verifyPrepared(table, digest, copy);
    },
  };
}

class PreparedKeys {
  readonly #addon: Addon;
  readonly #limits: KeyLimits;
  readonly #preparedKeys = new Map<string, PreparedKey>();
  readonly #useCounts = new Map<string, number>();
  #verificationCount = 0;

  constructor(addon: Addon, limits: KeyLimits) {
    this.#limits = limits;
    this.#addon = addon;
  }

  /** The key's table, if it has one. */
  find(publicKey: Uint8Array): Uint8Array | undefined {
    this.#verificationCount += 1;
    if (this.#verificationCount % this.#limits.verificationsPerEviction === 0) this.#dropUnused();
    const name = toDigest(publicKey);
    const known = this.#preparedKeys.get(name) ?? this.#prepare(name, publicKey);
    if (known !== undefined) known.used = true;
    return known?.table;
  }

  #prepare(name: string, publicKey: Uint8Array): PreparedKey | undefined {
    if (this.#preparedKeys.size >= this.#limits.tablesMax) return undefined;
    if (this.#useCounts.size >= this.#limits.countedKeysMax) this.#useCounts.clear();
    const uses = (this.#useCounts.get(name) ?? 0) + 1;
    this.#useCounts.set(name, uses);
    const table = uses < USES_BEFORE_TABLE ? undefined : this.#addon.prepareKey(publicKey);
    if (table === undefined) return undefined;
    const key = { table, used: true };
    this.#useCounts.delete(name);
    this.#preparedKeys.set(name, key);
    return key;
  }

  #dropUnused(): void {
    for (const [name, key] of this.#preparedKeys) {
      if (!key.used) this.#preparedKeys.delete(name);
      key.used = false;
    }
  }
}
