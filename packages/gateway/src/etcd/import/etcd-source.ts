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
const STALE_TOKEN = /invalid auth token|revision (of auth store|in header) is old/;
const LOGINS_MAX = 5;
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

interface SourceOptions {
  readonly tls?: SecureClientSessionOptions;
  readonly user?: { readonly name: string; readonly password: string } | undefined;
}

/** The headers that a login adds to each call. */
interface Login {
  readonly token?: string;
}

interface Page {
  readonly header: { readonly revision: Int64; readonly clusterId: Int64 };
  readonly kvs: readonly SourceEntry[];
  readonly more: boolean;
}

/** Reads a running etcd by gRPC. Errors name its URL. */
export class EtcdSource {
  readonly #url: string;
  readonly #deadlineMillis: number;
  readonly #options: SourceOptions;
  #session: ClientHttp2Session | undefined;
  #login: Promise<Login> | undefined;
  #isClosed = false;

  constructor(url: string, deadlineMillis: number, options: SourceOptions = {}) {
    this.#url = url;
    this.#deadlineMillis = deadlineMillis;
    this.#options = options;
  }

  /** The newest revision, and the id of etcd's cluster. */
  async head(): Promise<{ revision: number; clusterId: string }> {
    const { header } = await this.#call<Page>("KV/Range", { key: ZERO });
    return { revision: header.revision.toNumber(), clusterId: header.clusterId.toString() };
  }

  /**
   * All entries at a revision, in the order of their keys. It always reads the values, because etcd 3.7 leaves
   * the leases out of a range with `keys_only`.
   */
  async *entries(revision: number): AsyncGenerator<SourceEntry> {
    for (let key: Uint8Array = ZERO; ;) {
      const { kvs, more } = await this.#call<Page>("KV/Range", {
        key,
        rangeEnd: ZERO,
        limit: PAGE_KEYS,
        revision,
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

  /** Fails the calls that are under way, and all later ones. */
  close(): void {
    this.#isClosed = true;
    this.#session?.destroy();
  }

  /** Logs in again when the token has expired. Simultaneous calls share one login. */
  async #call<Response>(method: keyof typeof METHODS, request: object): Promise<Response> {
    for (let attempt = 1; ; attempt += 1) {
      this.#login ??= this.#logIn();
      const login = this.#login;
      try {
        return await this.#callWith<Response>(await login, method, request);
      } catch (error) {
        if (attempt === LOGINS_MAX || !STALE_TOKEN.test(errorText(error))) throw error;
        if (this.#login === login) this.#login = undefined;
      }
    }
  }

  async #logIn(): Promise<Login> {
    const { user } = this.#options;
    if (user === undefined) return {};
    try {
      return { token: (await this.#callWith<{ token: string }>({}, "Auth/Authenticate", user)).token };
    } catch (error) {
      if (errorText(error).includes("authentication is not enabled")) return {};
      throw error;
    }
  }

  /** A proxy may close a connection that is idle or old. */
  #connected(): ClientHttp2Session {
    if (this.#isClosed) throw new Error("the connection is closed");
    // The calls get the connection's errors too.
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed)
      this.#session = connect(this.#url, this.#options.tls).on("error", () => undefined);
    return this.#session;
  }

  async #callWith<Response>(login: Login, method: keyof typeof METHODS, request: object): Promise<Response> {
    const [requestType, responseType] = METHODS[method];
    const signal = AbortSignal.timeout(this.#deadlineMillis);
    try {
      const response = await this.#exchange(
        login,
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

  async #exchange(
    login: Login,
    method: string,
    message: Uint8Array,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const frame = Buffer.concat([Buffer.alloc(FRAME_HEAD_BYTES), message]);
    frame.writeUInt32BE(message.length, 1);
    const headers = {
      ":method": "POST",
      ":path": `/etcdserverpb.${method}`,
      "content-type": "application/grpc",
      te: "trailers",
    };
    const stream = this.#connected().request({ ...headers, ...login }, { signal });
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
