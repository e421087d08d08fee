import type { Socket } from "node:net";
import { sentBytesOf } from "../../http/stall.ts";
import {
  encodeFrames,
  Flag,
  type Frame,
  FrameType,
  HEAD_BYTES,
  INITIAL_WINDOW_BYTES,
  PAYLOAD_BYTES_MAX,
} from "./frames.ts";

/** Streams keep their data while the socket has this much to send. */
const UNSENT_DATA_BYTES_MAX = 262_144;
/** The instruction of HPACK that sets the dynamic table's size to 0. */
const EMPTY_TABLE = Uint8Array.of(0x20);

/** A stream that has data. */
interface Sender {
  /** Writes at most one frame with this much data. Returns whether the stream could write more. */
  sendNext(bytesMax: number): boolean;
}

/**
 * Writes the frames of one connection. All frames that one event causes share a system call, and streams take
 * turns.
 */
export class FrameWriter {
  /** The data that the client's window for the connection still allows. */
  window: number = INITIAL_WINDOW_BYTES;
  /** The client's setting for the windows of streams. */
  streamWindow: number = INITIAL_WINDOW_BYTES;
  /** Whether the client has set the size of its header table, which the next header block must confirm. */
  mustConfirmTable = false;
  /** The streams that wait for their turn. */
  readonly senders: Set<Sender> = new Set();
  readonly #socket: Socket;
  readonly #onWritten: () => void;
  #frames: Frame<Uint8Array>[] = [];
  #bytes = 0;
  #dataBytes = 0;
  #isScheduled = false;
  #isEnding = false;

  constructor(socket: Socket, onWritten: () => void) {
    this.#socket = socket;
    this.#onWritten = () => {
      if (this.senders.size > 0) this.schedule();
      onWritten();
    };
  }

  /** The bytes of the frames that the system has not taken yet. */
  get unsentBytes(): number {
    return this.#bytes + this.#socket.writableLength;
  }

  /** A number that changes while the client takes data or empties a full socket, and not with its pings. */
  get progress(): number {
    return this.#socket.writableLength > 0 ? sentBytesOf(this.#socket) : this.#dataBytes;
  }

  frame(type: number, flags: number, id: number, payload: Uint8Array): void {
    this.#frames.push({ type, flags, id, payload });
    this.#bytes += HEAD_BYTES + payload.length;
    if (type === FrameType.Data) this.#dataBytes += payload.length;
    if (!this.#isScheduled) this.schedule();
  }

  /** Writes a header block, which must be shorter than a frame. */
  headers(id: number, block: Uint8Array, flags: number): void {
    const payload = this.mustConfirmTable ? Buffer.concat([EMPTY_TABLE, block]) : block;
    this.mustConfirmTable = false;
    this.frame(FrameType.Headers, Flag.EndHeaders | flags, id, payload);
  }

  /** Lets the streams send, and writes to the socket, after the present event. */
  schedule(): void {
    if (!this.#isScheduled) process.nextTick(this.#flush);
    this.#isScheduled = true;
  }

  /** Ends the socket after the frames of the present event. */
  end(): void {
    this.#isEnding = true;
    this.schedule();
  }

  readonly #flush = (): void => {
    const room = UNSENT_DATA_BYTES_MAX - this.#socket.writableLength;
    for (const sender of this.senders) {
      if (this.window <= 0 || this.#bytes >= room) break;
      this.senders.delete(sender);
      if (sender.sendNext(Math.min(this.window, PAYLOAD_BYTES_MAX))) this.senders.add(sender);
    }
    const frames = this.#frames;
    this.#frames = [];
    this.#bytes = 0;
    this.#isScheduled = false;
    if (!this.#socket.writable) return;
    if (frames.length > 0) this.#socket.write(encodeFrames(frames), this.#onWritten);
    if (this.#isEnding) this.#socket.end();
  };
}
