// Limits count by caller: the user of a certified key, or else the key. The users of an organisation have one
// account together, and every other caller is an account by itself.
import { Counts } from "../../kernel/counts.ts";
import type { Digest } from "../../kernel/ids.ts";
import { isWithinQuota } from "../../kernel/quotas.ts";
import { accountOf } from "./user-id.ts";

/**
 * The caller for whom a key counts. The answer changes when a key is registered or ends, so whoever counts
 * something keeps the caller until that thing is freed.
 */
export type CallerOf = (key: Digest) => Digest;

/** Tells a part of a replica whose limits a key uses. */
export interface Callers {
  /** Absent if every key is its own caller. */
  readonly callerOf?: CallerOf | undefined;
}

/**
 * In `isWithinQuota`, a user's holdings count this often, so that one user reaches half of the organisation's
 * share. Results depend on it.
 */
export const USER_WEIGHT = 3;

/** Whether the caller belongs to an organisation. */
export function isUser(caller: Digest): boolean {
  return accountOf(caller) !== caller;
}

/** What callers hold of a resource in which an organisation has the quota of one key. */
export class Holdings {
  /** Only this class changes it. */
  total = 0;
  /** By account, and by user. */
  readonly #held = new Map<Digest, number>();

  /** What the caller's account holds. */
  ofAccount(caller: Digest): number {
    return this.#held.get(accountOf(caller)) ?? 0;
  }

  /** The amount that must be within a quota if the caller takes `added` more. */
  counted(caller: Digest, added = 0): number {
    const account = accountOf(caller);
    const own = (this.#held.get(caller) ?? 0) + added;
    return account === caller ? own : Math.max(USER_WEIGHT * own, (this.#held.get(account) ?? 0) + added);
  }

  add(caller: Digest, change: number): void {
    const account = accountOf(caller);
    this.total += change;
    this.#addTo(caller, change);
    if (account !== caller) this.#addTo(account, change);
  }

  #addTo(holder: Digest, change: number): void {
    const sum = (this.#held.get(holder) ?? 0) + change;
    if (sum === 0) this.#held.delete(holder);
    else this.#held.set(holder, sum);
  }
}

/** The most that all keys, one key, all users and one user may hold. */
export interface RoomSizes {
  readonly keys: number;
  readonly key: number;
  readonly users: number;
  readonly user: number;
}

/**
 * Limits a resource of which an organisation needs more than one key does. Users have a room of their own, in
 * which an organisation may hold as much as stays free.
 */
export class Rooms {
  readonly #sizes: RoomSizes;
  readonly #keys = new Counts<Digest>();
  readonly #users = new Counts<Digest>();
  readonly #organisations = new Counts<Digest>();

  constructor(sizes: RoomSizes) {
    this.#sizes = sizes;
  }

  hasRoom(caller: Digest, added = 1): boolean {
    const { keys, key, users, user } = this.#sizes;
    const account = accountOf(caller);
    if (account === caller) return this.#keys.of(caller) + added <= key && this.#keys.total + added <= keys;
    if (this.#users.of(caller) + added > user) return false;
    return isWithinQuota(this.#organisations.of(account) + added, this.#users.total + added, users);
  }

  /** Returns false, and counts nothing, if there is no room. */
  take(caller: Digest, amount = 1): boolean {
    if (!this.hasRoom(caller, amount)) return false;
    this.add(caller, amount);
    return true;
  }

  /** Counts a change without a check. A negative change frees room. */
  add(caller: Digest, change: number): void {
    const account = accountOf(caller);
    if (account === caller) return this.#keys.add(caller, change);
    this.#users.add(caller, change);
    this.#organisations.add(account, change);
  }
}
