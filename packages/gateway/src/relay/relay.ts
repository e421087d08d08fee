import type { QueueHandshake } from "@destiny/client/links/link-options";
import type { LinkPool } from "@destiny/client/links/link-pool";
import { REPLY_BYTES_MAX } from "@destiny/core/wire/clients/client-protocol";
import {
  decodeRelayed,
  encodeBroken,
  encodeHeartbeat,
  encodeRelayed,
  HANG_UP,
  HEARTBEAT_MILLIS,
  PACE,
  RELAYED_OVERHEAD_BYTES,
} from "@destiny/core/wire/clients/relayed";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import { unlessMalformed } from "@destiny/core/wire/reader";
import type { AddressQuotas } from "../http/address-quotas.ts";
import type { DialQueue } from "./dial-queue.ts";
import { FramePieces } from "./frame-pieces.ts";
import { RelayLinks, type RelayUser } from "./relay-links.ts";
import type { Place, RelayPlaces } from "./relay-places.ts";

/** Bytes that may wait for a client that does not read, before its relay ends. */
const BACKLOG_BYTES_MAX = 16_777_216;
/** While this much waits for all clients together, the limit for each is `SMALL_BACKLOG_BYTES`. */
const ALL_BACKLOG_BYTES_MAX = 536_870_912;
const SMALL_BACKLOG_BYTES = 65_536;
/** Heartbeats after which a relay ends if its client has stopped acknowledging them. */
const UNACKNOWLEDGED_MAX = 60;
/** The time that a page gets to read the last frame. */
const LINGER_MILLIS = 1_000;

/** The way to a page: a response that stays open, or a WebSocket. */
export interface PageChannel {
  readonly writableLength: number;
  readonly writableEnded: boolean;
  write(frame: Uint8Array): unknown;
  end(): unknown;
  destroy(): unknown;
  once(event: "close", listener: () => void): unknown;
}

/** What the relays of a gateway share. */
export interface RelayHost {
  readonly places: RelayPlaces;
  readonly dials: DialQueue;
  readonly unfinishedBytes: AddressQuotas;
  /** The unread bytes of all relays, as of each one's last write. */
  backlogBytes: number;
  openPool(queueHandshake: QueueHandshake): LinkPool;
  /** The time between the heartbeats for a page that follows the gateway's pace. */
  heartbeatMillis(): number;
}

/** One page's relay: its place, its heartbeats and its links. It ends with its channel. */
export class Relay {
  readonly #host: RelayHost;
  readonly #channel: PageChannel;
  readonly #pool: LinkPool;
  readonly #links: RelayLinks;
  readonly #place: Place;
  readonly #pieces: FramePieces;
  #heartbeats: NodeJS.Timeout;
  /** The time between heartbeats that the page was told. Undefined until the page asks. */
  #paceMillis: number | undefined;
  /** Heartbeats since the client's last request. */
  #unacknowledged = 0;
  #backlogBytes = 0;
  #hasEnded = false;

  constructor(host: RelayHost, user: RelayUser, address: string, channel: PageChannel) {
    const { places, dials } = host;
    this.#host = host;
    this.#channel = channel;
    this.#pool = host.openPool((replica, start) =>
      dials.enter({
        replica,
        start,
        group: this.#place.holder?.group ?? "",
        ...this.#links.beginAttempt(replica),
      }),
    );
    const end = (reason: string): void => this.#end(textFrame(HANG_UP, reason));
    this.#pieces = new FramePieces(host.unfinishedBytes, address, { take: this.#take, end });
    this.#place = places.take(address, end);
    this.#links = new RelayLinks(this.#pool, user, {
      write: (frame) => this.#write(frame),
      resized: (links) => places.resize(this.#place, 1 + links),
      reached: (replica) => dials.onReached(replica),
      proved: (key) => places.prove(this.#place, key),
      end,
    });
    this.#heartbeats = setInterval(() => this.#beat(), HEARTBEAT_MILLIS);
    this.#beat();
    // The relay ends when an epoch begins, because its messages name replicas by their positions in one
    // epoch. A last heartbeat tells the client the new epoch.
    const stopFollowing = this.#pool.epochs.listen({
      leave: () => this.#links.close(),
      enter: () => this.#end(encodeHeartbeat(this.#pool.epochs.epoch)),
    });
    channel.once("close", () => {
      this.#release();
      stopFollowing();
    });
  }

  /** Takes whole frames of the page; none acknowledge the heartbeats. Returns false if the bytes are invalid. */
  receive(bytes: Uint8Array): boolean {
    return this.#parse(bytes, new FrameParser(REPLY_BYTES_MAX + RELAYED_OVERHEAD_BYTES, this.#take));
  }

  /** As {@link receive}, for a message of the WebSocket, which may begin or end within a frame. */
  receivePiece(bytes: Uint8Array): boolean {
    // After the end, the page must still be able to read the reason.
    return this.#parse(bytes, this.#pieces) || this.#hasEnded;
  }

  readonly #take = (frame: Uint8Array): void => {
    const relayed = decodeRelayed(frame);
    if (relayed.replica === PACE) this.#setPace();
    else this.#links.forward(relayed);
  };

  #parse(bytes: Uint8Array, parser: Pick<FrameParser, "push">): boolean {
    this.#unacknowledged = 0;
    return unlessMalformed(() => parser.push(bytes)) === true;
  }

  #setPace(): void {
    const millis = this.#host.heartbeatMillis();
    if (millis === this.#paceMillis || this.#hasEnded) return;
    this.#paceMillis = millis;
    clearInterval(this.#heartbeats);
    this.#heartbeats = setInterval(() => this.#beat(), millis);
    this.#write(textFrame(PACE, String(millis)));
  }

  #beat(): void {
    this.#unacknowledged += 1;
    if (this.#unacknowledged > UNACKNOWLEDGED_MAX) return void this.#channel.destroy();
    if (this.#paceMillis !== undefined) this.#setPace();
    this.#write(encodeHeartbeat(this.#pool.epochs.epoch));
  }

  #write(frame: Uint8Array): void {
    if (this.#hasEnded || this.#channel.writableEnded) return;
    this.#countBacklog(this.#channel.writableLength);
    const max = this.#host.backlogBytes > ALL_BACKLOG_BYTES_MAX ? SMALL_BACKLOG_BYTES : BACKLOG_BYTES_MAX;
    if (this.#backlogBytes > max) this.#channel.destroy();
    else this.#channel.write(frame);
  }

  #countBacklog(bytes: number): void {
    this.#host.backlogBytes += bytes - this.#backlogBytes;
    this.#backlogBytes = bytes;
  }

  #end(lastFrame: Uint8Array): void {
    this.#write(lastFrame);
    this.#release();
    this.#channel.end();
    setTimeout(() => this.#channel.destroy(), LINGER_MILLIS).unref();
  }

  #release(): void {
    this.#hasEnded = true;
    clearInterval(this.#heartbeats);
    this.#links.close();
    this.#pieces.close();
    this.#countBacklog(0);
    this.#host.places.free(this.#place);
  }
}

function textFrame(replica: typeof PACE | typeof HANG_UP, text: string): Uint8Array {
  return encodeRelayed({ replica, message: encodeBroken(text) });
}
