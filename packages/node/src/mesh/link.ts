import type { TLSSocket } from "node:tls";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import { Countdown, runningMillis } from "@destiny/crypto/time/running-time";
import { decodeHello, HELLO_BYTES } from "./hello.ts";
import type { MeshFault, MeshLimits } from "./options.ts";
import type { Peer } from "./peer.ts";
import { SendQueue } from "./send-queue.ts";
import { HEARTBEAT_PROTOCOL } from "./tls.ts";

/**
 * Bytes handed to the socket at a time: few enough that a slow peer is seen to make progress, enough to be
 * fast.
 */
const WRITE_BYTES = 262_144;
const KEEP_ALIVE_MILLIS = 5_000;
/** How long a frame that is not urgent waits for another: a write of its own wakes the peer. */
const LINGER_MILLIS = 20;

/** Whom a link tells. Calls come one at a time, never from within `send`. */
export interface LinkOwner {
  /** The first frame. Answer with {@link Link.open} or {@link Link.close}. */
  onHello(link: Link, frame: Uint8Array): void;
  onFrame(link: Link, frame: Uint8Array): void;
  /** Once. The fault is the peer's; without one the connection just ended, or we closed it. */
  onClosed(link: Link, fault: MeshFault | undefined): void;
}

/** Whose connection it is, which end began it, and under which limits. */
export interface LinkOptions {
  readonly peer: Peer;
  readonly dialled: boolean;
  readonly owner: LinkOwner;
  readonly limits: MeshLimits;
}

/** One TLS connection with a peer whose certificate is the pinned one: frames in, frames out. */
export class Link {
  readonly peer: Peer;
  /** Whether we dialled. */
  readonly dialled: boolean;
  readonly #socket: TLSSocket;
  readonly #limits: MeshLimits;
  readonly #owner: LinkOwner;
  readonly #parser: FrameParser;
  readonly #queue: SendQueue;
  readonly #deadline: Countdown;
  /** Whether both ends send heartbeats: our hello, said again. */
  readonly #heartbeats: boolean;
  #opened = false;
  #closed = false;
  #scheduled = false;
  #lingering: NodeJS.Timeout | null = null;
  /** Bytes that the socket has and the kernel does not yet; 0 if no write is under way. */
  #bytesInFlight = 0;
  #framesInFlight = 0;
  /** When the last write began or ended, by `runningMillis()`. */
  #progressMillis = 0;
  /** Whether anything was written, and read, since the last heartbeat was due. */
  #hasSpoken = false;
  #hasHeard = false;
  #silentHeartbeats = 0;

  constructor(socket: TLSSocket, options: LinkOptions) {
    const { peer, dialled, owner, limits } = options;
    this.#socket = socket;
    this.peer = peer;
    this.dialled = dialled;
    this.#owner = owner;
    this.#limits = limits;
    this.#queue = new SendQueue(limits.backlogBytesMax);
    this.#parser = new FrameParser(HELLO_BYTES, (frame) => this.#receive(frame));
    this.#heartbeats = socket.alpnProtocol === HEARTBEAT_PROTOCOL;
    this.#deadline = new Countdown(limits.handshakeTimeoutMillis, () => this.close("deadline"));
    socket.setNoDelay(true);
    socket.setKeepAlive(true, KEEP_ALIVE_MILLIS);
    socket.on("data", (chunk: Uint8Array) => this.#read(chunk));
    socket.on("error", () => this.close());
    socket.on("close", () => this.close());
  }

  /** Bytes of frames that wait, in the queue or in the socket. */
  get backlogBytes(): number {
    return this.#queue.bytes + this.#bytesInFlight;
  }

  /** The hello was good: frames up to the limit from now on, and no deadline. */
  open(): void {
    this.#deadline.stop();
    this.#opened = true;
    this.#parser.frameBytesMax = this.#limits.frameBytesMax;
  }

  /**
   * Queues a frame, to be written with all others of this turn of the event loop. Drops it if the queue is
   * full. One that is not urgent waits a moment for one that is.
   */
  send(frame: Uint8Array, isUrgent = true): void {
    if (!this.#queue.push(frame)) {
      this.peer.statistics.framesDropped += 1;
      return;
    }
    if (this.#scheduled || this.#bytesInFlight > 0) return;
    if (!isUrgent) return this.#linger();
    this.#scheduled = true;
    setImmediate(this.#flush);
  }

  /** Stops reading: the peer is slowed down by TCP. What was read already may still be handed on. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Whether a write has been under way for too long without an end. */
  isStalled(nowMillis: number): boolean {
    return this.#bytesInFlight > 0 && nowMillis - this.#progressMillis > this.#limits.stallTimeoutMillis;
  }

  /**
   * A heartbeat is due: sends this one unless something else was written since the last. True if the peer has been silent for
   * too long. That is counted in heartbeats, not by the clock: while this process does not run, nobody can be heard.
   */
  beat(heartbeat: Uint8Array): boolean {
    if (!this.#heartbeats || !this.#opened) return false;
    if (!this.#hasSpoken && this.backlogBytes === 0) this.send(heartbeat);
    this.#hasSpoken = false;
    const excused = this.#hasHeard || this.#socket.isPaused();
    this.#silentHeartbeats = excused ? 0 : this.#silentHeartbeats + 1;
    this.#hasHeard = false;
    return this.#silentHeartbeats >= this.#limits.silentHeartbeatsMax;
  }

  /** Ends the connection at once; what waits is dropped and counted. */
  close(fault?: MeshFault): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#deadline.stop();
    this.#parser.stop();
    this.peer.statistics.framesDropped += this.#queue.length + this.#framesInFlight;
    this.#queue.clear();
    this.#bytesInFlight = 0;
    this.#socket.destroy();
    this.#owner.onClosed(this, fault);
  }

  #read(chunk: Uint8Array): void {
    this.peer.statistics.bytesIn += chunk.length;
    this.#hasHeard = true;
    // Plain bytes: a Buffer's slice is a view, and would keep the whole chunk alive where a copy is meant.
    const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
    if (!this.#parser.push(bytes)) this.close("frame-length");
  }

  #receive(frame: Uint8Array): void {
    this.peer.statistics.framesIn += 1;
    if (!this.#opened) this.#owner.onHello(this, frame);
    else if (!this.#isHeartbeat(frame)) this.#owner.onFrame(this, frame);
  }

  #isHeartbeat(frame: Uint8Array): boolean {
    return this.#heartbeats && frame.length === HELLO_BYTES && decodeHello(frame) !== undefined;
  }

  #linger(): void {
    if (this.#lingering !== null) return;
    this.#lingering = setTimeout(this.#flush, LINGER_MILLIS);
  }

  /** One write at a time: its end is the sign of progress, and meanwhile the next frames gather. */
  readonly #flush = (): void => {
    this.#scheduled = false;
    if (this.#lingering !== null) clearTimeout(this.#lingering);
    this.#lingering = null;
    if (this.#closed || this.#bytesInFlight > 0) return;
    const waiting = this.#queue.length;
    const pieces = this.#queue.take(WRITE_BYTES);
    const last = pieces.pop();
    if (last === undefined) return;

    this.#framesInFlight = waiting - this.#queue.length;
    this.#bytesInFlight = pieces.reduce((sum, piece) => sum + piece.length, last.length);
    this.#progressMillis = runningMillis();
    this.#hasSpoken = true;
    if (pieces.length === 0) return void this.#socket.write(last, this.#written);
    this.#socket.cork();
    for (const piece of pieces) this.#socket.write(piece);
    this.#socket.write(last, this.#written);
    this.#socket.uncork();
  };

  readonly #written = (error?: Error | null): void => {
    if (this.#closed || error) return; // The socket's close event follows an error.
    this.peer.statistics.bytesOut += this.#bytesInFlight;
    this.peer.statistics.framesOut += this.#framesInFlight;
    this.#bytesInFlight = 0;
    this.#framesInFlight = 0;
    this.#flush();
  };
}
