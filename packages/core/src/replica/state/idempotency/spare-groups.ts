import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { SPARE_MARKS_KEY, spareAccountKey, spareGroupKey } from "./entry-keys.ts";
import { type Account, type Group, readAccount, writeAccount } from "./key-groups.ts";

/** Keys that have had the time which they asked for, and stay while there is room. */
export type SpareGroup = Pick<Group, "identity" | "expiresAt" | "bytes" | "keys">;

interface Linked extends SpareGroup {
  /** The neighbours in the list of all groups, and the next group of the same account; 0 for none. */
  readonly older: number;
  readonly newer: number;
  readonly nextOfAccount: number;
}

/** The spare groups in the state tree, oldest first: as one list of all, and as a list for each account. */
export class SpareGroups {
  readonly #entries: Entries;
  #all: Account;
  #earliest: number;

  constructor(entries: Entries) {
    this.#entries = entries;
    this.#all = readAccount(entries, SPARE_MARKS_KEY);
    this.#earliest = this.#firstExpiry();
  }

  get bytes(): number {
    return this.#all.bytes;
  }

  /** When the oldest group expires; infinite if there is none. */
  get earliest(): number {
    return this.#earliest;
  }

  bytesOf(account: Digest): number {
    return readAccount(this.#entries, spareAccountKey(account)).bytes;
  }

  /** Appends a group under a number that no other has. */
  append(number: number, group: SpareGroup): void {
    const key = spareAccountKey(accountOf(group.identity));
    const own = readAccount(this.#entries, key);
    this.#update(own.last, { nextOfAccount: number });
    this.#update(this.#all.last, { newer: number });
    this.#put(number, { ...group, older: this.#all.last, newer: 0, nextOfAccount: 0 });
    const withGroup = ({ bytes, first }: Account): Account => ({
      bytes: bytes + group.bytes,
      first: first || number,
      last: number,
    });
    writeAccount(this.#entries, key, withGroup(own));
    this.#setAll(withGroup(this.#all));
  }

  /** Removes the oldest group of an account, or else the oldest of all. There must be one. */
  removeOldest(account: Digest = accountOf(this.#get(this.#all.first).identity)): SpareGroup {
    const key = spareAccountKey(account);
    const own = readAccount(this.#entries, key);
    const group = this.#get(own.first);
    const { older, newer, nextOfAccount: first, bytes } = group;
    this.#entries.delete(spareGroupKey(own.first));
    this.#update(older, { newer });
    this.#update(newer, { older });
    writeAccount(this.#entries, key, { bytes: own.bytes - bytes, first, last: own.last });
    this.#setAll({
      bytes: this.#all.bytes - bytes,
      first: older === 0 ? newer : this.#all.first,
      last: newer === 0 ? older : this.#all.last,
    });
    return group;
  }

  #setAll(all: Account): void {
    const hasOtherFirst = all.first !== this.#all.first;
    this.#all = all;
    writeAccount(this.#entries, SPARE_MARKS_KEY, all);
    if (hasOtherFirst) this.#earliest = this.#firstExpiry();
  }

  #firstExpiry(): number {
    return this.#all.first === 0 ? Number.POSITIVE_INFINITY : this.#get(this.#all.first).expiresAt;
  }

  #get(number: number): Linked {
    const input = new Reader(present(this.#entries.get(spareGroupKey(number)), "a group of spare keys"));
    return {
      identity: input.digest(),
      expiresAt: input.u48(),
      bytes: input.u48(),
      older: input.u48(),
      newer: input.u48(),
      nextOfAccount: input.u48(),
      keys: new Uint8Array(input.raw(input.remaining)),
    };
  }

  #update(number: number, changes: Partial<Linked>): void {
    if (number > 0) this.#put(number, { ...this.#get(number), ...changes });
  }

  #put(number: number, { identity, expiresAt, bytes, older, newer, nextOfAccount, keys }: Linked): void {
    const out = Writer.pooled(62 + keys.length);
    out.digest(identity).u48(expiresAt).u48(bytes).u48(older).u48(newer).u48(nextOfAccount);
    this.#entries.put(spareGroupKey(number), out.raw(keys).finish());
  }
}
