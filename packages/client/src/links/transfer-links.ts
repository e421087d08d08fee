import type { TLSSocket } from "node:tls";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { FrameParser } from "@destiny/core/wire/frame-parser";
import { unlessMalformed } from "@destiny/core/wire/reader";
import type { Countdown } from "@destiny/system/time/running-time";
import {
  type Exchange,
  splitTransferFrame,
  TRANSFER_FRAME_BYTES_MAX,
  TRANSFER_PROTOCOL,
  transferFrameStart,
} from "../attachments/transfer-messages.ts";
import type { ReplicaAddress } from "../cluster-description.ts";
import { OtherCertificateError } from "../epochs/errors.ts";
import { Line } from "./line.ts";
import type { OpenSocket } from "./open-socket.ts";
import { fingerprintOf, openTls, tlsOptionsFor } from "./open-tls.ts";

/** A connection without requests closes after this time, which is before the replica would close it. */
const IDLE_MILLIS = 5_000;
/** A connection with requests closes after this time without an answer. */
const SILENCE_MILLIS = 30_000;
/** The bytes that may wait for a replica that does not read. */
const UNSENT_BYTES_MAX = 16 * 1_048_576;

type Address = Pick<ReplicaAddress, "clientHost" | "clientPort" | "fingerprint">;

/** One connection for transfers to each replica, opened on demand. An idle one keeps no process alive. */
export class TransferLinks {
  readonly #addressOf: (replica: ReplicaId) => Address | undefined;
  readonly #openSocket: OpenSocket | undefined;
  readonly #line: Line;
  readonly #links = new Map<string, TransferLink>();

  /** `addressOf` is asked for each request, so it can follow epochs. */
  constructor(
    addressOf: (replica: ReplicaId) => Address | undefined,
    openSocket?: OpenSocket,
    line: Line = new Line(),
  ) {
    this.#line = line;
    this.#addressOf = addressOf;
    this.#openSocket = openSocket;
  }

  readonly exchange: Exchange = async (replica, request, signal) => {
    signal.throwIfAborted();
    const address = this.#addressOf(replica);
    if (address === undefined) throw new Error("the cluster has no such member");
    const name = `${address.clientHost} ${address.clientPort} ${address.fingerprint}`;
    const link =
      this.#links.get(name) ??
      new TransferLink(address, this.#openSocket, this.#line, () => this.#links.delete(name));
    this.#links.set(name, link);
    return link.exchange(request, signal);
  };

  close(): void {
    for (const link of this.#links.values()) link.end(new Error("the connection was closed"));
  }
}

interface Pending {
  readonly request: Uint8Array;
  readonly resolve: (answer: Uint8Array) => void;
  readonly reject: (reason: unknown) => void;
}

class TransferLink {
  readonly #pending = new Map<number, Pending>();
  readonly #lifetime = new AbortController();
  readonly #line: Line;
  #socket: TLSSocket | undefined;
  #number = 0;
  #idle: NodeJS.Timeout | undefined;
  #silence: Pick<Countdown, "stop"> | undefined;

  constructor(address: Address, openSocket: OpenSocket | undefined, line: Line, onEnded: () => void) {
    this.#line = line;
    const { clientHost: host, clientPort: port } = address;
    const { signal } = this.#lifetime;
    signal.addEventListener("abort", onEnded);
    const tls = tlsOptionsFor(host, [TRANSFER_PROTOCOL]);
    const secured = (socket: TLSSocket): void => this.#begin(socket, address);
    openTls({ host, port }, tls, { signal, openSocket }, { secured, failed: (error) => this.end(error) });
  }

  exchange(request: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    this.#number = (this.#number + 1) >>> 0;
    const number = this.#number;
    const abort = (): void => this.#pending.get(number)?.reject(signal.reason);
    signal.addEventListener("abort", abort);
    if (this.#pending.size === 0) this.#awaitAnswer();
    return new Promise<Uint8Array>((resolve, reject) => {
      if ((this.#socket?.writableLength ?? 0) > UNSENT_BYTES_MAX)
        throw new Error("too many bytes wait for it");
      this.#pending.set(number, { request, resolve, reject });
      this.#write(number, request);
    }).finally(() => {
      signal.removeEventListener("abort", abort);
      this.#pending.delete(number);
      if (this.#pending.size === 0) this.#rest(signal.aborted);
    });
  }

  end(reason: Error): void {
    this.#lifetime.abort(reason);
    this.#socket?.destroy();
    for (const { reject } of this.#pending.values()) reject(reason);
  }

  #begin(socket: TLSSocket, { fingerprint }: Address): void {
    this.#socket = socket.setNoDelay(true);
    socket.on("error", (error) => this.end(error));
    socket.once("close", () => this.end(new Error("it closed the connection")));
    if (this.#lifetime.signal.aborted) return void socket.destroy();
    if (fingerprintOf(socket) !== fingerprint) return this.end(new OtherCertificateError());
    const parser = new FrameParser(TRANSFER_FRAME_BYTES_MAX, (frame) => {
      const { number, message } = splitTransferFrame(frame);
      if (this.#pending.has(number)) this.#awaitAnswer();
      this.#pending.get(number)?.resolve(message);
    });
    socket.on("data", (chunk: Buffer) => {
      if (unlessMalformed(() => parser.push(chunk)) !== true) this.end(new Error("it sent an invalid frame"));
      this.#line.onBytes(socket, chunk.length, parser.pendingBytes > 0);
    });
    for (const [number, { request }] of this.#pending) this.#write(number, request);
  }

  #write(number: number, request: Uint8Array): void {
    this.#socket?.cork();
    this.#socket?.write(transferFrameStart(number, request));
    this.#socket?.write(request);
    this.#socket?.uncork();
  }

  #awaitAnswer(): void {
    clearTimeout(this.#idle);
    this.#socket?.ref();
    this.#silence?.stop();
    this.#silence = new this.#line.Countdown(SILENCE_MILLIS, () => this.end(new Error("it does not answer")));
  }

  /** After a request that was given up, the connection may be dead, so the next request gets a new one. */
  #rest(isDoubted: boolean): void {
    const end = (): void => this.end(new Error("the connection is no longer needed"));
    this.#silence?.stop();
    this.#socket?.unref();
    clearTimeout(this.#idle);
    if (isDoubted) end();
    else this.#idle = setTimeout(end, IDLE_MILLIS).unref();
  }
}
