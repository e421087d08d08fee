import { gatewayHeaders } from "@destiny/client/epochs/gateway-pages";
import type { Line } from "@destiny/client/links/line";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { asError } from "@destiny/core/kernel/thrown";
import { REPLY_BYTES_MAX } from "@destiny/core/wire/clients/client-protocol";
import {
  decodeBroken,
  decodeRelayed,
  encodeRelayed,
  epochOfHeartbeat,
  HANG_UP,
  isHeartbeat,
  PACE,
  PACE_MILLIS_MAX,
  RELAY_SOCKET,
  RELAYED_OVERHEAD_BYTES,
  type Relayed,
  SIGNS_HELLOS,
  TAKES_REPORTS,
  TAKES_TIMES,
} from "@destiny/core/wire/clients/relayed";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import { toHex } from "@destiny/core/wire/hex";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { Writer } from "@destiny/core/wire/writer";
import { SilenceWatch } from "./silence-watch.ts";

/** The part of a browser's WebSocket that a relay uses. */
interface RelaySocket {
  binaryType: string;
  send(bytes: Uint8Array): void;
  close(): void;
  addEventListener(type: string, listener: (event: { readonly data: string | ArrayBuffer }) => void): void;
}

/** One request to the gateway carries at most this much, or a single message. */
const POST_BYTES_MAX = 4_194_304;
/**
 * A gateway waits 30 s for the body of a request. One that has no answer after this time is on a dead
 * connection.
 */
const POST_MILLIS_MAX = 35_000;
/**
 * The page acknowledges once in the time of so many heartbeats, also while they wait behind other bytes. A gateway
 * ends the relay after 60 without an acknowledgement.
 */
const ACKNOWLEDGE_EVERY = 15;

/** What a relay tells. */
export interface RelayEvents {
  receive(relayed: Relayed): void;
  /** The gateway names its newest epoch, with every heartbeat. */
  epoch(epoch: number): void;
  /** The gateway names the time between its heartbeats, which grows with the number of its pages. */
  pace(millis: number): void;
  /** Asks how much longer than usual the gateway may be silent. */
  patienceMillis(): number;
  /** The relay has ended, or could not be opened. */
  ended(reason: Error): void;
}

interface RelayOptions {
  readonly line: Line;
  readonly token: string | undefined;
}

/**
 * A client's way to the replicas through one gateway (docs/design.md#relays). It is a WebSocket, which
 * takes none of the six connections that a browser opens to one address. Where none opens, one response that
 * stays open brings what the replicas send, and one request after the other takes what is for them.
 */
export class GatewayRelay {
  readonly #url: string;
  readonly #headers: Record<string, string>;
  readonly #events: RelayEvents;
  readonly #abort = new AbortController();
  readonly #waiting: Uint8Array[] = [];
  readonly #silence: SilenceWatch;
  readonly #line: Line;
  readonly #hello: Uint8Array;
  readonly #parser = new FrameParser(REPLY_BYTES_MAX + RELAYED_OVERHEAD_BYTES, (frame) =>
    this.#receive(decodeRelayed(frame)),
  );
  #socket: RelaySocket | undefined;
  #hasRequestedStream = false;
  #acknowledgedAt = Number.NEGATIVE_INFINITY;
  #name: string | undefined;
  #posting = false;

  constructor(gateway: string, hello: Uint8Array, events: RelayEvents, { line, token }: RelayOptions) {
    this.#line = line;
    this.#headers = gatewayHeaders(token);
    this.#url = `${gateway.replace(/\/+$/, "")}/relay`;
    this.#events = events;
    this.#silence = new SilenceWatch(
      // Some proxies never answer the handshake of a WebSocket.
      () => {
        if (this.#name === undefined) void this.#runStream();
      },
      (millis) => this.#end(new Error(`${this.#url} has been silent for ${millis} ms`)),
      events.patienceMillis,
      line,
    );
    this.#hello = hello;
    for (const feature of [PACE, TAKES_REPORTS, SIGNS_HELLOS, TAKES_TIMES])
      this.send(feature, new Uint8Array(0));
    this.#socket = openRelaySocket(this.#url, hello, token);
    this.#socket?.addEventListener("message", ({ data }) => this.#onSocketMessage(data));
    for (const type of ["error", "close"]) this.#socket?.addEventListener(type, () => this.#onSocketEnd());
    if (this.#socket === undefined) void this.#runStream();
  }

  /** Hands a message to the gateway for a replica. An empty one opens the link to it. */
  send(replica: ReplicaId, message: Uint8Array): void {
    this.#waiting.push(encodeRelayed({ replica, message }));
    void this.#post();
  }

  /** Closes the link to a replica. */
  hangUp(replica: ReplicaId): void {
    this.send(HANG_UP, new Writer(2).u16(replica).finish());
  }

  close(): void {
    this.#silence.stop();
    this.#abort.abort();
    this.#closeSocket();
  }

  #closeSocket(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    socket?.close();
  }

  #onSocketMessage(data: string | ArrayBuffer): void {
    if (this.#socket === undefined) return;
    try {
      if (typeof data === "string") this.#onOpen(data);
      else this.#onBytes(new Uint8Array(data));
    } catch (error) {
      this.#end(error);
    }
  }

  /** Browsers do not say why a WebSocket did not open. A request either works or gives the reason. */
  #onSocketEnd(): void {
    if (this.#socket === undefined) return;
    this.#closeSocket();
    if (this.#name === undefined) void this.#runStream();
    else this.#end(new Error(`${this.#url} ended`));
  }

  /** If the WebSocket is still opening, the first of the two to open is used. */
  async #runStream(): Promise<void> {
    if (this.#hasRequestedStream) return;
    this.#hasRequestedStream = true;
    try {
      const { headers, body } = await this.#request(this.#url, this.#hello);
      if (this.#name !== undefined) return await body?.cancel();
      this.#closeSocket();
      this.#onOpen(headers.get("Destiny-Relay") ?? "");
      const reader = body?.getReader();
      for (let chunk = await reader?.read(); chunk?.value !== undefined; chunk = await reader?.read())
        this.#onBytes(chunk.value);
      this.#end(new Error(`${this.#url} ended`));
    } catch (error) {
      if (this.#socket === undefined || this.#name === undefined) this.#end(error);
    }
  }

  #onOpen(name: string): void {
    this.#name = encodeURIComponent(name);
    this.#silence.heard();
    void this.#post();
  }

  #onBytes(bytes: Uint8Array): void {
    if (!this.#parser.push(bytes)) throw new Error(`${this.#url} sends bytes that are no frame`);
    this.#line.onBytes(this, bytes.length, this.#parser.pendingBytes > 0);
    this.#silence.heard();
    this.#acknowledgeIfDue();
  }

  #onPace({ message }: Relayed): void {
    this.#silence.heartbeatMillis = Math.min(Number(decodeBroken(message)) || 0, PACE_MILLIS_MAX);
    this.#events.pace(this.#silence.heartbeatMillis);
  }

  #receive(relayed: Relayed): void {
    if (this.#abort.signal.aborted) return;
    if (relayed.replica === PACE) return this.#onPace(relayed);
    if (relayed.replica === HANG_UP)
      return this.#end(new Error(`${this.#url} ended: ${decodeBroken(relayed.message)}`));
    if (!isHeartbeat(relayed)) return this.#events.receive(relayed);
    this.#events.epoch(epochOfHeartbeat(relayed));
  }

  /** Sends an empty request beside the messages, which may take long. */
  #acknowledgeIfDue(): void {
    const now = performance.now();
    if (now - this.#acknowledgedAt < ACKNOWLEDGE_EVERY * this.#silence.heartbeatMillis) return;
    this.#acknowledgedAt = now;
    if (this.#name === undefined || this.#sendOverSocket(new Uint8Array(0))) return;
    // A gateway that is gone is noticed by its silence.
    this.#request(`${this.#url}/${this.#name}`, new Uint8Array(0)).catch(() => undefined);
  }

  async #post(): Promise<void> {
    if (this.#posting || this.#name === undefined) return;
    this.#posting = true;
    // The messages of one task share a write.
    await undefined;
    try {
      while (this.#waiting.length > 0) await this.#postInTime(this.#take());
    } catch (error) {
      this.#end(error);
    }
    this.#posting = false;
  }

  /** Preferred to a request, which a load balancer may give to another gateway. */
  #sendOverSocket(body: Uint8Array): boolean {
    const socket = this.#socket;
    const max = RELAY_SOCKET.messageBytesMax;
    if (socket === undefined) return false;
    for (let at = 0; at === 0 || at < body.length; at += max) socket.send(body.subarray(at, at + max));
    return true;
  }

  async #postInTime(body: Uint8Array): Promise<void> {
    if (this.#sendOverSocket(body)) return;
    const late = this.#line.inBackground(POST_MILLIS_MAX, () =>
      this.#end(new Error(`${this.#url} does not answer`)),
    );
    await this.#request(`${this.#url}/${this.#name}`, body).finally(() => late.stop());
  }

  #take(): Uint8Array {
    let length = 0;
    let count = 0;
    for (const frame of this.#waiting) {
      if (count > 0 && length + frame.length > POST_BYTES_MAX) break;
      length += frame.length;
      count += 1;
    }
    const body = new Uint8Array(length);
    let at = 0;
    for (const frame of this.#waiting.splice(0, count)) {
      body.set(frame, at);
      at += frame.length;
    }
    return body;
  }

  async #request(url: string, body: Uint8Array): Promise<Response> {
    const { signal } = this.#abort;
    const response = await fetch(url, {
      method: "POST",
      body: Uint8Array.from(body),
      headers: this.#headers,
      signal,
    }).catch((cause) => {
      throw new Error(
        `${url} cannot be used: is the gateway running, and does "origins" in its replica.json, or --origin of destiny gateway, list this page's origin?`,
        { cause },
      );
    });
    if (response.ok) return response;
    throw new Error(`${url} answers with status ${response.status}: ${await response.text()}`);
  }

  #end(error: unknown): void {
    if (this.#abort.signal.aborted) return;
    this.close();
    this.#events.ended(asError(error));
  }
}

/** Begins to open a relay's WebSocket. Returns undefined if the runtime has none, or forbids this one. */
function openRelaySocket(url: string, hello: Uint8Array, token?: string): RelaySocket | undefined {
  const Socket: (new (url: string, offers: string[]) => RelaySocket) | undefined =
    Object(globalThis).WebSocket;
  if (Socket === undefined) return undefined;
  const offers = [RELAY_SOCKET.protocol, RELAY_SOCKET.helloPrefix + toHex(hello)];
  if (token !== undefined) offers.push(RELAY_SOCKET.tokenPrefix + toHex(encodeUtf8(token)));
  try {
    return Object.assign(new Socket(url.replace(/^http/, "ws"), offers), { binaryType: "arraybuffer" });
  } catch {
    // The relay then makes a request, whose error names the cause.
    return undefined;
  }
}
