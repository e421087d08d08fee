import type { TLSSocket } from "node:tls";
import { NOTICE_PROTOCOL } from "@destiny/client/replica-link";
import type { Digest } from "@destiny/core/kernel/ids";
import { encodeReplicaMessage } from "@destiny/core/wire/client-protocol";
import { encodeFrame, encodeFrames, FrameParser, HEADER_BYTES } from "@destiny/core/wire/frame-parser";
import { LIMITS } from "@destiny/core/wire/limits";
import type { RefusalCode } from "@destiny/core/wire/reply";
import { Countdown, runningMillis } from "@destiny/crypto/time/running-time";
import type { ClientFault, ClientLimits } from "./options.ts";
import type { Traffic } from "./traffic.ts";

/** Version, kind, cluster and client: no frame before the hello is longer. */
const HELLO_BYTES = 2 + 32 + 32;
/** Version, kind, length and a request. */
const MESSAGE_BYTES_MAX: number = 2 + 4 + LIMITS.requestBytesMax;
/** Replies that may wait, whatever their size: each costs memory beside its bytes. */
const WAITING_WRITES_MAX = 8_192;
/** How long a refused client may take to read why. */
const FAREWELL_MILLIS = 1_000;
const KEEP_ALIVE_MILLIS = 15_000;

/** Whom a connection tells. */
export interface ConnectionOwner {
  readonly limits: ClientLimits;
  readonly traffic: Traffic;
  /** A frame with bytes of its own, to be held as long as need be. */
  onFrame(connection: ClientConnection, frame: Uint8Array): void;
  /** Once: nothing more comes in. The fault is the client's; without one the connection just ended, or we closed it. */
  onClosed(connection: ClientConnection, fault: ClientFault | undefined): void;
  /** Once, last: the socket is gone. */
  onGone(connection: ClientConnection): void;
}

/** One TLS connection of a client: frames in, replies out, both bounded. */
export class ClientConnection {
  /** Whose replies come here, in the order of their hellos: programs with many clients share a connection. */
  readonly clients: Set<Digest> = new Set();
  /** Whether a signature of the client came over it. */
  proven = false;
  /** Whether the client knows heartbeats and notices. */
  readonly takesNotices: boolean;
  /** Bytes of its requests that the owner has not answered for. */
  underWayBytes = 0;
  readonly #socket: TLSSocket;
  readonly #owner: ConnectionOwner;
  readonly #parser: FrameParser;
  #deadline: Countdown;
  #closed = false;
  /** Messages of this callback. */
  readonly #leaving: Uint8Array[] = [];
  #leavingBytes = 0;
  /** Bytes of a frame that is not complete, and when its first one came. */
  #partialBytes = 0;
  #partialSinceMillis = 0;
  #waitingWrites = 0;
  /** When the last write began with none before it, or ended. */
  #progressMillis = 0;
  /** Looks at the clock since the client last sent anything. */
  #silentSweeps = 0;

  constructor(socket: TLSSocket, owner: ConnectionOwner) {
    this.#socket = socket;
    this.#owner = owner;
    this.takesNotices = socket.alpnProtocol === NOTICE_PROTOCOL;
    this.#parser = new FrameParser(HELLO_BYTES, (frame) => this.#onFrame(frame));
    this.#deadline = new Countdown(owner.limits.handshakeTimeoutMillis, () => this.close("deadline"));
    socket.setNoDelay(true);
    socket.setKeepAlive(true, KEEP_ALIVE_MILLIS);
    socket.on("data", (chunk: Buffer) => this.#read(chunk));
    socket.on("error", () => this.close());
    socket.on("end", () => this.close());
    socket.once("close", () => {
      this.close();
      owner.onGone(this);
    });
  }

  /** A hello was good: longer frames from now on, and no deadline. */
  open(client: Digest): void {
    this.#deadline.stop();
    this.clients.add(client);
    this.#parser.frameBytesMax = MESSAGE_BYTES_MAX;
  }

  /** Writes a message that was encoded, with all others of this callback: before what is for peers. Closes the connection if it reads too slowly. */
  send(message: Uint8Array): void {
    if (this.#closed) return;
    const { limits, traffic } = this.#owner;
    const bytes = HEADER_BYTES + message.length;
    const waiting = this.#socket.writableLength + this.#leavingBytes + bytes;
    if (waiting > limits.backlogBytesMax || this.#waitingWrites >= WAITING_WRITES_MAX) {
      return this.close("slow-reader");
    }
    if (this.#waitingWrites === 0) this.#progressMillis = runningMillis();
    this.#waitingWrites += 1;
    traffic.framesOut += 1;
    traffic.bytesOut += bytes;
    this.#leavingBytes += bytes;
    if (this.#leaving.push(message) === 1) process.nextTick(this.#flush);
  }

  /** Stops reading: TCP slows the client down. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    if (!this.#closed) this.#socket.resume();
  }

  /** What a look at the clock finds: a frame that does not end, replies that nobody reads, or a client that is gone. */
  overdue(nowMillis: number): ClientFault | undefined {
    const { frameTimeoutMillis, stallTimeoutMillis, silentSweepsMax } = this.#owner.limits;
    this.#silentSweeps += 1;
    // While we do not read, it is not the client's fault that its frame does not end, nor that it is silent.
    if (this.#socket.isPaused()) {
      this.#partialSinceMillis = nowMillis;
      this.#silentSweeps = 0;
    }
    if (this.takesNotices && this.clients.size > 0 && this.#silentSweeps > silentSweepsMax) return "silent";
    if (this.#partialBytes > 0 && nowMillis - this.#partialSinceMillis > frameTimeoutMillis)
      return "slow-frame";
    if (this.#waitingWrites > 0 && nowMillis - this.#progressMillis > stallTimeoutMillis) return "stalled";
    return undefined;
  }

  /** Says why, as far as the client still listens, and ends the connection. */
  refuse(code: RefusalCode, fault: ClientFault, client: Digest): void {
    if (this.#closed) return;
    const refusal = { type: "refusal", client, timestamp: 0, code, coordinator: 0 } as const;
    this.#flush();
    this.#socket.end(encodeFrame(encodeReplicaMessage(refusal)));
    // What still comes is read and dropped, or the system would answer with a reset that overtakes our words.
    this.#socket.resume();
    this.#shut(fault);
    this.#deadline = new Countdown(FAREWELL_MILLIS, () => this.#socket.destroy());
  }

  /** Ends the connection at once. */
  close(fault?: ClientFault): void {
    if (this.#closed) {
      this.#deadline.stop();
      this.#socket.destroy();
      return;
    }
    this.#socket.destroy();
    this.#shut(fault);
  }

  #shut(fault: ClientFault | undefined): void {
    this.#closed = true;
    this.#deadline.stop();
    this.#parser.stop();
    this.#owner.onClosed(this, fault);
  }

  #read(chunk: Buffer): void {
    this.#owner.traffic.bytesIn += chunk.length;
    if (this.#closed) return;
    this.#silentSweeps = 0;
    if (this.#partialBytes === 0) this.#partialSinceMillis = runningMillis();
    this.#partialBytes += chunk.length;
    // Plain bytes: a Buffer's slice would be a view where a copy is meant.
    const fits = this.#parser.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    if (!fits && !this.#closed) this.#owner.onFrame(this, TOO_LONG);
  }

  #onFrame(frame: Uint8Array): void {
    this.#owner.traffic.framesIn += 1;
    this.#partialBytes -= HEADER_BYTES + frame.length;
    this.#partialSinceMillis = runningMillis();
    // A request waits long enough for a copy to be cheaper than the chunk that it would keep alive.
    this.#owner.onFrame(this, frame.length === frame.buffer.byteLength ? frame : frame.slice());
  }

  readonly #flush = (): void => {
    const messages = this.#leaving.splice(0);
    const { length } = messages;
    this.#leavingBytes = 0;
    if (this.#closed || length === 0) return;
    const bytes = encodeFrames(messages);
    // What has to wait for the client must not keep a whole buffer of the pool in memory.
    this.#socket.write(this.#socket.writableLength > 0 ? bytes.slice() : bytes, () => {
      this.#waitingWrites -= length;
      this.#progressMillis = runningMillis();
    });
  };
}

/** Stands for a frame whose length is out of bounds. */
export const TOO_LONG: Uint8Array = new Uint8Array(0);
