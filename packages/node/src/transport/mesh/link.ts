import type { TLSSocket } from "node:tls";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import { Countdown } from "@destiny/system/time/running-time";
import { Phase, TurnTask } from "@destiny/system/time/turn";
import { decodeHello, HELLO_BYTES } from "./hello.ts";
import type { MeshFault, MeshLimits } from "./options.ts";
import type { Peer } from "./peer.ts";
import { SendQueue } from "./send-queue.ts";
import { HEARTBEAT_PROTOCOL } from "./tls.ts";

/**
 * Maximum bytes per socket write: small enough that a slow peer completes writes before the stall timeout,
 * and large enough for high throughput.
 */
const WRITE_BYTES = 262_144;
const KEEP_ALIVE_MILLIS = 5_000;
/** Maximum delay of a non-urgent frame. Sharing a write with later frames saves the peer a wake-up. */
const LINGER_MILLIS = 20;

/** The callbacks of a link. They are called one at a time, and never from within `send`. */
export interface LinkOwner {
  /** Called with the first frame. The owner must call {@link Link.open} or {@link Link.close}. */
  onHello(link: Link, frame: Uint8Array): void;
  onFrame(from: ReplicaId, frame: Uint8Array): void;
  /**
   * Called once. `fault` is the peer's fault; undefined if the connection ended or was closed without one.
   */
  onClosed(link: Link, fault: MeshFault | undefined): void;
}

/** Options of a {@link Link}. `dialled` is true if this replica initiated the connection. */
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
  /** Whether both ends negotiated heartbeats. A heartbeat is a repeated hello frame. */
  readonly #usesHeartbeats: boolean;
  #opened = false;
  #closed = false;
  readonly #writing = new TurnTask(Phase.Peers, () => this.#flush());
  #lingerTimer: NodeJS.Timeout | null = null;
  /** Bytes passed to the socket and not yet accepted by the kernel; 0 if no write is in progress. */
  #bytesInFlight = 0;
  #framesInFlight = 0;
  /** When {@link isStalled} first saw the write that is in progress; null if it has not seen that write. */
  #writeSeenMillis: number | null = null;
  /**
   * Whether anything was written to the socket, and whether anything was read from it, in this heartbeat
   * interval.
   */
  #hasWritten = false;
  #hasRead = false;
  #silentHeartbeats = 0;

  constructor(socket: TLSSocket, options: LinkOptions) {
    const { peer, dialled, owner, limits } = options;
    this.#socket = socket;
    this.peer = peer;
    this.dialled = dialled;
    this.#owner = owner;
    this.#limits = limits;
    this.#queue = new SendQueue(limits.backlogBytesMax);
    this.#parser = new FrameParser(HELLO_BYTES, this.#receive.bind(this));
    this.#usesHeartbeats = socket.alpnProtocol === HEARTBEAT_PROTOCOL;
    this.#deadline = new Countdown(limits.handshakeTimeoutMillis, () => this.close("deadline"));
    socket.setNoDelay(true);
    socket.setKeepAlive(true, KEEP_ALIVE_MILLIS);
    socket.on("data", this.#read.bind(this));
    socket.on("error", () => this.close());
    socket.on("close", () => this.close());
  }

  /** Bytes of frames that wait, in the queue or in the socket. */
  get backlogBytes(): number {
    return this.#queue.bytes + this.#bytesInFlight;
  }

  /** Accepts the peer's hello: cancels the handshake deadline and allows frames of full size. */
  open(): void {
    this.#deadline.stop();
    this.#opened = true;
    this.#parser.frameBytesMax = this.#limits.frameBytesMax;
  }

  /**
   * Queues a frame, or drops it if the queue is full. Urgent frames of one event loop iteration are written
   * together. A non-urgent frame waits up to {@link LINGER_MILLIS} to share a write with an urgent one.
   */
  send(frame: Uint8Array, isUrgent = true): void {
    if (!this.#queue.push(frame)) {
      this.peer.statistics.framesDropped += 1;
      return;
    }
    if (isUrgent) this.#writing.schedule();
    // A write does not cancel the timer, which would cost more than an occasional early write.
    else this.#lingerTimer ??= setTimeout(this.#endLingering, LINGER_MILLIS).unref();
  }

  /** Stops reading, so that TCP slows the peer down. Frames that were already read may still be delivered. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Called several times per stall timeout. Returns whether a write has been under way for too long. */
  isStalled(nowMillis: number): boolean {
    if (this.#bytesInFlight === 0) return false;
    this.#writeSeenMillis ??= nowMillis;
    return nowMillis - this.#writeSeenMillis > this.#limits.stallTimeoutMillis;
  }

  /**
   * Called once per heartbeat interval. Sends `heartbeat` if the link was idle during the interval, and
   * returns true if the peer has been silent for too long. Silence is counted in intervals, not in clock
   * time, so that a pause of this process does not count against the peer.
   */
  beat(heartbeat: Uint8Array): boolean {
    if (!this.#usesHeartbeats || !this.#opened) return false;
    if (!this.#hasWritten && this.backlogBytes === 0) this.send(heartbeat);
    this.#hasWritten = false;
    const excused = this.#hasRead || this.#socket.isPaused();
    this.#silentHeartbeats = excused ? 0 : this.#silentHeartbeats + 1;
    this.#hasRead = false;
    return this.#silentHeartbeats >= this.#limits.silentHeartbeatsMax;
  }

  /** Closes the connection immediately. Unsent frames are counted as dropped. */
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
    this.#hasRead = true;
    // Convert to a plain Uint8Array: `Buffer.slice` returns a view, which would keep the whole chunk alive
    // where decoders expect a copy.
    const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
    if (!this.#parser.push(bytes)) this.close("frame-length");
  }

  #receive(frame: Uint8Array): void {
    this.peer.statistics.framesIn += 1;
    if (!this.#opened) return this.#owner.onHello(this, frame);
    const isHeartbeat =
      this.#usesHeartbeats && frame.length === HELLO_BYTES && decodeHello(frame) !== undefined;
    if (!isHeartbeat) this.#owner.onFrame(this.peer.id, frame);
  }

  readonly #endLingering = (): void => {
    this.#lingerTimer = null;
    if (this.#queue.length > 0) this.#writing.schedule();
  };

  /**
   * Writes queued frames. Only one write is in progress at a time: its completion shows that the peer is
   * reading, and frames queued meanwhile are batched into the next write.
   */
  #flush(): void {
    if (this.#closed || this.#bytesInFlight > 0) return;
    const waiting = this.#queue.length;
    const pieces = this.#queue.take(WRITE_BYTES);
    const last = pieces.pop();
    if (last === undefined) return;

    this.#framesInFlight = waiting - this.#queue.length;
    this.#bytesInFlight = last.length;
    for (const piece of pieces) this.#bytesInFlight += piece.length;
    this.#writeSeenMillis = null;
    this.#hasWritten = true;
    if (pieces.length === 0) return void this.#socket.write(last, this.#onWritten);
    this.#socket.cork();
    for (const piece of pieces) this.#socket.write(piece);
    this.#socket.write(last, this.#onWritten);
    this.#socket.uncork();
  }

  readonly #onWritten = (error?: Error | null): void => {
    if (this.#closed || error) return; // The socket's close event follows an error.
    this.peer.statistics.bytesOut += this.#bytesInFlight;
    this.peer.statistics.framesOut += this.#framesInFlight;
    this.#bytesInFlight = 0;
    this.#framesInFlight = 0;
    if (this.#queue.length > 0) this.#flush();
  };
}
