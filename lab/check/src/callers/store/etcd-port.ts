import type { Client } from "@destiny/client/calls/client";
import { spreadWhenAdvised } from "@destiny/client/calls/session-group";
import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import { verifiedBackend } from "@destiny/gateway/backend/verified-backend";
import type { Call } from "@destiny/gateway/etcd/call";
import { EtcdStore } from "@destiny/gateway/etcd/etcd-store";
import { KvService } from "@destiny/gateway/etcd/kv-service";
import { LongList, LongResponse } from "@destiny/gateway/etcd/long-response";
import type { Header, KeyValue, WatchEvent, WatchRequest } from "@destiny/gateway/etcd/messages";
import { Notifier } from "@destiny/gateway/etcd/notifier";
import { messageType } from "@destiny/gateway/etcd/schema";
import { OpenStreams } from "@destiny/gateway/etcd/watch/open-streams";
import { createWatchSettings } from "@destiny/gateway/etcd/watch/watch-settings";
import { type WatchSettings, WatchStream } from "@destiny/gateway/etcd/watch/watch-stream";

const PROGRESS_MILLIS = 2_000;
const REQUEST_TYPES = {
  range: "RangeRequest",
  put: "PutRequest",
  deleteRange: "DeleteRequest",
  txn: "TxnRequest",
  compact: "CompactRequest",
} as const;

/** The fields of all responses that callers look at. */
export interface EtcdResponse {
  readonly header: Header;
  readonly kvs?: readonly KeyValue[];
  readonly prevKvs?: readonly KeyValue[];
  readonly count?: number;
  readonly watchId?: number | object;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: number;
  readonly events?: readonly WatchEvent[];
  /** Whether the gateway has joined the response from pages. */
  readonly isLong?: boolean;
}

/** The services of `destiny gateway` for etcd's clients, without a socket. Requests have etcd's fields. */
export class EtcdPort {
  readonly store: EtcdStore;
  readonly #kv: KvService;
  readonly #watching: WatchSettings;

  /** `fail` gets unexpected errors, and the error that ends a stream. */
  constructor(client: Client, deadlineMillis: number, fail: (error: unknown) => void) {
    client.calls.configure({ waitMillisMax: deadlineMillis / 4, hasRemoteCallers: true });
    spreadWhenAdvised(client);
    // etcd's services read no other fact.
    const service = () => ({ kind: "store" }) as ServiceFacts;
    const backend = { ...verifiedBackend(client, () => true), service };
    const store = new EtcdStore({ backend, deadlineMillis });
    this.store = store;
    this.#kv = new KvService(store);
    this.#watching = createWatchSettings(store, new OpenStreams(store.timing, PROGRESS_MILLIS), fail);
  }

  /** Calls a method of the service `KV`. */
  async call(method: keyof typeof REQUEST_TYPES, fields: object): Promise<EtcdResponse> {
    const closers: (() => void)[] = [];
    try {
      return await whole(
        await this.#kv[method](decoded(REQUEST_TYPES[method], fields), this.#newCall(closers)),
      );
    } finally {
      for (const close of closers) close();
    }
  }

  /** Opens a stream of watches, and returns the function that sends a request. */
  watch(onResponse: (response: EtcdResponse) => void): (fields: object) => void {
    const waiting: WatchRequest[] = [];
    const arrived = new Notifier();
    async function* requests(): AsyncGenerator<WatchRequest> {
      for (;;) {
        if (waiting.length === 0) await arrived.wait();
        yield* waiting.splice(0);
      }
    }
    const { unexpected } = this.#watching;
    const send = (response: object): Promise<void> => whole(response).then(onResponse).catch(unexpected);
    const stream = { call: this.#newCall([]), requests: requests(), send };
    new WatchStream(stream, this.#watching).run().catch(unexpected);
    return (fields) => {
      waiting.push(decoded("WatchRequest", fields));
      arrived.notify();
    };
  }

  #newCall(closers: (() => void)[]): Call {
    return {
      headers: {},
      address: "caller",
      localAddress: { host: "gateway", port: 0 },
      requiresLeader: false,
      isOver: false,
      status: undefined,
      onClose: (listener) => void closers.push(listener),
      hold: () => undefined,
      drained: () => undefined,
      end: this.#watching.unexpected,
    };
  }
}

/** The fields that select the keys with a prefix. */
export function keysWith(prefix: string): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const key = Buffer.from(prefix);
  return { key, rangeEnd: key.map((byte, at) => (at === key.length - 1 ? byte + 1 : byte)) };
}

/** A request as the server gives it to a method. */
export function decoded(name: string, fields: object): never {
  const type = messageType(name);
  return type.decode(type.encode(fields).finish()) as never;
}

async function whole(response: object): Promise<EtcdResponse> {
  if (!(response instanceof LongResponse)) return response as EtcdResponse;
  const lists: Record<string, object[]> = {};
  for (const [name, field] of Object.entries(response.message)) {
    if (!(field instanceof LongList)) continue;
    const items: object[] = [];
    for await (const page of field.pages()) items.push(...page);
    lists[name] = items;
  }
  return { ...(response.message as EtcdResponse), ...lists, isLong: true };
}
