import type { TLSSocket } from "node:tls";
import { CLIENT_PROTOCOL } from "@destiny/client/links/client-protocols";
import { bindingOf } from "@destiny/client/links/open-tls";
import type { Digest } from "@destiny/core/kernel/ids";
import { HEARTBEAT } from "@destiny/core/wire/clients/client-link";
import { encodeReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { millisAtLeastRate } from "@destiny/core/wire/clients/least-rate";
import type { Refusal } from "@destiny/core/wire/clients/reply";
import { REQUEST_BYTES_MAX } from "@destiny/core/wire/clients/request";
import { HELLO_SIGNATURE_BYTES } from "@destiny/core/wire/clients/signed-hello";
import { REGISTRATION_BYTES_MAX } from "@destiny/core/wire/clients/user-certificate";
import { encodeFrame, FrameParser, HEADER_BYTES } from "@destiny/core/wire/frame-parser";
import { sentBytesOf } from "@destiny/system/network/sent-bytes";
import { sourceOf } from "@destiny/system/network/source";
import { Countdown } from "@destiny/system/time/running-time";
import type { ClientFault, ClientLimits } from "./options.ts";
import { ReplyQueue } from "./reply-queue.ts";
import type { Traffic } from "./traffic.ts";

/**
 * The size of a hello (version, kind, cluster, client, signature and registration), which is the limit for frames
 * until the hello has arrived.
 */
const HELLO_BYTES = 2 + 32 + 64 + HELLO_SIGNATURE_BYTES + REGISTRATION_BYTES_MAX;
/** The limit for frames after the hello: version, kind, length and the largest request. */
const MESSAGE_BYTES_MAX: number = 2 + 4 + REQUEST_BYTES_MAX;
/** Time that a refused client gets to read the refusal before the socket is destroyed. */
const LINGER_MILLIS = 1_000;
/** TLS delivers whole records of 16 KiB, which take several seconds when many clients share a thin link. */
const RECEIVING_SWEEPS = 8;

/**
 * Why a connection is not read from. `checks`: too many bytes of requests are being verified. `turn`: this
 * turn of the event loop has read enough. `frames`: too many bytes of incomplete frames are held. `replies`:
 * the client has too many unread replies. `hellos`: its hellos wait to be verified. `account`: too many
 * messages of its account are being verified.
 */
export type PauseReason = "checks" | "turn" | "frames" | "replies" | "hellos" | "account";

/** The limits, counters and callbacks that a connection gets from its server. */
export interface ConnectionOwner {
  readonly limits: ClientLimits;
  readonly traffic: Traffic;
  /** A complete frame has arrived. The frame has its own buffer and may be retained. */
  onFrame(connection: ClientConnection, frame: Uint8Array): void;
  /** A chunk was read. `pendingBytes` is the length of the frame that the chunk leaves incomplete, or 0. */
  onRead(connection: ClientConnection, bytes: number, pendingBytes: number): void;
  /** The bytes of waiting replies have changed by this amount. */
  onBacklog(bytes: number): void;
  /**
   * Called once, when the connection stops delivering frames. `fault` is set if the client caused the close.
   */
  onClosed(connection: ClientConnection, fault: ClientFault | undefined): void;
  /** Called once, after all other callbacks, when the socket has closed. */
  onGone(connection: ClientConnection): void;
}

/** One TLS connection of a client: frames in, replies out, both bounded. */
export class ClientConnection {
  /** The clients that share this connection, in the order of their hellos. */
  readonly clients: Set<Digest> = new Set();
  /** The IPv4 address or IPv6 network that the connection comes from. */
  readonly source: string;
  /**
   * The key against whose shares the connection counts, or its source where keys are free. Undefined until the
   * first valid hello.
   */
  account: string | undefined;
  /** What hellos are signed for. */
  readonly binding: Digest;
  /** Whether replies may end with their times. */
  readonly takesTimes: boolean;
  /** Frees the connection's place among the pending connections. */
  readonly endHandshake: () => void;
  /** Bytes of this connection's requests that are still being verified. */
  underWayBytes = 0;
  readonly #socket: TLSSocket;
  readonly #owner: ConnectionOwner;
  readonly #parser: FrameParser;
  #deadline: Countdown;
  #closed = false;
  readonly #replies: ReplyQueue;
  readonly #pauses = new Set<PauseReason>();
  /** The number of bytes that have arrived of an incomplete frame. */
  #partialBytes = 0;
  /** When a sweep first saw that frame; null if none has. */
  #partialSinceMillis: number | null = null;
  /** Number of sweeps since the client last sent data. */
  #silentSweeps = 0;

  constructor(socket: TLSSocket, owner: ConnectionOwner, endHandshake: () => void) {
    this.endHandshake = endHandshake;
    this.source = sourceOf(socket.remoteAddress ?? "");
    this.binding = bindingOf(socket);
    this.takesTimes = socket.alpnProtocol === CLIENT_PROTOCOL;
    this.#socket = socket;
    this.#owner = owner;
    this.#parser = new FrameParser(HELLO_BYTES, (frame) => this.#onFrame(frame));
    this.#replies = new ReplyQueue(socket, (bytes) => this.#onBacklog(bytes));
    this.#deadline = new Countdown(owner.limits.handshakeTimeoutMillis, () => this.close("deadline"));
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => this.#read(chunk));
    socket.on("error", () => this.close());
    socket.on("end", () => this.close());
    socket.once("close", () => {
      this.close();
      owner.onGone(this);
    });
  }

  /** Stops the hello timeout, because the wait for a registration has its own, and ends with an answer. */
  onHelloHeld(): void {
    if (!this.#closed) this.#deadline.stop();
  }

  /** Adds a client after a valid hello, stops the hello timeout and raises the frame size limit. */
  open(client: Digest): void {
    this.#deadline.stop();
    this.clients.add(client);
    this.#parser.frameBytesMax = MESSAGE_BYTES_MAX;
  }

  /** Bytes of replies that wait for the client to read them. */
  get backlogBytes(): number {
    return this.#replies.bytes;
  }

  /**
   * Whether a part of a frame has arrived recently. The client's heartbeats and inquiries wait behind that
   * frame.
   */
  get isReceiving(): boolean {
    return this.clients.size > 0 && this.#partialBytes > 0 && this.#silentSweeps <= RECEIVING_SWEEPS;
  }

  /**
   * Queues an encoded message. The messages of one turn of the event loop are written together, and those of
   * one stream in order.
   */
  send(message: Uint8Array, stream?: string): void {
    if (this.#closed) return;
    const { traffic } = this.#owner;
    traffic.framesOut += 1;
    traffic.bytesOut += HEADER_BYTES + message.length;
    this.#replies.push(message, stream);
  }

  /** Stops reading: TCP slows the client down. */
  pause(reason: PauseReason): void {
    if (this.#closed) return;
    this.#pauses.add(reason);
    this.#socket.pause();
  }

  /** Reads again, unless the connection is paused for another reason too. */
  resume(reason: PauseReason): void {
    if (this.#pauses.delete(reason) && this.#pauses.size === 0 && !this.#closed) this.#socket.resume();
  }

  /**
   * Sends a heartbeat if the client's own heartbeats are not being read. The client then keeps the
   * connection; and if the client has ended, the write fails, which drops its unread requests.
   */
  beatIfPaused(): void {
    const isUnheard = this.#pauses.size > 0 || this.isReceiving;
    if (isUnheard && this.#replies.bytes === 0) this.send(HEARTBEAT);
  }

  /**
   * Called at each sweep. Returns the fault if the client is silent, a frame is overdue, or replies are not
   * being read. A frame that `blocksOthers` holds memory for which other frames wait.
   */
  overdue(nowMillis: number, blocksOthers: boolean): ClientFault | undefined {
    const { limits } = this.#owner;
    const { stallTimeoutMillis, silentSweepsMax } = limits;
    const frameTimeoutMillis = blocksOthers
      ? limits.blockingFrameTimeoutMillis
      : limits.frameTimeoutMillis + millisAtLeastRate(this.#partialBytes);
    this.#silentSweeps = this.#pauses.size > 0 ? 0 : this.#silentSweeps + 1;
    // The frame timeout restarts while the server has paused reading, unless the client caused the pause by
    // not reading its replies.
    if (this.#pauses.size > 0 && !this.#pauses.has("replies")) this.#partialSinceMillis = nowMillis;
    if (this.clients.size > 0 && this.#silentSweeps > silentSweepsMax) return "silent";
    if (this.#partialBytes === 0) this.#partialSinceMillis = null;
    else this.#partialSinceMillis ??= nowMillis;
    if (nowMillis - (this.#partialSinceMillis ?? nowMillis) > frameTimeoutMillis) return "slow-frame";
    const sentBytes = this.#replies.bytes === 0 ? 0 : sentBytesOf(this.#socket);
    return this.#replies.stalledMillis(nowMillis, sentBytes) > stallTimeoutMillis ? "stalled" : undefined;
  }

  /** Sends a refusal, without a guarantee of delivery, and closes the connection. */
  refuse(refusal: Refusal, fault: ClientFault): void {
    this.endWith(encodeReplicaMessage(refusal), fault);
  }

  /** Sends a last message, without a guarantee of delivery, and closes the connection. */
  endWith(message: Uint8Array, fault?: ClientFault): void {
    if (this.#closed) return;
    this.#replies.flush();
    this.#socket.end(encodeFrame(message));
    // Keep reading and discarding input. Unread data would cause a TCP reset, which could discard the
    // message.
    this.#socket.resume();
    this.#markClosed(fault);
    this.#deadline = new Countdown(LINGER_MILLIS, () => this.#socket.destroy());
  }

  /** Ends the connection at once. */
  close(fault?: ClientFault): void {
    if (this.#closed) {
      this.#deadline.stop();
      this.#socket.destroy();
      return;
    }
    this.#socket.destroy();
    this.#markClosed(fault);
  }

  #markClosed(fault: ClientFault | undefined): void {
    this.#closed = true;
    this.#deadline.stop();
    this.#parser.stop();
    this.#replies.close();
    this.#owner.onClosed(this, fault);
  }

  #read(chunk: Buffer): void {
    this.#owner.traffic.bytesIn += chunk.length;
    if (this.#closed) return;
    this.#silentSweeps = 0;
    this.#partialBytes += chunk.length;
    // Convert to a plain Uint8Array, because `Buffer.slice` returns a view where a copy is needed.
    const fits = this.#parser.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    if (this.#closed) return;
    if (fits) this.#owner.onRead(this, chunk.length, this.#parser.pendingBytes);
    else this.#owner.onFrame(this, TOO_LONG);
  }

  #onFrame(frame: Uint8Array): void {
    this.#owner.traffic.framesIn += 1;
    this.#partialBytes -= HEADER_BYTES + frame.length;
    this.#partialSinceMillis = null;
    // Copy the frame, because a queued request would otherwise keep the whole chunk in memory.
    this.#owner.onFrame(this, frame.length === frame.buffer.byteLength ? frame : frame.slice());
  }

  #onBacklog(bytes: number): void {
    if (this.#replies.bytes > this.#owner.limits.backlogBytesMax) this.pause("replies");
    else if (bytes < 0) this.resume("replies");
    this.#owner.onBacklog(bytes);
  }
}

/** The marker that is passed to `onFrame` in place of a frame whose length is out of bounds. */
export const TOO_LONG: Uint8Array = new Uint8Array(0);
