import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { accountKey, groupKey } from "./entry-keys.ts";
import type { KeyedCommand } from "./keyed-command.ts";

/** This bit is stored with `keepSeconds`. */
const STAYS_AS_SPARE = 2 ** 31;

/** How long a key is kept. */
export type Keeping = Pick<KeyedCommand, "keepSeconds" | "staysAsSpare">;

/** Keys of one identity that expire together. Groups are numbered from 1, and 0 stands for no group. */
export interface Group extends Keeping {
  readonly identity: Digest;
  /** 0 until a round of the agreed time has dated the group. */
  readonly expiresAt: number;
  /** What the group and its keys count against the identity's share. */
  readonly bytes: number;
  /** The neighbours in the list of the identity's groups. */
  readonly previous: number;
  readonly next: number;
  /** The digests of the keys, one after another. */
  readonly keys: Uint8Array;
}

/** The size of some groups, and the oldest and the newest of them. */
export interface Account {
  readonly bytes: number;
  readonly first: number;
  readonly last: number;
}

/** The groups in the state tree, as a linked list for each identity. */
export class KeyGroups {
  readonly #entries: Entries;

  constructor(entries: Entries) {
    this.#entries = entries;
  }

  accountOf(identity: Digest): Account {
    return readAccount(this.#entries, accountKey(identity));
  }

  get(number: number): Group {
    const input = new Reader(present(this.#entries.get(groupKey(number)), "a group of keys"));
    const identity = input.digest();
    const keeping = input.u32();
    const keepSeconds = keeping % STAYS_AS_SPARE;
    const staysAsSpare = keeping >= STAYS_AS_SPARE;
    const expiresAt = input.u48();
    const bytes = input.u48();
    const previous = input.u48();
    const next = input.u48();
    const keys = new Uint8Array(input.raw(input.remaining));
    return { identity, keepSeconds, staysAsSpare, expiresAt, bytes, previous, next, keys };
  }

  /** Appends an empty group to the identity's list. */
  create(number: number, identity: Digest, { keepSeconds, staysAsSpare = false }: Keeping): void {
    const { bytes, first, last: previous } = this.accountOf(identity);
    if (previous > 0) this.update(previous, { next: number });
    this.#put(number, {
      identity,
      keepSeconds,
      staysAsSpare,
      expiresAt: 0,
      bytes: 0,
      previous,
      next: 0,
      keys: NO_KEYS,
    });
    this.#putAccount(identity, { bytes, first: first || number, last: number });
  }

  addKey(number: number, key: Uint8Array, bytes: number): void {
    const group = this.get(number);
    this.#put(number, { ...group, bytes: group.bytes + bytes }, key);
    const account = this.accountOf(group.identity);
    this.#putAccount(group.identity, { ...account, bytes: account.bytes + bytes });
    this.#addToOrganisation(group.identity, bytes);
  }

  update(number: number, changes: Partial<Group>): void {
    this.#put(number, { ...this.get(number), ...changes });
  }

  remove(number: number): Group {
    const group = this.get(number);
    const { identity, previous, next } = group;
    this.#entries.delete(groupKey(number));
    if (previous > 0) this.update(previous, { next });
    if (next > 0) this.update(next, { previous });
    const { bytes, first, last } = this.accountOf(identity);
    this.#putAccount(identity, {
      bytes: bytes - group.bytes,
      first: previous === 0 ? next : first,
      last: next === 0 ? previous : last,
    });
    this.#addToOrganisation(identity, -group.bytes);
    return group;
  }

  /** An organisation's entry has the size of its users' groups, and no list. */
  #addToOrganisation(identity: Digest, change: number): void {
    const organisation = accountOf(identity);
    if (organisation === identity) return;
    this.#putAccount(organisation, { bytes: this.accountOf(organisation).bytes + change, first: 0, last: 0 });
  }

  #put(number: number, group: Group, addedKey = NO_KEYS): void {
    const out = Writer.pooled(60 + group.keys.length + addedKey.length);
    out
      .digest(group.identity)
      .u32(group.keepSeconds + (group.staysAsSpare ? STAYS_AS_SPARE : 0))
      .u48(group.expiresAt);
    out.u48(group.bytes).u48(group.previous).u48(group.next);
    this.#entries.put(groupKey(number), out.raw(group.keys).raw(addedKey).finish());
  }

  #putAccount(identity: Digest, account: Account): void {
    writeAccount(this.#entries, accountKey(identity), account);
  }
}

/** The account in an entry; an empty one if there is none. */
export function readAccount(entries: Entries, key: Uint8Array): Account {
  const stored = entries.get(key);
  if (stored === undefined) return { bytes: 0, first: 0, last: 0 };
  const input = new Reader(stored);
  return { bytes: input.u48(), first: input.u48(), last: input.u48() };
}

/** Stores an account. An empty one has no entry. */
export function writeAccount(entries: Entries, key: Uint8Array, { bytes, first, last }: Account): void {
  if (first === 0 && bytes === 0) entries.delete(key);
  else entries.put(key, Writer.pooled(18).u48(bytes).u48(first).u48(last).finish());
}

const NO_KEYS: Uint8Array = new Uint8Array(0);
