import { gatewayHeaders } from "@destiny/client/epochs/gateway-pages";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { asError } from "@destiny/core/kernel/thrown";
import { REPLY_BYTES_MAX } from "@destiny/core/wire/client-protocol";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import {
  decodeRelayed,
  encodeRelayed,
  epochOfHeartbeat,
  isHeartbeat,
  RELAYED_OVERHEAD_BYTES,
  type Relayed,
} from "@destiny/core/wire/relayed";
import { SilenceWatch } from "./silence-watch.ts";

/** One request to the gateway carries at most this much, or a single message. */
const POST_BYTES_MAX = 4_194_304;
/**
 * A gateway waits 30 s for the body of a request. One that has no answer after this time is on a dead
 * connection.
 */
const POST_MILLIS_MAX = 35_000;
/** One heartbeat in so many is acknowledged. A gateway ends the relay after 60 without an acknowledgement. */
const ACKNOWLEDGE_EVERY = 15;

/** What a relay tells. */
export interface RelayEvents {
  receive(relayed: Relayed): void;
  /** The gateway names its newest epoch, with every heartbeat. */
  epoch(epoch: number): void;
  /** The relay has ended, or could not be opened. */
  ended(reason: Error): void;
}

/**
 * A client's way to the replicas through one gateway (`POST /relay`): one response that stays open brings
 * what they send, and one request after the other takes what is for them, in order.
 */
export class GatewayRelay {
  readonly #url: string;
  readonly #headers: Record<string, string>;
  readonly #events: RelayEvents;
  readonly #abort = new AbortController();
  readonly #waiting: Uint8Array[] = [];
  readonly #silence: SilenceWatch;
  #heartbeats = 0;
  #name: string | undefined;
  #posting = false;

  constructor(gateway: string, hello: Uint8Array, events: RelayEvents, token?: string) {
    this.#headers = gatewayHeaders(token);
    this.#url = `${gateway.replace(/\/+$/, "")}/relay`;
    this.#events = events;
    this.#silence = new SilenceWatch(
      () => void this.#probe(),
      (millis) => this.#end(new Error(`${this.#url} has been silent for ${millis} ms`)),
    );
    void this.#run(hello);
  }

  /** Hands a message to the gateway for a replica. An empty one opens the link to it. */
  send(replica: ReplicaId, message: Uint8Array): void {
    this.#waiting.push(encodeRelayed({ replica, message }));
    void this.#post();
  }

  close(): void {
    this.#silence.stop();
    this.#abort.abort();
  }

  async #run(hello: Uint8Array): Promise<void> {
    try {
      const response = await this.#request(this.#url, hello);
      this.#name = response.headers.get("Destiny-Relay") ?? "";
      this.#silence.heard();
      void this.#post();
      await this.#read(response);
      this.#end(new Error(`${this.#url} ended`));
    } catch (error) {
      this.#end(error);
    }
  }

  async #read(response: Response): Promise<void> {
    const parser = new FrameParser(REPLY_BYTES_MAX + RELAYED_OVERHEAD_BYTES, (frame) =>
      this.#receive(decodeRelayed(frame)),
    );
    const reader = response.body?.getReader();
    for (let chunk = await reader?.read(); chunk?.value !== undefined; chunk = await reader?.read()) {
      this.#silence.heard();
      if (!parser.push(chunk.value)) throw new Error(`${this.#url} sends bytes that are no frame`);
    }
  }

  #receive(relayed: Relayed): void {
    if (this.#abort.signal.aborted) return;
    if (!isHeartbeat(relayed)) return this.#events.receive(relayed);
    if (this.#heartbeats % ACKNOWLEDGE_EVERY === 0) void this.#ping();
    this.#heartbeats += 1;
    this.#events.epoch(epochOfHeartbeat(relayed));
  }

  /** Gateways before version 0.3.0 send no heartbeats: they show that they run by answering a request. */
  async #probe(): Promise<void> {
    if (this.#heartbeats === 0 && (await this.#ping())) this.#silence.heard();
  }

  /** Sends an empty request beside the messages, which may take long. True if the gateway answers it. */
  async #ping(): Promise<boolean> {
    if (this.#name === undefined) return false;
    return this.#request(`${this.#url}/${this.#name}`, new Uint8Array(0)).then(
      () => true,
      () => false,
    );
  }

  async #post(): Promise<void> {
    if (this.#posting || this.#name === undefined) return;
    this.#posting = true;
    try {
      while (this.#waiting.length > 0) await this.#postInTime(this.#take());
    } catch (error) {
      this.#end(error);
    }
    this.#posting = false;
  }

  async #postInTime(body: Uint8Array): Promise<void> {
    const late = setTimeout(() => this.#end(new Error(`${this.#url} does not answer`)), POST_MILLIS_MAX);
    await this.#request(`${this.#url}/${this.#name}`, body).finally(() => clearTimeout(late));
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
        `${url} cannot be used: is the gateway running, and does "origins" in its replica.json list this page's origin?`,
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
