import { randomFillSync, randomInt } from "node:crypto";
import { encodePutCommand } from "@destiny/core/key-value/plain-operations";

/** How many values are generated in advance, so that generating them is not measured. */
const VALUES = 256;

/** A prime above any number of keys. Keys in their own order would share pages, which makes their puts much cheaper. */
const KEY_STRIDE = 2_147_483_647;

/** Generates puts of random values, and cycles through the keys in a scattered order. */
export class Workload {
  readonly #values: readonly Uint8Array[];
  readonly #keys: number;
  readonly #bundle: number;
  #key: number;
  #puts = 0;

  constructor(options: { readonly payloadBytes: number; readonly keys: number; readonly bundle: number }) {
    this.#values = Array.from({ length: VALUES }, () => randomFillSync(new Uint8Array(options.payloadBytes)));
    this.#keys = options.keys;
    this.#bundle = options.bundle;
    this.#key = randomInt(options.keys);
  }

  /** The operations of the next request. */
  request(): Uint8Array[] {
    return Array.from({ length: this.#bundle }, () => this.#put());
  }

  #put(): Uint8Array {
    this.#key = (this.#key + KEY_STRIDE) % this.#keys;
    this.#puts += 1;
    return encodePutCommand(`load-${this.#key}`, this.#values[this.#puts % VALUES] ?? new Uint8Array());
  }
}
