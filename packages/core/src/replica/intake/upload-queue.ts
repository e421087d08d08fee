import { Counts } from "../../kernel/counts.ts";
import {
  LOST_MICROS,
  REPORT_MICROS,
  SAMPLE_WEIGHT,
  SESSIONS_MAX,
  STALE_MICROS,
  UNDER_WAY_MIN,
  WINDOW_BYTES_MIN,
} from "../../kernel/flow.ts";
import type { Digest, Micros } from "../../kernel/ids.ts";
import type { Callers } from "../../wire/accounts.ts";
import type { ClientId } from "../../wire/client-id.ts";
import { ClientPlaces } from "../../wire/client-places.ts";
import { accountOf } from "../../wire/user-id.ts";

/** Further clients get no answer, and then send without a permit. */
const ROOMS = { keys: SESSIONS_MAX, key: SESSIONS_MAX, users: SESSIONS_MAX, user: 1_024 } as const;
/**
 * A permit that was held for `REPORT_MICROS` and not used adds this many, and a shorter or partly used one
 * adds its part. Names without requests thus cannot hold up the queue for long, however many keys they have.
 */
const SPARES_PER_UNUSED = 8;
/** The status periods over which the rate is measured. Clients first need about as long to spread. */
const MEASURED_PERIODS = 6;

interface UploadParts extends Callers {
  now(): Micros;
  /** The bytes that a quorum takes in a second. */
  rate(): number;
  holdsRequestOf(client: ClientId): boolean;
  /** Tells a client how long it must wait; 0 is the permit. */
  tell(client: ClientId, wait: Micros): void;
}

interface Upload {
  readonly bytes: number;
  readonly since: Micros;
}

interface WaitingUpload extends Upload {
  askedAt: Micros;
  bytesAhead: number;
}

/**
 * Permits clients to send long requests, in the order in which they ask and as fast as these execute
 * (docs/adr/waiting-clients.md).
 */
export class UploadQueue {
  /** Oldest first. Only this class changes the two maps. */
  readonly waiting: Map<ClientId, WaitingUpload> = new Map();
  readonly permitted: Map<ClientId, Upload> = new Map();
  /** Whether clients with a recent measurement must ask too, because they would pass those that wait. */
  isContended = false;
  readonly #parts: UploadParts;
  /** The waiting and permitted sessions of each account. */
  readonly #places = new Counts<Digest>();
  readonly #room: ClientPlaces;
  readonly #passing = new Set<ClientId>();
  #waitingBytes = 0;
  #permittedBytes = 0;
  #spares = 0;
  #servedBytes = 0;
  /** `#servedBytes` at the start of the last periods in which clients waited. */
  #marks: Upload[] = [];

  constructor(parts: UploadParts) {
    this.#parts = parts;
    this.#room = new ClientPlaces(ROOMS, parts);
  }

  /** Answers a client that wants to send this many bytes. With 0 it gives up its place or its permit. */
  ask(client: ClientId, bytes: number): void {
    if (bytes === 0) return this.#end(client, 0);
    if (this.permitted.has(client)) return this.#parts.tell(client, 0);
    const now = this.#parts.now();
    if (!this.waiting.has(client) && this.#room.take(client)) {
      this.waiting.set(client, { bytes, since: now, askedAt: now, bytesAhead: this.#waitingBytes });
      this.#waitingBytes += bytes;
      this.#places.add(this.#accountOf(client), 1);
      this.#permit();
    }
    const upload = this.waiting.get(client);
    if (upload === undefined) return;
    if (this.#mayPass(client)) {
      this.#passing.add(client);
      return this.#grant(client, upload.bytes);
    }
    upload.askedAt = now;
    this.#parts.tell(client, Math.max(1, this.#timeFor(upload.bytesAhead, now)));
  }

  onExecuted(client: ClientId, bytes: number): void {
    if (!this.permitted.has(client)) return;
    this.#servedBytes += bytes;
    this.#spares *= 1 - Math.min(SAMPLE_WEIGHT, bytes / this.#bytesMax);
    this.#end(client, bytes);
  }

  /** Begins a status period. */
  renew(): void {
    const now = this.#parts.now();
    this.#expirePermits(now);
    let bytesAhead = 0;
    for (const [client, upload] of this.waiting) {
      upload.bytesAhead = bytesAhead;
      if (now - upload.askedAt < STALE_MICROS) bytesAhead += upload.bytes;
      else this.#remove(client);
    }
    this.#permit();

    const [oldest] = this.waiting.values();
    this.isContended = oldest !== undefined && now - oldest.since >= REPORT_MICROS;
    const mark = { bytes: this.#servedBytes, since: now };
    this.#marks = oldest === undefined ? [] : [...this.#marks.slice(-MEASURED_PERIODS), mark];
    if (this.permitted.size === 0) this.#spares = Math.floor((1 - SAMPLE_WEIGHT) * this.#spares);
  }

  /** Ends the permits whose requests have not arrived in time, or seem to be lost. */
  #expirePermits(now: Micros): void {
    for (const [client, { since }] of this.permitted) {
      if (now - since < (this.#parts.holdsRequestOf(client) ? LOST_MICROS : REPORT_MICROS)) continue;
      this.#remove(client);
      this.#addSpares(1);
    }
  }

  /** The time in which these bytes are served; 0 if unknown. */
  #timeFor(bytes: number, now: Micros): Micros {
    const first = this.#marks.at(-1 - MEASURED_PERIODS);
    if (first === undefined || first.bytes === this.#servedBytes) return 0;
    return Math.ceil((bytes * (now - first.since)) / (this.#servedBytes - first.bytes));
  }

  /** Permits cover what a quorum takes in a second. */
  get #bytesMax(): number {
    return Math.max(WINDOW_BYTES_MIN, this.#parts.rate());
  }

  /** An account with less than half of the average number of places passes the queue. */
  #mayPass(client: ClientId): boolean {
    const places = this.#places;
    return (
      this.#passing.size < UNDER_WAY_MIN &&
      2 * places.of(this.#accountOf(client)) * places.size < places.total
    );
  }

  #permit(): void {
    const [bytesMax, countMin] = [this.#bytesMax, UNDER_WAY_MIN + Math.floor(this.#spares)];
    for (const [client, { bytes }] of this.waiting) {
      if (this.permitted.size - this.#passing.size >= countMin && this.#permittedBytes >= bytesMax) return;
      this.#grant(client, bytes);
    }
  }

  #grant(client: ClientId, bytes: number): void {
    this.waiting.delete(client);
    this.#waitingBytes -= bytes;
    this.permitted.set(client, { bytes, since: this.#parts.now() });
    this.#permittedBytes += bytes;
    this.#parts.tell(client, 0);
  }

  #end(client: ClientId, usedBytes: number): void {
    const permit = this.permitted.get(client);
    if (permit !== undefined && usedBytes < permit.bytes) {
      const held = Math.min(1, (this.#parts.now() - permit.since) / REPORT_MICROS);
      this.#addSpares(held * (1 - usedBytes / permit.bytes));
    }
    this.#remove(client);
    this.#permit();
  }

  #addSpares(unusedPermits: number): void {
    this.#spares = Math.min(this.#spares + SPARES_PER_UNUSED * unusedPermits, SESSIONS_MAX);
  }

  #remove(client: ClientId): void {
    this.#waitingBytes -= this.waiting.get(client)?.bytes ?? 0;
    this.#permittedBytes -= this.permitted.get(client)?.bytes ?? 0;
    this.#passing.delete(client);
    if (this.waiting.delete(client) || this.permitted.delete(client))
      this.#places.add(this.#accountOf(client), -1);
    this.#room.free(client);
  }

  #accountOf(client: ClientId): Digest {
    return accountOf(this.#room.holderOf(client));
  }
}
