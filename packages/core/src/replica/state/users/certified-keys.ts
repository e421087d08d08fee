import { SetMap } from "../../../kernel/containers/set-map.ts";
import { Counts } from "../../../kernel/counts.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Entries } from "../../../state-tree/entries.ts";
import { accountOf, readUser, type User, writeUser } from "../../../wire/clients/user-id.ts";
import { USER_REFUSALS, type UserRefusal } from "../../../wire/clients/user-refusal.ts";
import type { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { UserEntry, userEntryKey } from "./entry-keys.ts";

/** Expiries are due at whole seconds, so that they share rounds. */
export const EXPIRY_MILLIS = 1_000;

/** The record of a key that is or was registered. */
export interface CertifiedKey {
  readonly key: Digest;
  /** The user's id. */
  readonly caller: Digest;
  readonly user: User;
  /** The organisation's approval under which the key counts. */
  readonly approval: number;
  readonly issuedAt: number;
  readonly expiresAt: number;
  /** The latest expiry of all certificates that the key has registered. */
  readonly lastExpiry: number;
  /** Why the key has ended; null until then. */
  readonly ending: UserRefusal | null;
  /** The time at which a round ends the key, or deletes an ended key's records. */
  readonly due: number;
}

/** The records of certified keys: one entry of the tree for each, and all of them with their indexes in memory. */
export class CertifiedKeys {
  readonly #entries: Entries | null;
  readonly #records = new Map<Digest, CertifiedKey>();
  /** The keys that have not ended, by the ids of their user and of their organisation. */
  readonly #valid = new SetMap<Digest, Digest>();
  /** All keys, by those ids followed by the approval. */
  readonly #counts = new Counts<string>();
  readonly #byDue = new SetMap<number, Digest>();
  /** The lowest key of `#byDue`; undefined if it must be searched. */
  #firstDue: number | undefined;

  /** {@link load} must get each stored record. */
  constructor(entries: Entries | null) {
    this.#entries = entries;
  }

  get size(): number {
    return this.#records.size;
  }

  /** Infinite without records. */
  get firstDue(): number {
    this.#firstDue ??= [...this.#byDue.keys()].reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
    return this.#firstDue;
  }

  get(key: Digest): CertifiedKey | undefined {
    return this.#records.get(key);
  }

  /** The number of records that a user or organisation has got under one approval. */
  countOf(id: Digest, approval: number): number {
    return this.#counts.of(id + approval);
  }

  validCountOf(id: Digest): number {
    return this.#valid.get(id)?.size ?? 0;
  }

  /** The keys of a user or organisation that have not ended. */
  validOf(id: Digest): CertifiedKey[] {
    return this.#inOrder(this.#valid.get(id));
  }

  /** The records that are due at {@link firstDue}. */
  first(): CertifiedKey[] {
    return this.#inOrder(this.#byDue.get(this.firstDue));
  }

  /** Whether a key that no round has ended may have expired after the time `before`. */
  hasExpiry(before: number, now: number): boolean {
    if (now === before || this.firstDue >= now + EXPIRY_MILLIS) return false;
    for (const key of this.#byDue.get(this.firstDue) ?? []) {
      const { expiresAt, due } = this.#records.get(key) as CertifiedKey;
      if (due <= now || (expiresAt > before && expiresAt <= now)) return true;
    }
    return false;
  }

  load(key: Digest, input: Reader): void {
    const owner = { caller: input.digest(), user: readUser(input), approval: input.u32() };
    const times = {
      issuedAt: input.u48(),
      expiresAt: input.u48(),
      lastExpiry: input.u48(),
      due: input.u48(),
    };
    this.#index({ key, ...owner, ...times, ending: USER_REFUSALS[input.u8() - 1] ?? null }, 1);
  }

  put(record: CertifiedKey): void {
    const { key, caller, user, approval, issuedAt, expiresAt, lastExpiry, due, ending } = record;
    const out = writeUser(new Writer(160).digest(caller), user).u32(approval);
    out.u48(issuedAt).u48(expiresAt).u48(lastExpiry).u48(due);
    out.u8(ending === null ? 0 : 1 + USER_REFUSALS.indexOf(ending));
    present(this.#entries, "the state must be a tree").put(userEntryKey(UserEntry.Key, key), out.finish());
    const before = this.#records.get(key);
    if (before !== undefined) this.#index(before, -1);
    this.#index(record, 1);
  }

  delete(record: CertifiedKey): void {
    this.#entries?.delete(userEntryKey(UserEntry.Key, record.key));
    this.#index(record, -1);
  }

  #index(record: CertifiedKey, change: 1 | -1): void {
    const { key, caller, approval, due } = record;
    if (change > 0) this.#records.set(key, record);
    else this.#records.delete(key);
    const update = change > 0 ? "add" : "remove";
    for (const id of [caller, accountOf(caller)]) {
      this.#counts.add(id + approval, change);
      if (record.ending === null) this.#valid[update](id, key);
    }
    this.#byDue[update](due, key);
    if (due <= (this.#firstDue ?? -1)) this.#firstDue = this.#byDue.has(due) ? due : undefined;
  }

  /** The order of a set differs after a restart. */
  #inOrder(keys: Iterable<Digest> = []): CertifiedKey[] {
    return [...keys].sort().map((key) => present(this.#records.get(key), "the record of an indexed key"));
  }
}
