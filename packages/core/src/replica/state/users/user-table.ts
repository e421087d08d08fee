import { type Digest, TICKS_PER_MILLI } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/entries.ts";
import { type ClientId, hasSession, identityOf, isUserSession } from "../../../wire/clients/client-id.ts";
import type { ExpectedCaller } from "../../../wire/clients/expected-caller.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { USERS_KIND } from "../../../wire/clients/user-operations.ts";
import { USER_LIMITS, type UserRefusal } from "../../../wire/clients/user-refusal.ts";
import { Reader } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import { Writer } from "../../../wire/writer.ts";
import { REPLACED_SESSIONS_MAX } from "../clients/client-eviction.ts";
import { type ClientPolicy, isAdmitted, isTrustedReader, mentions } from "../clients/client-policy.ts";
import type { ClientTable } from "../clients/client-table.ts";
import { type DirectPart, Part } from "../tree/tree-parts.ts";
import { type CertifiedKey, CertifiedKeys } from "./certified-keys.ts";
import { UserEntry } from "./entry-keys.ts";
import { Organisations } from "./organisations.ts";
import { SignedOutKeys } from "./signed-out-keys.ts";

/** The most keys that one round ends or deletes. */
const STEP_KEYS_MAX = 1_024;
/** Deletions are due at multiples of this time, so that they share rounds. */
const DELETION_MILLIS = 60_000;

export interface UserTableOptions {
  readonly clientPolicy: ClientPolicy;
  readonly hash: Hash;
  readonly clients: ClientTable;
  /** The agreed time. */
  readonly now: () => number;
  /** Called when a round may be due earlier than before. */
  readonly onChange: () => void;
  /** Whether a request of this key is deferred. */
  readonly isWaiting: (key: Digest) => boolean;
}

/** Gets a key that was registered or has ended, or null for any key. Is called during execution. */
export type UserListener = (key: Digest | null, isOnlyRenewed: boolean) => void;

/**
 * The replicated state of certified keys (docs/design.md#users). `UserRunner` registers and ends keys,
 * and rounds of the agreed time end the expired ones and delete their records.
 */
export class UserTable implements DirectPart {
  readonly part: Part = Part.Users;
  readonly organisations: Organisations;
  readonly listeners: Set<UserListener> = new Set();
  keys: CertifiedKeys = new CertifiedKeys(null);
  /** Undefined before {@link open}. */
  signedOut: SignedOutKeys | undefined;
  /** Grows whenever a client loses its admission. It is not replicated. */
  endings = 0;
  readonly #options: UserTableOptions;
  #entries: Entries | null = null;
  /** The highest timestamp of all deleted keys. A key that is certified again continues above it. */
  #floor = 0;

  constructor(options: UserTableOptions) {
    this.#options = options;
    this.organisations = new Organisations(options.clientPolicy.issuers?.keys ?? new Map(), options.hash);
  }

  open(entries: Entries): void {
    this.#entries = entries;
    this.#floor = 0;
    this.keys = new CertifiedKeys(entries);
    this.signedOut = new SignedOutKeys(entries);
    this.organisations.open(entries);
    for (const { key, value } of entries.entries()) {
      const name = new Reader(key.subarray(1));
      const input = new Reader(value);
      if (key[0] === UserEntry.Organisation) this.organisations.load(name.digest(), input);
      else if (key[0] === UserEntry.Key) this.#loadKey(name.digest(), input);
      else if (key[0] === UserEntry.Floor) this.#floor = input.u48();
    }
    this.#notify(null);
  }

  #loadKey(key: Digest, input: Reader): void {
    this.keys.load(key, input);
    this.#options.clients.groups.setUser(key, this.callerOf(key));
  }

  /** The caller that a service sees for a key: the id of a certified key's user, and otherwise the key. */
  callerOf(key: Digest): Digest {
    return this.keys.get(key)?.caller ?? key;
  }

  /**
   * Whether the key is the caller that it expects to be. If it does not say so, an unknown key may be one whose
   * certificate was withheld, unless the key cannot be certified.
   */
  actsAs(key: Digest, expected: ExpectedCaller | undefined): boolean {
    const record = this.keys.get(key);
    if (expected !== undefined)
      return (record?.caller ?? key) === expected.caller && (record?.issuedAt ?? 0) >= expected.issuedAt;
    if (record !== undefined || this.organisations.isEmpty) return true;
    return mentions(this.#options.clientPolicy, key) || this.hasCalled(key);
  }

  /** Whether a key without a record has called without a certificate. */
  hasCalled(key: Digest): boolean {
    const { clients, isWaiting } = this.#options;
    return clients.has(key) || clients.groups.highestOf(key) > 0 || isWaiting(key);
  }

  /** Replaced issuing keys keep few sessions, so that an organisation cannot fill the client table with them. */
  readonly sessionsMaxOf = (key: Digest): number | undefined =>
    this.isRetired(key) ? REPLACED_SESSIONS_MAX : undefined;

  /** Whether the key is a replaced issuing key and nothing else. An issuer can name anybody's key as its next one. */
  isRetired(key: Digest): boolean {
    const { clientPolicy } = this.#options;
    if (isAdmitted(clientPolicy, key) || isTrustedReader(clientPolicy, key) || this.keys.get(key))
      return false;
    return this.organisations.refusalOfIssuer(key) === "replaced-issuer";
  }

  /** Whether the table refuses all requests of the client. The requests of hosts have no session. */
  excludes(client: ClientId): boolean {
    return Boolean(this.refusalOf(client)) || (hasSession(client) && this.isRetired(identityOf(client)));
  }

  /** Why a key may not read: null if it may, and undefined if the table does not know the key. */
  refusalOfKey(key: Digest): UserRefusal | null | undefined {
    const record = this.keys.get(key);
    return record && (record.ending ?? (record.expiresAt <= this.#options.now() ? "expired" : null));
  }

  /** Why a client may not submit, or not this request: null if it may, and undefined if that is for the client policy to say. */
  refusalOf(client: ClientId, request?: Request): UserRefusal | null | undefined {
    const refusal = this.keys.size === 0 ? undefined : this.refusalOfKey(identityOf(client));
    if (refusal === null && request?.expected && !this.actsAs(request.identity, request.expected))
      return "not-registered";
    if (isUserSession(client)) return refusal === undefined ? "not-registered" : refusal;
    if (refusal !== undefined) return "key-in-use";
    if (request?.firstKind !== USERS_KIND || !hasSession(client)) return undefined;
    if (this.organisations.refusalOfIssuer(request.identity) !== null) return undefined;
    return request.operations.every((operation) => operation[0] === USERS_KIND) ? null : undefined;
  }

  /** Whether the client has or lately had a certified key or an issuing key. Replicas may still await its assignment. */
  knows(client: ClientId): boolean {
    const key = identityOf(client);
    if (isUserSession(client)) return this.keys.get(key) !== undefined;
    return this.organisations.refusalOfIssuer(key) !== undefined;
  }

  /** Whether the timestamp would keep a certified key's records for long after its expiry. */
  isTooFarAhead(client: ClientId, timestamp: number): boolean {
    const record = isUserSession(client) ? this.keys.get(identityOf(client)) : undefined;
    return (
      record !== undefined &&
      timestamp / TICKS_PER_MILLI > record.lastExpiry + USER_LIMITS.deviceAheadMillisMax
    );
  }

  /** Stores a valid key. */
  register(record: CertifiedKey): void {
    const before = this.keys.get(record.key);
    const wasValid = this.refusalOfKey(record.key) === null;
    this.keys.put(record);
    if (before === undefined) this.#options.clients.groups.setUser(record.key, record.caller);
    // The key's plain sessions were admitted until now.
    if (before === undefined && this.#options.clientPolicy.type === "anyone") this.endings += 1;
    if (before === undefined && this.#floor > 0) this.#options.clients.raiseFloorOf(record.key, this.#floor);
    this.#notify(
      record.key,
      wasValid && JSON.stringify(before?.user.roles) === JSON.stringify(record.user.roles),
    );
  }

  end(records: readonly CertifiedKey[], ending: UserRefusal): void {
    for (const record of records) {
      // Only the record keeps these keys' earlier certificates from being registered again.
      const isGuard = ending === "signed-out" || ending === "expired";
      const due = deletionAfter(Math.max(isGuard ? record.lastExpiry : 0, this.#options.now()));
      this.keys.put({ ...record, ending, due });
      this.onEnded(record.key);
    }
  }

  /** Called when a certified key or an issuing key has lost its admission. */
  onEnded(key: Digest): void {
    this.endings += 1;
    this.#options.onChange();
    this.#notify(key);
  }

  /**
   * Ends the keys of the organisations whose approved issuing key has changed, and those that the epoch
   * mentions. A restored cluster ends all keys, because its export lacks the later revocations.
   */
  enterEpoch(isRestored: boolean): void {
    for (const { id, keys } of this.organisations.enterEpoch())
      this.end(this.keys.validOf(id), keys.length === 0 ? "unknown-organisation" : "replaced-issuer");
    const valid = this.organisations.all().flatMap(({ id }) => this.keys.validOf(id));
    const ended = valid.filter(({ key }) => isRestored || mentions(this.#options.clientPolicy, key));
    this.end(ended, isRestored ? "not-registered" : "key-in-use");
  }

  /** Ends the expired keys, and deletes the records of ended ones. Called when a round has given a time. */
  advance(): void {
    for (let left = STEP_KEYS_MAX; left > 0 && this.keys.firstDue <= this.#options.now();) {
      const records = this.keys.first().slice(0, left);
      left -= records.length;
      for (const record of records) {
        if (record.ending === null) this.end([record], "expired");
        else this.#delete(record);
      }
    }
  }

  /** Waits until the key's timestamps are old, so that the floor stays behind the clocks of all other users. */
  #delete(record: CertifiedKey): void {
    const { clients, now, isWaiting } = this.#options;
    const highest = clients.groups.highestOf(record.key);
    const due = deletionAfter(isWaiting(record.key) ? now() : highest / TICKS_PER_MILLI);
    if (due > now()) return this.keys.put({ ...record, due });
    clients.removeSessionsOf(record.key);
    this.keys.delete(record);
    if (record.ending === "signed-out") this.signedOut?.add(record.key, record.caller, now());
    this.#floor = Math.max(this.#floor, highest);
    this.#entries?.put(Uint8Array.of(UserEntry.Floor), new Writer(6).u48(this.#floor).finish());
  }

  #notify(key: Digest | null, isOnlyRenewed = false): void {
    for (const listener of this.listeners) listener(key, isOnlyRenewed);
  }
}

function deletionAfter(time: number): number {
  return Math.ceil((time + USER_LIMITS.keptMillis) / DELETION_MILLIS) * DELETION_MILLIS;
}
