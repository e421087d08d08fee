import {
  type ClientHttp2Session,
  connect,
  type IncomingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import { unescape as decodePercents } from "node:querystring";
import { buffer } from "node:stream/consumers";
import { errorText } from "@destiny/core/kernel/thrown";
import type { Int64 } from "../messages.ts";
import { messageType } from "../schema.ts";

const PAGE_KEYS = 256;
const FRAME_HEAD_BYTES = 5;
const ZERO = Uint8Array.of(0);
const METHODS = {
  "KV/Range": ["RangeRequest", "RangeResponse"],
  "Lease/LeaseTimeToLive": ["LeaseRequest", "LeaseResponse"],
  "Auth/Authenticate": ["AuthenticateRequest", "AuthenticateResponse"],
} as const;

export interface SourceEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: Int64;
  readonly modRevision: Int64;
}

interface Page {
  readonly header: { readonly revision: Int64 };
  readonly kvs: readonly SourceEntry[];
  readonly more: boolean;
}

/** Reads a running etcd by gRPC. Errors name its URL. */
export class EtcdSource {
  readonly #url: string;
  readonly #session: ClientHttp2Session;
  readonly #deadlineMillis: number;
  #headers: { readonly token?: string } = {};

  constructor(url: string, deadlineMillis: number, tls: SecureClientSessionOptions = {}) {
    this.#url = url;
    this.#deadlineMillis = deadlineMillis;
    // The calls get the connection's errors too.
    this.#session = connect(url, tls).on("error", () => undefined);
  }

  async logIn(name: string, password: string): Promise<void> {
    const { token } = await this.#call<{ token: string }>("Auth/Authenticate", { name, password });
    this.#headers = { token };
  }

  async revision(): Promise<number> {
    return (await this.#call<Page>("KV/Range", { key: ZERO })).header.revision.toNumber();
  }

  /** All entries at a revision, in the order of their keys. */
  async *entries(revision: number, keysOnly = false): AsyncGenerator<SourceEntry> {
    for (let key: Uint8Array = ZERO; ; ) {
      const { kvs, more } = await this.#call<Page>("KV/Range", {
        key,
        rangeEnd: ZERO,
        limit: PAGE_KEYS,
        revision,
        keysOnly,
      });
      yield* kvs;
      const last = kvs.at(-1);
      if (!more || last === undefined) return;
      key = Buffer.concat([last.key, ZERO]);
    }
  }

  /** The seconds for which a lease was granted; 0 if it has ended. */
  async grantedTtl(id: Int64): Promise<Int64> {
    return (await this.#call<{ grantedTtl: Int64 }>("Lease/LeaseTimeToLive", { id })).grantedTtl;
  }

  close(): void {
    this.#session.destroy();
  }

  async #call<Response>(method: keyof typeof METHODS, request: object): Promise<Response> {
    const [requestType, responseType] = METHODS[method];
    const signal = AbortSignal.timeout(this.#deadlineMillis);
    try {
      const response = await this.#exchange(
        method,
        messageType(requestType).encode(request).finish(),
        signal,
      );
      return messageType(responseType).decode(response) as Response;
    } catch (cause) {
      const why = signal.aborted ? "no answer within --deadline" : errorText((cause as Error).cause ?? cause);
      throw new Error(`cannot read etcd at ${this.#url}: ${why}`, { cause });
    }
  }

  async #exchange(method: string, message: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const frame = Buffer.concat([Buffer.alloc(FRAME_HEAD_BYTES), message]);
    frame.writeUInt32BE(message.length, 1);
    const headers = {
      ":method": "POST",
      ":path": `/etcdserverpb.${method}`,
      "content-type": "application/grpc",
      te: "trailers",
    };
    const stream = this.#session.request({ ...headers, ...this.#headers }, { signal });
    const received: IncomingHttpHeaders = {};
    for (const event of ["response", "trailers"])
      stream.on(event, (fields: object) => Object.assign(received, fields));
    const body = await buffer(stream.end(frame));
    if (received["grpc-status"] === "0") return body.subarray(FRAME_HEAD_BYTES);
    throw new Error(
      decodePercents(
        `${received["grpc-message"] ?? "no answer in gRPC: check the URL and the certificates"}`,
      ),
    );
  }
}
