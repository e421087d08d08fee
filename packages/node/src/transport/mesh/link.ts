import type { TLSSocket } from "node:tls";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { KeptMessages } from "@destiny/core/link/kept-messages";
import type { Chunk, LinkScheduler } from "@destiny/core/link/link-scheduler";
import type { Traffic } from "@destiny/core/link/traffic";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import { Countdown } from "@destiny/system/time/running-time";
import { Phase, TurnTask } from "@destiny/system/time/turn";
import { ChunkAssembler } from "./chunk-assembler.ts";
import {
  type ChunkStart,
  decodeFlowFrame,
  encodeAck,
  encodeChunkStart,
  encodeKeeping,
  FLOW_FRAME_BYTES,
  FLOW_FRAME_TAG,
} from "./flow-frames.ts";
import { decodeHello, HELLO_BYTES } from "./hello.ts";
import type { MeshFault, MeshLimits } from "./options.ts";
import type { Peer } from "./peer.ts";
import { SendQueue } from "./send-queue.ts";

/**
 * Maximum bytes per socket write: small enough that a slow peer completes writes before the stall timeout,
 * and large enough for high throughput.
 */
const WRITE_BYTES = 262_144;
/**
 * Maximum delay of a lingering frame or an acknowledgement. Sharing a write with later frames saves the peer
 * a wake-up.
 */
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

/**
 * One TLS connection with a peer whose certificate is the pinned one. Urgent frames go to the `SendQueue`,
 * which the socket takes in order. Other frames wait in the `LinkScheduler`, which passes them to that queue
 * in chunks.
 */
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
  /** Null before the peer's hello, and after the close. */
  #scheduler: LinkScheduler<Uint8Array> | null = null;
  /** By lane. */
  readonly #assemblers: readonly [ChunkAssembler, ChunkAssembler];
  /** The chunk whose bytes are the next frame. */
  #chunkStart: ChunkStart | null = null;
  readonly #keptByPeer = new KeptMessages<Uint8Array>();
  readonly #keptHere = new KeptMessages<Uint8Array>();
  #keepsNextFrame = false;
  /** Whether the next write measures the round trip. */
  #isProbeDue = true;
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
    this.#assemblers = [new ChunkAssembler(limits.frameBytesMax), new ChunkAssembler(limits.frameBytesMax)];
    this.#deadline = new Countdown(limits.handshakeTimeoutMillis, () => this.close("deadline"));
    socket.setNoDelay(true);
    socket.setKeepAlive(true, limits.heartbeatMillis * limits.silentHeartbeatsMax);
    socket.on("data", this.#read.bind(this));
    socket.on("error", () => this.close());
    socket.on("close", () => this.close());
  }

  /** Bytes that wait for the socket, or for the peer's acknowledgement. */
  get backlogBytes(): number {
    const { waitingBytes = 0, inFlightBytes = 0 } = this.#scheduler ?? {};
    return waitingBytes + Math.max(inFlightBytes, this.#queue.bytes + this.#bytesInFlight);
  }

  /** Accepts the peer's hello: cancels the handshake deadline and allows frames of full size. */
  open(scheduler: LinkScheduler<Uint8Array>): void {
    this.#deadline.stop();
    this.#parser.frameBytesMax = this.#limits.frameBytesMax;
    this.#scheduler = scheduler;
    this.#writing.schedule();
  }

  /**
   * Queues a frame, or drops it if its queue is full. The frames of one event loop iteration are written
   * together. A frame that may linger waits up to {@link LINGER_MILLIS} to share a write with another.
   */
  send(frame: Uint8Array, traffic: Traffic | null = null, mayLinger = false): void {
    const scheduler = this.#scheduler;
    const waitingBytes = scheduler?.waitingBytes ?? 0;
    if (waitingBytes > 0 && waitingBytes + this.#queue.bytes + frame.length > this.#limits.backlogBytesMax)
      this.peer.statistics.framesDropped += 1;
    else if (traffic !== null && scheduler?.push(frame, frame.length, traffic) === true) {
      this.peer.statistics.framesDropped += scheduler.droppedCount;
      scheduler.droppedCount = 0;
      // Chunks are released at once, so frames keep their order as long as the window has room.
      this.#releaseChunks(scheduler);
      if (this.#queue.bytes > 0) this.#writing.schedule();
    } else if (!this.#queueUrgent(frame, traffic)) this.peer.statistics.framesDropped += 1;
    else if (mayLinger) this.#writeSoon();
    else this.#writing.schedule();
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
    if (this.#scheduler === null) return false;
    this.#isProbeDue = true;
    if (!this.#hasWritten && this.#bytesInFlight === 0) this.send(heartbeat);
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
    this.peer.statistics.framesDropped +=
      this.#queue.length + this.#framesInFlight + (this.#scheduler?.waitingCount ?? 0);
    this.#scheduler = null;
    this.#queue.clear();
    this.#bytesInFlight = 0;
    this.#socket.destroy();
    this.#owner.onClosed(this, fault);
  }

  /** Returns false if the queue is full. Neither end keeps a dropped frame. */
  #queueUrgent(frame: Uint8Array, traffic: Traffic | null): boolean {
    const kept = this.#keptByPeer;
    if (traffic?.kept === undefined) return this.#queue.push(frame);
    const keptIndex = kept.items.findIndex(
      (each) => each.length === frame.length && Buffer.compare(each, frame) === 0,
    );
    if (keptIndex >= 0) return this.#queue.push(encodeKeeping({ keptIndex }));
    if (!this.#queue.hasRoomFor(frame)) return false;
    this.#queue.pushAlways(encodeKeeping({ keptIndex }));
    this.#queue.pushAlways(frame);
    kept.add(frame);
    return true;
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
    const scheduler = this.#scheduler;
    if (scheduler === null) return this.#owner.onHello(this, frame);
    if (this.#chunkStart !== null) return this.#onChunkBytes(scheduler, this.#chunkStart, frame);
    if (frame.length === FLOW_FRAME_BYTES && frame[0] === FLOW_FRAME_TAG)
      return this.#onFlowFrame(scheduler, frame);
    // The frame may be a view into a larger buffer.
    if (this.#keepsNextFrame) this.#keptHere.add(frame.slice());
    this.#keepsNextFrame = false;
    // A heartbeat is a repeated hello.
    const isHeartbeat = frame.length === HELLO_BYTES && decodeHello(frame) !== undefined;
    if (!isHeartbeat) this.#owner.onFrame(this.peer.id, frame);
  }

  #onFlowFrame(scheduler: LinkScheduler<Uint8Array>, frame: Uint8Array): void {
    const flow = decodeFlowFrame(frame);
    if ("keptIndex" in flow) return this.#onKeeping(flow.keptIndex);
    if ("chunks" in flow) {
      if (!scheduler.onAck(flow)) this.close("flow");
      else if (scheduler.waitingBytes > 0) this.#writing.schedule();
    } else if (flow.hasBytes) this.#chunkStart = flow;
    else {
      scheduler.onChunk({ ...flow, bytes: 0 });
      if (flow.asksForAck) this.#writing.schedule();
    }
  }

  #onKeeping(index: number): void {
    const frame = this.#keptHere.items[index];
    if (index < 0) this.#keepsNextFrame = true;
    else if (frame === undefined) this.close("flow");
    // One read can hold thousands of indexes, each for megabytes. The sender's timer repeats a dropped copy.
    else if (!this.#socket.isPaused()) this.#owner.onFrame(this.peer.id, frame);
  }

  #onChunkBytes(scheduler: LinkScheduler<Uint8Array>, start: ChunkStart, bytes: Uint8Array): void {
    const assembler = this.#assemblers[start.lane];
    if (!assembler.accepts(bytes, start.restBytes)) return this.close("flow");

    this.#chunkStart = null;
    scheduler.onChunk({ ...start, bytes: bytes.length });
    if (start.asksForAck) this.#writing.schedule();
    else this.#writeSoon();
    const frame = assembler.add(bytes, start.restBytes);
    if (frame !== null) this.#owner.onFrame(this.peer.id, frame);
  }

  /**
   * Keeps at most one write ahead of the socket, even if the peer acknowledges chunks that it has not read.
   */
  #releaseChunks(scheduler: LinkScheduler<Uint8Array>): void {
    while (this.#queue.bytes < WRITE_BYTES) {
      const chunk = scheduler.next();
      if (chunk === null) break;
      this.#queueChunk(chunk);
    }
    if (scheduler.isHeldBack) this.#writeSoon();
  }

  #queueChunk(chunk: Chunk<Uint8Array>): void {
    const { item, offset, bytes } = chunk;
    this.#queue.pushAlways(encodeChunkStart(chunk));
    if (item !== null) this.#queue.pushAlways(item.subarray(offset, offset + bytes));
  }

  /** Adds the acknowledgement, the probe and the chunks that are due to the next write. */
  #queueFlowFrames(scheduler: LinkScheduler<Uint8Array>): void {
    if (scheduler.chunksToAck > 0) this.#queue.pushAlways(encodeAck(scheduler.takeAck()));
    const probe = this.#isProbeDue ? scheduler.probe() : null;
    this.#isProbeDue = false;
    if (probe !== null) this.#queueChunk(probe);
    if (scheduler.waitingBytes > 0) this.#releaseChunks(scheduler);
  }

  /** A write does not cancel the timer, which would cost more than an occasional early write. */
  #writeSoon(): void {
    this.#lingerTimer ??= setTimeout(this.#endLingering, LINGER_MILLIS).unref();
  }

  readonly #endLingering = (): void => {
    this.#lingerTimer = null;
    if (this.#hasOutput) this.#writing.schedule();
  };

  get #hasOutput(): boolean {
    const scheduler = this.#scheduler;
    return (
      this.#queue.length > 0 || (scheduler !== null && scheduler.chunksToAck + scheduler.waitingBytes > 0)
    );
  }

  /**
   * Writes queued frames. Only one write is in progress at a time: its completion shows that the peer is
   * reading, and frames queued meanwhile are batched into the next write.
   */
  #flush(): void {
    if (this.#closed || this.#bytesInFlight > 0) return;
    if (this.#scheduler !== null) this.#queueFlowFrames(this.#scheduler);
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
    if (this.#hasOutput) this.#flush();
  };
}
