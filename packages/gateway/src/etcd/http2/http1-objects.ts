import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Readable, Writable } from "node:stream";
import type { Http2Stream } from "./http2-stream.ts";

/**
 * A stream as a request and a response of `node:http`, with only the members that the JSON API uses. Node's own
 * objects for this show no progress, and end a body that has broken off as if it were complete.
 */
export function http1ObjectsOf(stream: Http2Stream): [IncomingMessage, ServerResponse] {
  const { headers, socket } = stream;
  const body = Readable.from(stream.chunks(), { objectMode: false }).on("error", () => undefined);
  const request = Object.assign(body, {
    socket,
    httpVersionMajor: 2,
    method: headers[":method"],
    url: headers[":path"],
    headers: { host: headers[":authority"], ...headers },
  });
  return [request as unknown as IncomingMessage, new StreamResponse(stream) as unknown as ServerResponse];
}

class StreamResponse extends Writable {
  statusCode = 200;
  readonly socket: Socket;
  readonly #stream: Http2Stream;
  readonly #headers: Record<string, string> = {};

  constructor(stream: Http2Stream) {
    super({ autoDestroy: false });
    this.#stream = stream;
    this.socket = stream.socket;
    stream.onClose(() => this.destroy());
  }

  get headersSent(): boolean {
    return this.#stream.hasResponded;
  }

  get progress(): number {
    return this.#stream.progress;
  }

  setHeader(name: string, value: string): void {
    this.#headers[name.toLowerCase()] = value;
  }

  writeHead(status: number): this {
    this.#stream.respond({ ":status": status, ...this.#headers });
    return this;
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (!this.headersSent) this.writeHead(this.statusCode);
    if (this.#stream.headers[":method"] !== "HEAD") this.#stream.write(chunk);
    const drained = this.#stream.drained();
    if (drained === undefined) done();
    else void drained.then(done);
  }

  override _final(done: () => void): void {
    if (!this.headersSent) this.writeHead(this.statusCode);
    this.#stream.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#stream.reset();
    done(error);
  }
}
