import { addCount } from "../kernel/counts.ts";
import { QUEUE_MICROS, RATE_MICROS, RateMeter, STALE_MICROS } from "../kernel/flow.ts";
import type { InstanceId, Micros } from "../kernel/ids.ts";
import type { LinkState } from "../kernel/peer-links.ts";
import type { BackgroundQuota } from "./background-quota.ts";
import { LinkWindow } from "./link-window.ts";
import { Lane, type Traffic } from "./traffic.ts";
import type { WindowCeiling } from "./window-ceiling.ts";

/** Measures a link's rate, and whether its bulk is late for most of the time. */
class LinkLoad {
  readonly #meter: RateMeter;
  /** The time in which bulk was late less the time in which it was not, up to `#lateAt`. */
  #lateBalance: Micros = 0;
  #lateAt: Micros;

  constructor(now: Micros) {
    this.#meter = new RateMeter(now);
    this.#lateAt = now;
  }

  onAcknowledged(bytes: number, now: Micros): void {
    this.rate(now);
    this.#meter.add(bytes, now);
  }

  /** Notes bulk that was acknowledged late, `age` after it was queued. */
  onLate(age: Micros, now: Micros): void {
    const elapsed = now - this.#lateAt;
    const late = Math.min(age, elapsed);
    // The limit on one step keeps a single pause of a process from counting as saturation.
    const balance =
      Math.max(0, this.#lateBalance - (elapsed - late)) + Math.min(late, QUEUE_MICROS.coordinator / 2);
    this.#lateBalance = Math.min(balance, QUEUE_MICROS.coordinator + RATE_MICROS);
    this.#lateAt = now;
  }

  /** The acknowledged bytes per second in the last complete period. */
  rate(now: Micros): number {
    this.#meter.add(0, now);
    return this.#meter.rate;
  }

  /** Whether bulk has been late for longer than a coordinator's batches may wait. */
  isSaturated(now: Micros): boolean {
    return this.#lateBalance - (now - this.#lateAt) > QUEUE_MICROS.coordinator;
  }
}

/** Stale messages are dropped down to these bytes. On a slow link, even a few large values take long. */
const KEPT_BYTES = 4_194_304;

/** A message in a lane. */
interface QueuedMessage<Item> {
  readonly item: Item;
  readonly bytes: number;
  readonly traffic: Traffic;
  readonly queuedAt: Micros;
}

/** The messages of one lane that are not wholly sent, in the order of sending. */
class LaneQueue<Item> {
  readonly messages: QueuedMessage<Item>[] = [];
  /** The number of messages of each instance. */
  readonly instances: Map<InstanceId, number> = new Map();
  /** The bytes of the first message that are sent. */
  offset = 0;
  /** The bytes that are not sent. */
  bytes = 0;

  push(message: QueuedMessage<Item>): void {
    if (message.traffic.isState === true) {
      let index = this.offset === 0 ? 0 : 1;
      while (this.messages[index]?.traffic.isState === true) index += 1;
      this.messages.splice(index, 0, message);
    } else this.messages.push(message);
    this.bytes += message.bytes;
    addCount(this.instances, message.traffic.instance, 1);
  }

  /** Marks further bytes of the first message as sent. */
  advance(bytes: number): void {
    this.bytes -= bytes;
    this.offset += bytes;
    const first = this.messages[0];
    if (first === undefined || this.offset < first.bytes) return;
    this.messages.shift();
    this.offset = 0;
    addCount(this.instances, first.traffic.instance, -1);
  }

  /** Removes and returns the first message of which nothing is sent, if it is stale. */
  takeStale(now: Micros): QueuedMessage<Item> | null {
    const index = this.offset === 0 ? 0 : 1;
    const oldest = this.messages[index];
    if (oldest === undefined || this.bytes <= KEPT_BYTES) return null;
    if (now - oldest.queuedAt < STALE_MICROS) return null;
    this.messages.splice(index, 1);
    this.bytes -= oldest.bytes;
    addCount(this.instances, oldest.traffic.instance, -1);
    return oldest;
  }
}

/** The most messages in one lane, and the most unacknowledged chunks. */
const MESSAGES_MAX = 16_384;
/**
 * While both lanes have messages, a link carries this many bytes of answers for each of bulk: its peer needs
 * the older values first.
 */
const BACKGROUND_WEIGHT = 7;

/**
 * What the receiver learns with a chunk. A chunk of no bytes only announces `waitingBytes` and measures the
 * round trip.
 */
export interface ChunkHeader {
  readonly lane: Lane;
  readonly bytes: number;
  /** The bytes of the message that follow in later chunks. */
  readonly restBytes: number;
  /** The bytes that are still queued in both lanes. */
  readonly waitingBytes: number;
  /** Whether the acknowledgement must leave at once. Otherwise it may wait for another message. */
  readonly asksForAck: boolean;
}

/** A part of a message, which the driver sends in order with the urgent messages. */
export interface Chunk<Item> extends ChunkHeader {
  /** Null in a chunk of no bytes. */
  readonly item: Item | null;
  readonly offset: number;
}

/** Acknowledges the chunks that have arrived since the previous acknowledgement. */
export interface Ack {
  readonly chunks: number;
  /** When the last of them arrived, by the receiver's clock, and the time since. */
  readonly arrivedAt: Micros;
  readonly heldMicros: Micros;
  /** Whether the receiver's processor is busy. */
  readonly isBusy: boolean;
}

/** What the links of one replica share. */
export interface LinkHost {
  readonly now: () => Micros;
  /** Whether the replica's processor is so busy that it delays messages. */
  readonly isBusy: () => boolean;
  readonly background: BackgroundQuota;
  readonly ceiling: WindowCeiling;
  readonly linkCount: number;
}

interface SentChunk {
  readonly bytes: number;
  readonly sentAt: Micros;
  readonly inFlightBytes: number;
  /** Of the chunk's message; null in a chunk of no bytes. */
  readonly traffic: Traffic | null;
  readonly queuedAt: Micros;
  readonly isLast: boolean;
}

/**
 * One end of one connection, which must deliver in order and lose nothing. The scheduler holds the messages
 * that are not urgent, and releases them in chunks as the peer acknowledges earlier ones. An urgent message
 * therefore waits behind one window at most. After `push` and `onAck`, the driver sends what `next` returns
 * until that is null.
 */
export class LinkScheduler<Item> {
  readonly #host: LinkHost;
  readonly #bytesMax: number;
  readonly #lanes = [new LaneQueue<Item>(), new LaneQueue<Item>()] as const;
  readonly #window: LinkWindow;
  readonly #load: LinkLoad;
  readonly #sent: SentChunk[] = [];
  /** The names of the queued and the unacknowledged messages, with their numbers. */
  readonly #names = new Map<string, number>();
  /** The weighted bytes of bulk less those of background traffic, sent while both lanes had messages. */
  #bulkLead = 0;
  #announcedBytes = 0;
  #incomingBytes = 0;
  #receivedAt: Micros = 0;
  /** The bytes that are queued and not sent. */
  waitingBytes = 0;
  inFlightBytes = 0;
  receivedBytes = 0;
  /** The chunks from the peer that the next acknowledgement covers. */
  chunksToAck = 0;
  /** The messages that were dropped because they were stale or the queue was full. */
  droppedCount = 0;
  /**
   * Whether background traffic waits for its quota. No acknowledgement may follow, so the driver calls `next`
   * again soon.
   */
  isHeldBack = false;
  /** False on the link to a guest, which gets no new values. */
  hasCarriedBulk = false;

  constructor(host: LinkHost, bytesMax: number) {
    this.#host = host;
    this.#bytesMax = bytesMax;
    this.#window = new LinkWindow(host);
    this.#load = new LinkLoad(host.now());
  }

  get waitingCount(): number {
    return this.#lanes[Lane.Bulk].messages.length + this.#lanes[Lane.Background].messages.length;
  }

  get state(): LinkState {
    const now = this.#host.now();
    let oldest = this.#sent.find(({ bytes }) => bytes > 0)?.queuedAt ?? now;
    for (const { messages } of this.#lanes) oldest = Math.min(oldest, messages[0]?.queuedAt ?? now);
    return {
      isUp: true,
      roundTrip: this.#window.roundTrip,
      loadDelay: Math.max(0, this.#window.roundTrip - this.#window.leastRoundTrip),
      rate: this.#load.rate(now),
      queuedBytes: this.waitingBytes + this.inFlightBytes,
      queueDelay: now - oldest,
      incomingBytes: this.#incomingBytes,
      receivedBytes: this.receivedBytes,
    };
  }

  isSaturated(now: Micros): boolean {
    return this.#load.isSaturated(now);
  }

  /** Queues or drops a message. Returns false if the driver must instead send it like an urgent one. */
  push(item: Item, bytes: number, traffic: Traffic): boolean {
    if (traffic.kept !== undefined) return false;
    const queue = this.#lanes[traffic.lane];
    if (traffic.isSmall && !queue.instances.has(traffic.instance)) return false;
    if (traffic.duplicateOf !== null && this.#names.has(traffic.duplicateOf)) return true;

    const now = this.#host.now();
    for (let stale = queue.takeStale(now); stale !== null; stale = queue.takeStale(now)) {
      this.waitingBytes -= stale.bytes;
      this.droppedCount += 1;
      this.#countNames(stale.traffic, -1);
    }
    if (this.waitingBytes + bytes > this.#bytesMax || queue.messages.length >= MESSAGES_MAX) {
      this.droppedCount += 1;
      return true;
    }
    queue.push({ item, bytes, traffic, queuedAt: now });
    this.waitingBytes += bytes;
    this.#countNames(traffic, 1);
    return true;
  }

  /** The next chunk to send; null if there is none for now. */
  next(): Chunk<Item> | null {
    this.isHeldBack = false;
    if (this.waitingBytes === 0 || this.#sent.length >= MESSAGES_MAX) return null;
    const now = this.#host.now();
    const window = this.#window;
    const measuresBase = now >= window.baseExpiresAt;
    const hasRoom = measuresBase ? this.inFlightBytes === 0 : this.inFlightBytes < window.bytes;
    const message = hasRoom ? this.#nextMessage() : undefined;
    if (message === undefined) return this.#announcedBytes === 0 ? this.probe() : null;
    if (measuresBase) window.onMeasuring();
    return this.#cut(message, measuresBase, now);
  }

  /**
   * A chunk of no bytes, which the driver sends with each heartbeat; null if too many chunks are
   * unacknowledged.
   */
  probe(): Chunk<Item> | null {
    if (this.#sent.length >= MESSAGES_MAX) return null;
    const { inFlightBytes, waitingBytes } = this;
    const now = this.#host.now();
    this.#sent.push({ bytes: 0, sentAt: now, inFlightBytes, traffic: null, queuedAt: now, isLast: false });
    this.#announcedBytes = waitingBytes;
    const asksForAck = this.#window.roundTrip === 0;
    return { item: null, lane: Lane.Bulk, offset: 0, bytes: 0, restBytes: 0, waitingBytes, asksForAck };
  }

  /** Takes the peer's acknowledgement. Returns false if it covers no chunk, or chunks that were not sent. */
  onAck(ack: Ack): boolean {
    const newest = this.#sent[ack.chunks - 1];
    if (newest === undefined) return false;

    const now = this.#host.now();
    let ackedBytes = 0;
    let bulkQueuedAt = now;
    for (const { bytes, traffic, queuedAt, isLast } of this.#sent.splice(0, ack.chunks)) {
      if (traffic === null) continue;
      ackedBytes += bytes;
      if (traffic.lane === Lane.Bulk) bulkQueuedAt = queuedAt;
      if (isLast) this.#countNames(traffic, -1);
    }
    this.inFlightBytes -= ackedBytes;
    const isBusy = ack.isBusy || this.#host.isBusy();
    const roundTrip = Math.max(1, now - newest.sentAt - ack.heldMicros);
    const { sentAt, inFlightBytes } = newest;
    const oneWay = ack.arrivedAt - sentAt;
    this.#window.onSample({ roundTrip, oneWay, inFlightBytes, ackedBytes, isBusy }, now);
    this.#host.ceiling.onAcknowledged(ackedBytes, roundTrip - this.#window.leastRoundTrip, now);
    this.#window.limitTo(Math.min(this.#bytesMax, this.#host.ceiling.bytesFor(this.#window, now)));
    this.#load.onAcknowledged(ackedBytes, now);
    const age = now - bulkQueuedAt - ack.heldMicros;
    const isExcused = isBusy || this.#window.isStartingUp;
    if (!isExcused && age > this.#window.base + QUEUE_MICROS.link) this.#load.onLate(age, now);
    return true;
  }

  /** Notes a chunk that has arrived from the peer. */
  onChunk({ bytes, waitingBytes }: ChunkHeader): void {
    this.receivedBytes += bytes;
    this.#incomingBytes = waitingBytes;
    this.#receivedAt = this.#host.now();
    this.chunksToAck += 1;
  }

  /** The acknowledgement to send now. `chunksToAck` must not be 0. */
  takeAck(): Ack {
    const chunks = this.chunksToAck;
    this.chunksToAck = 0;
    return {
      chunks,
      arrivedAt: this.#receivedAt,
      heldMicros: this.#host.now() - this.#receivedAt,
      isBusy: this.#host.isBusy(),
    };
  }

  #nextMessage(): QueuedMessage<Item> | undefined {
    const bulk = this.#lanes[Lane.Bulk].messages[0];
    const background = this.#lanes[Lane.Background].messages[0];
    this.isHeldBack = background !== undefined && !this.#host.background.allows(this);
    if (bulk !== undefined && background !== undefined && !this.isHeldBack)
      return this.#bulkLead > 0 ? background : bulk;
    this.#bulkLead = 0;
    return this.isHeldBack ? bulk : (bulk ?? background);
  }

  #cut(message: QueuedMessage<Item>, measuresBase: boolean, now: Micros): Chunk<Item> {
    const { item, traffic, queuedAt } = message;
    const { lane } = traffic;
    const { offset } = this.#lanes[lane];
    const unsent = message.bytes - offset;
    const usual = measuresBase ? this.#window.chunkBytesMin : this.#window.chunkBytes;
    // A short rest is not worth a chunk of its own.
    const bytes = unsent < 1.5 * usual ? unsent : usual;
    this.#lanes[lane].advance(bytes);
    this.waitingBytes -= bytes;
    this.inFlightBytes += bytes;
    this.#bulkLead += lane === Lane.Bulk ? BACKGROUND_WEIGHT * bytes : -bytes;
    this.hasCarriedBulk ||= lane === Lane.Bulk;
    if (lane === Lane.Bulk) this.#host.background.onBulkSent(bytes);
    else this.#host.background.onBackgroundSent(this, bytes);

    const { inFlightBytes, waitingBytes } = this;
    this.#sent.push({ bytes, sentAt: now, inFlightBytes, traffic, queuedAt, isLast: bytes === unsent });
    this.#announcedBytes = waitingBytes;
    const asksForAck = measuresBase || 2 * inFlightBytes >= this.#window.bytes;
    return { item, lane, offset, bytes, restBytes: unsent - bytes, waitingBytes, asksForAck };
  }

  #countNames({ names }: Traffic, change: number): void {
    for (const name of names) addCount(this.#names, name, change);
  }
}
