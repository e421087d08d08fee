import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import { type ClientId, EVICTED_SESSIONS, hasSession, identityOf } from "../../../wire/clients/client-id.ts";
import { DecodeError, Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import {
  CLIENT_BYTES_MAX,
  inOrderOfExecution,
  KeptReplies,
  type KeptReply,
  type QueuedReply,
  queued,
} from "../retention/kept-replies.ts";
import { evictionOf } from "./client-eviction.ts";
import {
  type ClientRecord,
  emptyRecord,
  readRecord,
  type SessionGroup,
  writeRecord,
} from "./client-record.ts";
import { SessionGroups } from "./session-groups.ts";
import { SessionLimits } from "./session-limits.ts";

/** Bytes of the floor and the advised timestamp in the state. Every client's record is longer. */
const FLOOR_BYTES = 12;

/**
 * The part of the replicated state that holds each client's latest timestamp, coordinator and replies (DQBFT
 * 3.2.6).
 *
 * A request executes only if its timestamp is above the timestamps of all executed requests of the same
 * client. Timestamps are never compared with a clock. So no request executes twice or can be replayed, and a
 * client whose clock is wrong continues above its latest timestamp, which replicas send to the client
 * (`wire/clients/client-link`).
 *
 * Evicting a client raises the *floor* to that client's latest timestamp. No request or assignment at or
 * below the floor executes, so an evicted client's requests cannot be replayed (docs/design.md#eviction).
 * An identity with too many sessions loses the oldest ones in the same way, under a floor of its own.
 */
export class ClientTable {
  readonly #records = new Map<ClientId, ClientRecord>();
  /** Clients whose records have changed since the last call of  `takeRecords`. */
  readonly #changedClients = new Set<ClientId>();
  readonly groups: SessionGroups;
  readonly sessions: SessionLimits;
  readonly #n: number;
  readonly #repliesMax: number;
  readonly #keptReplies: KeptReplies;
  #timestampFloor = 0;
  /**
   * Clients whose clocks are behind continue above this timestamp, so that the floor does not overtake their
   * requests.
   */
  #advisedTimestamp = 0;

  constructor(
    n: number,
    repliesMax: number,
    keptReplies: KeptReplies = new KeptReplies(),
    clientsMax: number = Number.POSITIVE_INFINITY,
  ) {
    this.#n = n;
    this.#repliesMax = repliesMax;
    this.#keptReplies = keptReplies;
    this.groups = new SessionGroups(keptReplies);
    this.sessions = new SessionLimits(this, clientsMax, (client, moved) => this.#remove(client, moved));
  }

  /** Number of clients in the table. */
  get size(): number {
    return this.#records.size;
  }

  /** The same without certified keys, which have limits of their own. */
  get plainSize(): number {
    return this.#records.size - this.groups.certifiedRecords;
  }

  get replyBytes(): number {
    return this.#keptReplies.bytes;
  }

  replyBytesOf(identity: Digest): number {
    return (this.groups.owners.get(identity)?.keptBytes ?? 0) + (this.#records.get(identity)?.bytes ?? 0);
  }

  hasRepliesAbove(bytesMax: number): boolean {
    return this.#keptReplies.excess(bytesMax) !== null;
  }

  has(client: ClientId): boolean {
    return this.#records.get(client) !== undefined;
  }

  /** The highest timestamp that is used up for this client: only requests with a higher timestamp execute. */
  last(client: ClientId): number {
    const record = this.#records.get(client);
    if (record === undefined) return this.#floorOf(client);
    const floor = record.identity?.isCertified === true ? 0 : this.#timestampFloor;
    return Math.max(record.last, record.identity?.evicted?.last ?? 0, floor);
  }

  /** The timestamp above which the client should sign its next request or assignment. */
  latest(client: ClientId): number {
    const advised = Math.max(
      this.#unlessCertified(client, this.#advisedTimestamp),
      this.groups.evictedOf(client)?.nonce ?? 0,
    );
    return Math.max(this.last(client), this.nonce(client), advised);
  }

  /** The client's coordinator: the assigned replica, or else the default derived from the client's key. */
  coordinator(client: ClientId): ReplicaId {
    const assigned = this.#records.get(client)?.coordinator ?? null;
    // A coordinator that was assigned in an earlier, larger epoch may no longer exist. The default applies
    // then.
    return assigned !== null && assigned < this.#n ? assigned : defaultCoordinatorOf(client, this.#n);
  }

  nonce(client: ClientId): number {
    return this.#records.get(client)?.nonce ?? 0;
  }

  isWithinBudget(client: ClientId): boolean {
    return this.#records.get(client)?.isWithinBudget === true;
  }

  setWithinBudget(client: ClientId, isWithin: boolean): void {
    this.#recordFor(client).isWithinBudget = isWithin;
  }

  reply(client: ClientId, timestamp: number): KeptReply | undefined {
    return this.#records.get(client)?.replies.find(({ reply }) => reply.timestamp === timestamp)?.reply;
  }

  /**
   * Whether the timestamp is older than all kept replies of the client, so that its request may have
   * executed.
   */
  hasForgotten(client: ClientId, timestamp: number): boolean {
    const record = this.#records.get(client);
    if (record === undefined || timestamp > record.last) return false;
    const [oldest] = record.replies;
    return oldest === undefined || timestamp < oldest.reply.timestamp;
  }

  /**
   * For a timestamp without a kept reply: whether the request may have executed as its client's latest one.
   * Such a request must not be signed again.
   */
  hasExpired(client: ClientId, timestamp: number): boolean {
    return timestamp <= this.#floorOf(client) || timestamp === this.#records.get(client)?.last;
  }

  /**
   * Evicts clients if the table holds more than `clientsMax`. Returns the evicted clients whose coordinator
   * changes by that.
   */
  evict(clientsMax: number): readonly ClientId[] {
    const moved: ClientId[] = [];
    if (this.plainSize <= clientsMax) return moved;
    const plain = [...this.#records].filter(([, { identity }]) => identity?.isCertified !== true);
    const { evicted, floor, advised } = evictionOf(plain, clientsMax);
    for (const client of evicted) this.#remove(client, moved);
    this.#timestampFloor = Math.max(this.#timestampFloor, floor);
    this.#advisedTimestamp = Math.max(this.#advisedTimestamp, advised);
    return moved;
  }

  /** Deletes a key's sessions and its floor. The caller must keep their requests from executing again. */
  removeSessionsOf(identity: Digest): void {
    for (const [client] of this.groups.recordsOf(identity)) this.#remove(client);
    this.groups.setUser(identity, null);
  }

  /** Uses up the timestamps up to `floor` in all sessions of a key. */
  raiseFloorOf(identity: Digest, floor: number, advised = 0): void {
    const evicted = this.#recordFor(identity + EVICTED_SESSIONS);
    evicted.last = Math.max(evicted.last, floor);
    evicted.nonce = Math.max(evicted.nonce, advised);
  }

  #remove(client: ClientId, moved?: ClientId[]): void {
    if (this.coordinator(client) !== defaultCoordinatorOf(client, this.#n)) moved?.push(client);
    const record = this.#recordFor(client);
    while (record.replies.length > 0) this.#forgetOldest(record);
    this.#records.delete(client);
    this.groups.remove(client, record);
  }

  /** The timestamp up to which requests of an evicted client with this id may have executed. */
  #floorOf(client: ClientId): number {
    return Math.max(
      this.#unlessCertified(client, this.#timestampFloor),
      this.groups.evictedOf(client)?.last ?? 0,
    );
  }

  /** Strangers can raise the table's bounds beyond every certificate. A full table evicts no certified key. */
  #unlessCertified(client: ClientId, bound: number): number {
    return bound > 0 && this.groups.isCertified(client) ? 0 : bound;
  }

  /** Records an executed request and keeps its reply. Drops the oldest replies if a limit is exceeded. */
  record(client: ClientId, reply: KeptReply): void {
    const record = this.#recordFor(client);
    invariant(reply.timestamp > record.last, "a client's requests execute in the order of their timestamps");
    record.last = reply.timestamp;
    const groups = record.identity?.groups ?? [];
    const entry = queued(client, reply);
    record.replies.push(entry);
    record.bytes += entry.resultBytes;
    for (const group of groups) group.keptBytes += entry.bytes;
    this.#keptReplies.add(entry);
    while (
      record.replies.length > this.#repliesMax ||
      (record.bytes > CLIENT_BYTES_MAX && record.replies.length > 1)
    )
      this.#forgetOldest(record);
    for (const group of groups) if (group.keptBytes > group.keptBytesMax) this.#trimRepliesOf(group);
    this.trimReplies();
  }

  /** Forgets replies beyond a limit for all clients. A client always loses its oldest reply first. */
  trimReplies(bytesMax?: number): void {
    for (let excess = this.#keptReplies.excess(bytesMax); excess; excess = this.#keptReplies.excess(bytesMax))
      this.#forgetOldest(this.#recordFor(excess.client));
  }

  /** Forgets a group's oldest replies, down to three quarters of its limit so that they are rarely sorted. */
  #trimRepliesOf(group: SessionGroup): void {
    const replies = [...group.sessions.values()].flatMap((record) => record.replies);
    for (const { client } of replies.sort(inOrderOfExecution)) {
      if (group.keptBytes <= (group.keptBytesMax / 4) * 3) return;
      this.#forgetOldest(this.#recordFor(client));
    }
  }

  /** Forgets the oldest reply of a client that has one. */
  #forgetOldest(record: ClientRecord): void {
    const oldest = record.replies.shift() as QueuedReply;
    record.bytes -= oldest.resultBytes;
    for (const group of record.identity?.groups ?? []) group.keptBytes -= oldest.bytes;
    this.#keptReplies.forget(oldest);
  }

  /** Applies an assignment. Returns false and changes nothing if its nonce is stale. */
  assign(client: ClientId, coordinator: ReplicaId, nonce: number): boolean {
    if (nonce <= this.nonce(client)) return false;
    if (nonce <= this.#floorOf(client)) return false;
    const record = this.#recordFor(client);
    record.coordinator = coordinator;
    record.nonce = nonce;
    return true;
  }

  /**
   * The encoded records of all clients, or of the clients changed since the last call. The record of an
   * evicted client is null.
   */
  takeRecords(all: boolean): readonly (readonly [ClientId, Uint8Array | null])[] {
    const clients = [...(all ? this.#records.keys() : this.#changedClients)];
    const records = clients.map((client): readonly [ClientId, Uint8Array | null] => {
      const record = this.#records.get(client);
      if (record === undefined) return [client, null];
      const out = Writer.pooled(256 * (record.replies.length + 1) + record.bytes);
      writeRecord(client, record, out);
      return [client, out.finish()];
    });
    this.#changedClients.clear();
    return records;
  }

  /**
   * The floor and the advised timestamp; null until the first eviction, so that a table without evictions
   * keeps its digest.
   */
  floorRecord(): Uint8Array | null {
    return this.#timestampFloor === 0
      ? null
      : new Writer(FLOOR_BYTES).u48(this.#timestampFloor).u48(this.#advisedTimestamp).finish();
  }

  /**
   * Replaces the whole table by the clients' records and the floor's record, if there is one. Throws
   * {@link DecodeError}.
   */
  loadRecords(records: readonly Uint8Array[]): void {
    this.#records.clear();
    this.groups.clear();
    this.#loadFloor(records.find((bytes) => bytes.length === FLOOR_BYTES));
    const ofClients = records.filter((bytes) => bytes.length !== FLOOR_BYTES);
    for (const bytes of ofClients) {
      const input = new Reader(bytes);
      const [client, record] = readRecord(input);
      input.end();
      this.#insert(client, record);
    }
    this.#keptReplies.load(this.#allReplies());
    this.#changedClients.clear();
  }

  #loadFloor(record: Uint8Array = new Uint8Array(FLOOR_BYTES)): void {
    const input = new Reader(record);
    this.#timestampFloor = input.u48();
    this.#advisedTimestamp = input.u48();
  }

  #allReplies(): QueuedReply[] {
    return [...this.#records.values()].flatMap(({ replies }) => replies);
  }

  #insert(client: ClientId, record: ClientRecord): void {
    this.#records.set(client, record);
    this.groups.add(client, record);
  }

  #recordFor(client: ClientId): ClientRecord {
    this.#changedClients.add(client);
    const found = this.#records.get(client);
    if (found !== undefined) return found;
    const record = emptyRecord();
    this.#insert(client, record);
    if (hasSession(client)) this.groups.grown.add(identityOf(client));
    return record;
  }
}

/** Default coordinator of a client, derived from its session or else from its key. */
export function defaultCoordinatorOf(client: ClientId, n: number): ReplicaId {
  return (client.charCodeAt(client.length - 3) * 256 + client.charCodeAt(client.length - 2)) % n;
}
