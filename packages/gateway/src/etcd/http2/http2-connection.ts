import type { Socket } from "node:net";
import { Writer } from "@destiny/core/wire/writer";
import { GRPC_LIMITS } from "../limits.ts";
import { FrameWriter } from "./frame-writer.ts";
import {
  checkPriority,
  contentOf,
  ErrorCode,
  Flag,
  type Frame,
  FrameType,
  frameAt,
  HEAD_BYTES,
  Http2Error,
  missingBytesOf,
  Setting,
  settingsOf,
  UINT31_MAX,
  uint32,
} from "./frames.ts";
import { type DecodedHeaders, encodeHeaders, HeaderDecoder } from "./header-codec.ts";
import { areTrailers, isRequest } from "./header-rules.ts";
import { Http2Stream, type StreamHost } from "./http2-stream.ts";
import { ReceiveWindow } from "./receive-window.ts";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const NO_BYTES: Buffer = Buffer.alloc(0);
const HEADERS_TOO_LARGE = encodeHeaders({ ":status": "431" });
/** A connection is not read while its client leaves this much unread, because even a ping has an answer. */
const UNSENT_BYTES_MAX = 1_048_576;
/** After this many frames, a connection lets the others have a turn of the event loop. */
const FRAMES_PER_TURN = 1_024;
/** A header block above this size ends the connection, and not only its request. */
const BLOCK_BYTES_MAX = 4 * GRPC_LIMITS.headerBytesMax;
/** The time that a client gets to read why its connection has failed. */
const FAILING_MILLIS = 1_000;
const GO_AWAY_BYTES_MIN = 8;

/** For each type of frame: whether it has a stream, and the size of its payload, where these are fixed. */
const SHAPES: Readonly<Record<number, { readonly hasStream?: boolean; readonly bytes?: number }>> = {
  [FrameType.Data]: { hasStream: true },
  [FrameType.Headers]: { hasStream: true },
  [FrameType.Priority]: { hasStream: true, bytes: 5 },
  [FrameType.Reset]: { hasStream: true, bytes: 4 },
  [FrameType.Settings]: { hasStream: false },
  [FrameType.Ping]: { hasStream: false, bytes: 8 },
  [FrameType.GoAway]: { hasStream: false },
  [FrameType.WindowUpdate]: { bytes: 4 },
  [FrameType.Continuation]: { hasStream: true },
};

export interface Http2Options {
  /** The most streams at a time. */
  readonly streamsMax: number;
  /** Takes a request when its headers have arrived. */
  readonly onStream: (stream: Http2Stream) => void;
  /** Receives errors that are not the client's. They end the connection. */
  readonly unexpected?: (error: unknown) => void;
}

/**
 * The server's side of one connection of HTTP/2 (RFC 9113), without pushes and priorities.
 * packages/gateway/README.md#http2 says why it is not Node's.
 */
export class Http2Connection {
  readonly #socket: Socket;
  readonly #options: Http2Options;
  readonly #writer: FrameWriter;
  readonly #host: StreamHost;
  readonly #decoder = new HeaderDecoder();
  readonly #streams = new Map<number, Http2Stream>();
  #state: "open" | "closing" | "ended" = "open";
  #hasPreface = false;
  #hasSettings = false;
  /** The bytes that have arrived and are not handled yet. */
  #input = NO_BYTES;
  #framesLeft = FRAMES_PER_TURN;
  /** The header block that lacks its last frame. */
  #partial: { readonly first: Frame; readonly block: Writer } | undefined;
  #lastId = 0;
  /** The highest stream that we have reset. Up to it, frames of closed streams may still be on their way. */
  #lastResetId = 0;
  readonly #window: ReceiveWindow;

  constructor(socket: Socket, options: Http2Options) {
    this.#socket = socket;
    this.#options = options;
    this.#writer = new FrameWriter(socket, () => socket.isPaused() && this.#read());
    this.#host = {
      socket,
      writer: this.#writer,
      sendReset: (id, code) => this.#sendReset(id, code),
      onClosed: (id) => this.#onClosed(id),
    };
    const settings = Uint8Array.of(
      ...[0, Setting.StreamsMax, ...uint32(options.streamsMax)],
      ...[0, Setting.HeaderListMax, ...uint32(GRPC_LIMITS.headerBytesMax)],
    );
    this.#writer.frame(FrameType.Settings, 0, 0, settings);
    this.#window = new ReceiveWindow(this.#writer);
    socket.on("data", (chunk: Buffer) => {
      // Only the frame that spans two chunks is copied.
      const missing = this.#input.length === 0 ? 0 : missingBytesOf(this.#input);
      if (missing > 0) this.#append(chunk.subarray(0, missing));
      if (missing < chunk.length) this.#append(missing > 0 ? chunk.subarray(missing) : chunk);
    });
    socket.on("close", () => this.#end()).resume();
  }

  /** Refuses new requests, and ends the connection after the last response. */
  close(): void {
    if (this.#state !== "open") return;
    this.#state = "closing";
    this.#goAway(ErrorCode.None, "");
    if (this.#streams.size === 0) this.#end();
  }

  /** Ends the connection with all its streams, and tells the client why. */
  fail(code: number, reason: string): void {
    this.#goAway(code, reason);
    this.#end();
    setTimeout(() => this.#socket.destroy(), FAILING_MILLIS).unref();
  }

  #goAway(code: number, reason: string): void {
    const payload = Buffer.concat([uint32(this.#lastId), uint32(code), Buffer.from(reason)]);
    this.#writer.frame(FrameType.GoAway, 0, 0, payload);
  }

  #end(): void {
    this.#state = "ended";
    for (const stream of this.#streams.values()) stream.close();
    this.#writer.end();
    this.#socket.resume();
  }

  #sendReset(id: number, code: number): void {
    this.#lastResetId = Math.max(this.#lastResetId, id);
    this.#writer.frame(FrameType.Reset, 0, id, uint32(code));
  }

  #onClosed(id: number): void {
    this.#streams.delete(id);
    if (this.#state === "closing" && this.#streams.size === 0) this.#end();
  }

  #append(bytes: Buffer): void {
    if (this.#state === "ended") return;
    this.#input = this.#input.length === 0 ? bytes : Buffer.concat([this.#input, bytes]);
    this.#read();
  }

  #read(): void {
    if (this.#state === "ended") return;
    try {
      if (!this.#hasPreface && !this.#readPreface()) return;
      const mayRead = this.#framesLeft > 0 && this.#writer.unsentBytes < UNSENT_BYTES_MAX;
      if (mayRead && this.#readFrames()) this.#socket.resume();
      else this.#socket.pause();
    } catch (error) {
      if (error instanceof Http2Error) return this.fail(error.code, error.message);
      this.#options.unexpected?.(error);
      this.fail(ErrorCode.Internal, "the gateway failed");
    }
  }

  #readPreface(): boolean {
    const start = this.#input.subarray(0, PREFACE.length);
    if (!start.equals(PREFACE.subarray(0, start.length))) throw violation("the preface of HTTP/2 is missing");
    this.#hasPreface = start.length === PREFACE.length;
    if (this.#hasPreface) this.#input = this.#input.subarray(PREFACE.length);
    return this.#hasPreface;
  }

  /** Handles the complete frames. Returns false if the connection must wait for its next turn. */
  #readFrames(): boolean {
    const input = this.#input;
    let at = 0;
    for (; this.#framesLeft > 0; this.#framesLeft -= 1) {
      const frame = frameAt(input, at);
      if (frame === null) break;
      at += HEAD_BYTES + frame.payload.length;
      this.#check(frame);
      this.#onFrame(frame);
    }
    this.#input = at === input.length ? NO_BYTES : input.subarray(at);
    if (this.#framesLeft > 0) return true;
    setImmediate(() => {
      this.#framesLeft = FRAMES_PER_TURN;
      this.#read();
    });
    return false;
  }

  #check({ type, id, payload }: Frame): void {
    if (!this.#hasSettings && type !== FrameType.Settings)
      throw violation("settings must follow the preface");
    const shape = SHAPES[type];
    if (shape?.hasStream === (id === 0)) throw violation(`a frame of type ${type} has the stream ${id}`);
    const isShort = type === FrameType.GoAway && payload.length < GO_AWAY_BYTES_MIN;
    if (isShort || (shape?.bytes ?? payload.length) !== payload.length)
      throw new Http2Error(ErrorCode.FrameSize, `a frame of type ${type} has ${payload.length} bytes`);
    if (this.#partial?.first.id !== (type === FrameType.Continuation ? id : undefined))
      throw violation("the frames of a header block must follow each other");
  }

  /** Frames of other types need no action. A client that sends GOAWAY closes the connection itself. */
  #onFrame(frame: Frame): void {
    switch (frame.type) {
      case FrameType.Data:
        return this.#onData(frame);
      case FrameType.Headers:
        if ((frame.flags & Flag.EndHeaders) !== 0) return this.#onHeaders(frame, contentOf(frame));
        return this.#onPartOfHeaders(frame, contentOf(frame));
      case FrameType.Continuation:
        return this.#onPartOfHeaders(frame, frame.payload);
      case FrameType.Priority:
        return checkPriority(frame.id, frame.payload);
      case FrameType.Reset:
        return this.#streamOf(frame.id)?.close();
      case FrameType.Settings:
        return this.#onSettings(frame);
      case FrameType.Ping:
        if ((frame.flags & Flag.Ack) === 0) this.#writer.frame(FrameType.Ping, Flag.Ack, 0, frame.payload);
        else this.#window.onPingAnswered();
        return;
      case FrameType.WindowUpdate:
        return this.#onWindowUpdate(frame);
      case FrameType.PushPromise:
        throw violation("a client cannot push");
    }
  }

  /** Undefined for a closed stream. */
  #streamOf(id: number): Http2Stream | undefined {
    if (id > this.#lastId || id % 2 === 0) throw violation(`the stream ${id} has not begun`);
    return this.#streams.get(id);
  }

  #onData(frame: Frame): void {
    const stream = this.#streamOf(frame.id);
    this.#window.onData(frame.payload.length);
    const data = contentOf(frame);
    if (stream === undefined && frame.id > this.#lastResetId)
      this.#sendReset(frame.id, ErrorCode.StreamClosed);
    stream?.onData(data, frame.payload.length);
    if ((frame.flags & Flag.EndStream) !== 0) stream?.onEnd();
  }

  #onPartOfHeaders(frame: Frame, part: Buffer): void {
    this.#partial ??= { first: frame, block: new Writer(2 * part.length) };
    const { first, block } = this.#partial;
    if (block.raw(part).length > BLOCK_BYTES_MAX)
      throw new Http2Error(ErrorCode.ExcessiveLoad, `headers may have ${GRPC_LIMITS.headerBytesMax} bytes`);
    if ((frame.flags & Flag.EndHeaders) === 0) return;
    this.#partial = undefined;
    this.#onHeaders(first, Buffer.from(block.finish()));
  }

  #onHeaders({ id, flags }: Frame, block: Buffer): void {
    const headers = this.#decoder.decode(block);
    const isLast = (flags & Flag.EndStream) !== 0;
    if (id <= this.#lastId || id % 2 === 0) return this.#onTrailers(id, headers, isLast);
    const stream = this.#open(id, headers);
    if (isLast) stream.onEnd();
  }

  /** A request's second block has its trailers, which no method reads. */
  #onTrailers(id: number, headers: DecodedHeaders, isLast: boolean): void {
    const stream = this.#streamOf(id);
    if (stream === undefined && id > this.#lastResetId)
      throw violation(`the stream ${id} is closed, and a new stream needs a number above ${this.#lastId}`);
    stream?.onTrailers(isLast && typeof headers === "object" && areTrailers(headers));
  }

  #open(id: number, headers: DecodedHeaders): Http2Stream {
    this.#lastId = id;
    const stream = new Http2Stream(id, typeof headers === "object" ? headers : {}, this.#host);
    this.#streams.set(id, stream);
    if (this.#state !== "open" || this.#streams.size > this.#options.streamsMax)
      stream.reset(ErrorCode.RefusedStream);
    else if (headers === "too large") stream.end(HEADERS_TOO_LARGE);
    else if (headers !== "malformed" && isRequest(headers)) this.#options.onStream(stream);
    else stream.reset(ErrorCode.Protocol);
    return stream;
  }

  #onSettings(frame: Frame): void {
    for (const [setting, value] of settingsOf(frame)) {
      if (setting === Setting.TableSize) this.#writer.mustConfirmTable = true;
      if (setting === Setting.InitialWindow) this.#writer.streamWindow = checkedWindow(value);
    }
    if ((frame.flags & Flag.Ack) !== 0) return;

    this.#hasSettings = true;
    this.#writer.frame(FrameType.Settings, Flag.Ack, 0, NO_BYTES);
    this.#framesLeft -= this.#streams.size;
    for (const stream of this.#streams.values()) stream.onWindow(0);
  }

  #onWindowUpdate({ id, payload }: Frame): void {
    const bytes = payload.readUInt32BE(0) & UINT31_MAX;
    if (bytes === 0) throw violation("an update of a window is 0");
    if (id !== 0) return this.#streamOf(id)?.onWindow(bytes);
    this.#writer.window = checkedWindow(this.#writer.window + bytes);
    this.#writer.schedule();
  }
}

function checkedWindow(bytes: number): number {
  if (bytes > UINT31_MAX) throw new Http2Error(ErrorCode.FlowControl, "a window must be below 2 GiB");
  return bytes;
}

function violation(reason: string): Http2Error {
  return new Http2Error(ErrorCode.Protocol, reason);
}
