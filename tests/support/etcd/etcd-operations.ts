import type { Random } from "@destiny/core/kernel/random";

/** At most twelve keys, because etcd's sort keeps the order of equal items only in such short lists. */
const KEYS = ["a", "a\0", "a/1", "a/2", "a/3", "a0", "b", "b/ü", "c", "😀"];
const VALUES = ["", "1", "2", "x".repeat(200), "\xff\0"];
/** The ids are few, so that grants meet living leases and reuse the ids of ended ones. */
const LEASES = ["1", "2", "700", "281474976710656", "9007199254740992", "9223372036854775807", "-2"];
const OPEN_END = "\0";
const TARGET_FIELDS = { Version: "version", Create: "create_revision", Mod: "mod_revision", Lease: "lease" };

/** Draws requests of etcd's API in the form of `etcd3`, with mistakes among them. */
export class EtcdOperations {
  /** What the requests may refer to. Ended leases stay in the list. */
  readonly known: { revision: number; compacted: number; leases: string[] };
  readonly #random: Random;
  readonly #sendsEmptyEnds: boolean;

  constructor(random: Random, known: EtcdOperations["known"], sendsEmptyEnds: boolean) {
    this.#random = random;
    this.#sendsEmptyEnds = sendsEmptyEnds;
    this.known = known;
  }

  oneOf<const T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }

  newLease(): string {
    return this.oneOf(LEASES);
  }

  lease(): string {
    return this.oneOf([...this.known.leases.slice(-3), this.oneOf(["-5", "9007199254740993"])]);
  }

  /** Mostly a recent revision, and sometimes a future one or one beside the compacted revision. */
  revision(): number {
    if (this.#random.chance(0.15)) return Math.max(1, this.known.compacted - 1 + this.#random.below(4));
    return Math.max(1, this.known.revision + 2 - this.#random.below(14));
  }

  /** In a transaction, etcd takes a negative revision as compacted, against its own documentation. */
  range(mayBeNegative = true): object {
    const sometimes = (value: unknown): unknown => (this.#random.chance(0.12) ? value : undefined);
    return {
      ...this.#keys(true),
      limit: this.oneOf([0, 0, 1, 2, 4, -1]),
      revision: this.oneOf([0, 0, 0, mayBeNegative ? -1 : 0, this.revision(), this.revision()]),
      sort_order: this.oneOf(["None", "None", "Ascend", "Descend"]),
      sort_target: this.oneOf(["Key", "Key", "Version", "Create", "Mod", "Value"]),
      keys_only: sometimes(true),
      count_only: sometimes(true),
      serializable: sometimes(true),
      min_mod_revision: sometimes(this.revision()),
      max_mod_revision: sometimes(this.revision()),
      min_create_revision: sometimes(this.revision()),
      max_create_revision: sometimes(this.revision()),
    };
  }

  put(): object {
    const ignoresValue = this.#random.chance(0.1);
    const ignoresLease = this.#random.chance(0.1);
    return {
      key: this.#key(),
      value: ignoresValue && this.#random.chance(0.8) ? undefined : this.#value(),
      lease: this.#random.chance(0.3) ? this.lease() : 0,
      prev_kv: this.#random.chance(0.5),
      ignore_value: ignoresValue,
      ignore_lease: ignoresLease,
    };
  }

  /** etcd crashes if a transaction deletes an open range and then keeps the value of one of its keys. */
  deleteRange(mayBeOpen = true): object {
    return {
      ...(this.#random.chance(0.6) ? { key: this.#key() } : this.#keys(mayBeOpen)),
      prev_kv: this.#random.chance(0.5),
    };
  }

  txn(depth = 0): object {
    const list = (most: number, draw: () => object): object[] =>
      Array.from({ length: this.#random.below(most + 1) }, draw);
    const step = (): object => {
      const kind = this.oneOf(["put", "put", "put", "range", "range", "delete", depth < 2 ? "txn" : "range"]);
      if (kind === "put") return { request_put: this.put() };
      if (kind === "range") return { request_range: this.range(false) };
      return kind === "txn"
        ? { request_txn: this.txn(depth + 1) }
        : { request_delete_range: this.deleteRange(false) };
    };
    return { compare: list(2, () => this.#comparison()), success: list(3, step), failure: list(3, step) };
  }

  watch(): { readonly start_revision: number } {
    const start = this.oneOf([0, this.revision()]);
    const request = {
      ...this.#keys(true),
      // A watch of etcd 3.4 that begins at the compacted revision misses the deletions of that revision.
      start_revision: start === this.known.compacted ? 0 : start,
      prev_kv: this.#random.chance(0.5),
      filters: this.oneOf([[], [], [], ["Noput"], ["Nodelete"]]),
      watch_id: this.oneOf([0, 0, 0, 700, "9007199254740993"]),
    };
    return request;
  }

  #comparison(): object {
    const compared = {
      ...(this.#random.chance(0.7) ? { key: this.#key() } : this.#keys(true)),
      result: this.oneOf(["Equal", "Greater", "Less", "NotEqual"]),
    };
    const target = this.oneOf(["Value", "Version", "Create", "Mod", "Lease"]);
    if (target === "Value") return { ...compared, target, value: this.#value() };
    const usual =
      target === "Lease" ? this.lease() : target === "Version" ? 1 + this.#random.below(3) : this.revision();
    return { ...compared, target, [TARGET_FIELDS[target]]: this.oneOf([0, -1, usual, usual]) };
  }

  #keys(mayBeOpen: boolean): object {
    const open = mayBeOpen ? OPEN_END : "d";
    const [key, end] = this.oneOf([
      [this.#key(), ""],
      [this.#key(), this.oneOf(KEYS)],
      [this.#key(), open],
      ["a/", "a0"],
      ["a", "b"],
      ["\0", open],
    ]);
    const omitsEnd = end === "" && (this.#random.chance(0.7) || !this.#sendsEmptyEnds);
    return { key: Buffer.from(key), range_end: omitsEnd ? undefined : Buffer.from(end) };
  }

  #key(): Buffer {
    return Buffer.from(this.#random.chance(0.01) ? "" : this.oneOf(KEYS));
  }

  #value(): Buffer {
    return Buffer.from(this.oneOf(VALUES), "latin1");
  }
}
