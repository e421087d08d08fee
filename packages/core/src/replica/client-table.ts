import type { Digest, ReplicaId } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import type { PagedState } from "../service/service.ts";
import { LIMITS } from "../wire/limits.ts";
import { PATH_MAX } from "../wire/merkle.ts";
import { DecodeError, Reader } from "../wire/reader.ts";
import { OUTCOME_BYTES_MAX } from "../wire/reply.ts";
import { Writer } from "../wire/writer.ts";
import { chooseEviction } from "./client-eviction.ts";
import { CLIENT_BYTES_MAX, KeptReplies, type KeptReply, type QueuedReply, queued } from "./kept-replies.ts";

interface ClientRecord {
  /** Timestamp of the last executed request. No request at or below it executes again. Never decreases. */
  last: number;
  /** The assigned coordinator, or null for the default coordinator derived from the client's key. */
  coordinator: ReplicaId | null;
  /** Nonce of the last executed assignment. Never decreases. */
  nonce: number;
  /** The kept replies to the client's latest requests, oldest first. */
  replies: QueuedReply[];
  /** Total size of the results in `replies`. */
  bytes: number;
}

const PAGES = 64;
/** Bytes of the floor and the advised timestamp in the state. Every client's record is longer. */
const FLOOR_BYTES = 12;

/**
 * The part of the replicated state that holds each client's latest timestamp, coordinator and replies (DQBFT
 * 3.2.6).
 *
 * A request executes only if its timestamp is above the timestamps of all executed requests of the same
 * client. Timestamps are never compared with a clock. So no request executes twice or can be replayed, and a
 * client whose clock is wrong continues above its latest timestamp, which replicas send to the client
 * (`wire/client-link`).
 *
 * Evicting a client raises the *floor* to that client's latest timestamp. No request or assignment at or
 * below the floor executes, so an evicted client's requests cannot be replayed (docs/adr/client-eviction.md).
 */
export class ClientTable implements PagedState {
  readonly pageCount: number = PAGES;
  readonly #records = new Map<Digest, ClientRecord>();
  /** The same records, divided into the pages of the state. */
  readonly #pages: Map<Digest, ClientRecord>[] = Array.from({ length: PAGES }, () => new Map());
  readonly #dirtyPages = new Set<number>(Array.from({ length: PAGES }, (_, index) => index));
  /** Clients whose records have changed since the last call of `takeDirty` or `takeRecords`. */
  readonly #changedClients = new Set<Digest>();
  readonly #n: number;
  readonly #repliesMax: number;
  readonly #keptReplies: KeptReplies;
  #timestampFloor = 0;
  /** Clients whose clocks are behind continue above this timestamp, so that the floor does not overtake their requests. */
  #advisedTimestamp = 0;

  /** `keptBytesMax` limits the replies of all clients together. It must be the same at every replica. */
  constructor(n: number, repliesMax: number, keptBytesMax?: number) {
    this.#n = n;
    this.#repliesMax = repliesMax;
    this.#keptReplies = new KeptReplies(keptBytesMax);
  }

  /** Number of clients in the table. */
  get size(): number {
    return this.#records.size;
  }

  has(client: Digest): boolean {
    return this.#records.get(client) !== undefined;
  }

  /** The highest timestamp that is used up for this client: only requests with a higher timestamp execute. */
  last(client: Digest): number {
    return Math.max(this.#records.get(client)?.last ?? 0, this.#timestampFloor);
  }

  /** The timestamp above which the client should sign its next request or assignment. */
  latest(client: Digest): number {
    return Math.max(this.last(client), this.nonce(client), this.#advisedTimestamp);
  }

  /** The client's coordinator: the assigned replica, or else the default derived from the client's key. */
  coordinator(client: Digest): ReplicaId {
    const assigned = this.#records.get(client)?.coordinator ?? null;
    // A coordinator that was assigned in an earlier, larger epoch may no longer exist. The default applies
    // then.
    return assigned !== null && assigned < this.#n ? assigned : defaultCoordinatorOf(client, this.#n);
  }

  nonce(client: Digest): number {
    return this.#records.get(client)?.nonce ?? 0;
  }

  reply(client: Digest, timestamp: number): KeptReply | undefined {
    return this.#records.get(client)?.replies.find(({ reply }) => reply.timestamp === timestamp)?.reply;
  }

  /**
   * Whether the timestamp is older than all kept replies of the client, so that its request may have
   * executed.
   */
  hasForgotten(client: Digest, timestamp: number): boolean {
    const record = this.#records.get(client);
    if (record === undefined || timestamp > record.last) return false;
    const [oldest] = record.replies;
    return oldest === undefined || timestamp < oldest.reply.timestamp;
  }

  /**
   * For a timestamp without a kept reply: whether the request may have executed as its client's latest one. Such a request must
   * not be signed again.
   */
  hasExpired(client: Digest, timestamp: number): boolean {
    return timestamp <= this.#timestampFloor || timestamp === this.#records.get(client)?.last;
  }

  /** Evicts clients if the table holds more than `clientsMax`. Returns the evicted clients whose coordinator changes by that. */
  evict(clientsMax: number): readonly Digest[] {
    const clients: Digest[] = [];
    if (this.#records.size <= clientsMax) return clients;
    const timestamps = new Float64Array(this.#records.size);
    for (const page of this.#pages) {
      for (const [client, { last, nonce }] of page) {
        timestamps[clients.length] = Math.max(last, nonce);
        clients.push(client);
      }
    }
    const { evicted, floor, advised } = chooseEviction(clients, timestamps, clientsMax);
    const moved = evicted.filter(
      (client) => this.coordinator(client) !== defaultCoordinatorOf(client, this.#n),
    );
    for (const client of evicted) this.#remove(client);
    this.#timestampFloor = Math.max(this.#timestampFloor, floor);
    this.#advisedTimestamp = Math.max(this.#advisedTimestamp, advised);
    this.#dirtyPages.add(0);
    return moved;
  }

  #remove(client: Digest): void {
    for (const entry of this.#recordFor(client).replies) this.#keptReplies.forget(entry);
    this.#pages[pageOf(client)]?.delete(client);
    this.#records.delete(client);
  }

  /** Records an executed request and keeps its reply. Drops the oldest replies if a limit is exceeded. */
  record(client: Digest, reply: KeptReply): void {
    const record = this.#recordFor(client);
    invariant(reply.timestamp > record.last, "a client's requests execute in the order of their timestamps");
    record.last = reply.timestamp;
    const entry = queued(client, reply);
    record.replies.push(entry);
    record.bytes += entry.resultBytes;
    this.#keptReplies.add(entry);
    while (
      record.replies.length > this.#repliesMax ||
      (record.bytes > CLIENT_BYTES_MAX && record.replies.length > 1)
    )
      this.#forgetOldest(record);
    for (let excess = this.#keptReplies.excess; excess !== null; excess = this.#keptReplies.excess) {
      const owner = this.#recordFor(excess.client);
      invariant(owner.replies[0] === excess, "the oldest of all replies is its client's oldest");
      this.#forgetOldest(owner);
    }
  }

  /** Forgets the oldest reply of a client that has one. */
  #forgetOldest(record: ClientRecord): void {
    const oldest = record.replies.shift() as QueuedReply;
    record.bytes -= oldest.resultBytes;
    this.#keptReplies.forget(oldest);
  }

  /** Applies an assignment. Returns false and changes nothing if its nonce is stale. */
  assign(client: Digest, coordinator: ReplicaId, nonce: number): boolean {
    if (nonce <= this.nonce(client)) return false;
    if (nonce <= this.#timestampFloor) return false;
    const record = this.#recordFor(client);
    record.coordinator = coordinator;
    record.nonce = nonce;
    return true;
  }

  takeDirty(): readonly number[] {
    const dirty = [...this.#dirtyPages].sort((a, b) => a - b);
    this.#dirtyPages.clear();
    this.#changedClients.clear();
    return dirty;
  }

  /**
   * The encoded records of all clients, or of the clients changed since the last call. The record of an
   * evicted client is null.
   */
  takeRecords(all: boolean): readonly (readonly [Digest, Uint8Array | null])[] {
    const clients = all ? this.#pages.flatMap((page) => [...page.keys()]) : [...this.#changedClients];
    const records = clients.map((client): readonly [Digest, Uint8Array | null] => {
      const record = this.#records.get(client);
      if (record === undefined) return [client, null];
      const out = Writer.pooled(256 * (record.replies.length + 1) + record.bytes);
      writeRecord(client, record, out);
      return [client, out.finish()];
    });
    this.#changedClients.clear();
    return records;
  }

  /** The floor and the advised timestamp; null until the first eviction, so that a table without evictions keeps its digest. */
  floorRecord(): Uint8Array | null {
    return this.#timestampFloor === 0
      ? null
      : new Writer(FLOOR_BYTES).u48(this.#timestampFloor).u48(this.#advisedTimestamp).finish();
  }

  /** Replaces the whole table by the clients' records and the floor's record, if there is one. Throws {@link DecodeError}. */
  loadRecords(records: readonly Uint8Array[]): void {
    this.#records.clear();
    for (const page of this.#pages) page.clear();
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

  page(index: number): Uint8Array {
    const page = this.#pages[index] ?? new Map<Digest, ClientRecord>();
    const out = new Writer(256).u32(page.size);
    for (const client of [...page.keys()].sort()) {
      const record = page.get(client);
      if (record !== undefined) writeRecord(client, record, out);
    }
    const floor = index === 0 ? this.floorRecord() : null;
    return (floor === null ? out : out.raw(floor)).finish();
  }

  load(pages: readonly Uint8Array[]): void {
    if (pages.length !== PAGES) throw new DecodeError("a client table of another shape");
    this.#records.clear();
    for (const [index, bytes] of pages.entries()) {
      const input = new Reader(bytes.slice());
      const page = readPage(input);
      if (index === 0) this.#loadFloor(input.remaining === 0 ? undefined : input.raw(FLOOR_BYTES));
      input.end();
      this.#pages[index] = page;
      for (const [client, record] of page) this.#records.set(client, record);
      this.#dirtyPages.add(index);
    }
    this.#keptReplies.load(this.#allReplies());
  }

  #loadFloor(record: Uint8Array = new Uint8Array(FLOOR_BYTES)): void {
    const input = new Reader(record);
    this.#timestampFloor = input.u48();
    this.#advisedTimestamp = input.u48();
  }

  #allReplies(): QueuedReply[] {
    return [...this.#records.values()].flatMap(({ replies }) => replies);
  }

  #insert(client: Digest, record: ClientRecord): void {
    this.#records.set(client, record);
    this.#pages[pageOf(client)]?.set(client, record);
  }

  #recordFor(client: Digest): ClientRecord {
    this.#dirtyPages.add(pageOf(client));
    this.#changedClients.add(client);
    const found = this.#records.get(client);
    if (found !== undefined) return found;
    const record: ClientRecord = { last: 0, coordinator: null, nonce: 0, replies: [], bytes: 0 };
    this.#insert(client, record);
    return record;
  }
}

/** Default coordinator of a client, derived from its key. Keys are close enough to uniformly distributed. */
export function defaultCoordinatorOf(client: Digest, n: number): ReplicaId {
  // Uses bytes near the end of the key, because the first byte selects the page.
  return (client.charCodeAt(29) * 256 + client.charCodeAt(30)) % n;
}

function pageOf(client: Digest): number {
  return client.charCodeAt(0) % PAGES;
}

function writeRecord(client: Digest, record: ClientRecord, out: Writer): void {
  out.digest(client).u48(record.last).u48(record.nonce);
  out.u16(record.coordinator === null ? 0xffff : record.coordinator).u32(record.replies.length);
  for (const { reply } of record.replies) {
    out.u48(reply.timestamp).digest(reply.request).u48(reply.seq).u16(reply.entry);
    out.u32(reply.index).u32(reply.count).u8(reply.path.length);
    out.digests(reply.path).u32(reply.results.length);
    for (const result of reply.results) out.bytes(result);
  }
}

function readPage(input: Reader): Map<Digest, ClientRecord> {
  const page = new Map<Digest, ClientRecord>();
  const count = input.count(input.remaining, 50);
  for (let i = 0; i < count; i += 1) {
    const [client, record] = readRecord(input);
    page.set(client, record);
  }
  return page;
}

function readRecord(input: Reader): readonly [Digest, ClientRecord] {
  const client = input.digest();
  const last = input.u48();
  const nonce = input.u48();
  const assigned = input.u16();
  const coordinator = assigned === 0xffff ? null : assigned;
  const replies = readReplies(input).map((reply) => queued(client, reply));
  const bytes = replies.reduce((sum, { resultBytes }) => sum + resultBytes, 0);
  return [client, { last, nonce, coordinator, replies, bytes }];
}

function readReplies(input: Reader): KeptReply[] {
  const count = input.count(LIMITS.requestCommandsMax, 50);
  const replies: KeptReply[] = [];
  for (let i = 0; i < count; i += 1) replies.push(readReply(input));
  return replies;
}

function readReply(input: Reader): KeptReply {
  const place = { timestamp: input.u48(), request: input.digest(), seq: input.u48(), entry: input.u16() };
  const leaf = { index: input.u32(), count: input.u32() };
  const length = input.u8();
  if (length > PATH_MAX) throw new DecodeError("a path that no tree has");
  const path: Digest[] = [];
  for (let i = 0; i < length; i += 1) path.push(input.digest());
  const resultCount = input.count(LIMITS.requestCommandsMax, 4);
  const results: Uint8Array[] = [];
  for (let i = 0; i < resultCount; i += 1) results.push(input.bytes(OUTCOME_BYTES_MAX));
  return { path, results, ...place, ...leaf };
}
