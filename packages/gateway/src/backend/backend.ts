import type { Client } from "@destiny/client/calls/client";
import type { EpochSource } from "@destiny/client/epochs/epoch-messages";
import type { Receipt } from "@destiny/client/evidence/receipt";
import type { Subscriptions } from "@destiny/client/live/subscriptions";
import type { Digest } from "@destiny/core/kernel/ids";
import type { OrderPosition } from "@destiny/core/replica/base/order-position";
import type { ProvenEntry } from "@destiny/core/replica/checkpoints/proven-entry";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import type { ReplyTimes } from "@destiny/core/wire/clients/reply-times";
import type { Timing } from "@destiny/system/time/running-time";
import type { BearerToken } from "../http/bearer-token.ts";
import type { GatewayTls } from "../http/gateway-tls.ts";
import type { IdempotencyKeys } from "../idempotency/idempotency-keys.ts";
import type { KeyedCommands } from "../idempotency/keyed-commands.ts";
import type { ClientRelays } from "../relay/client-relays.ts";
import type { CallTrace } from "./call-trace.ts";
import type { EventStreams } from "./event-streams.ts";
import type { GatewayEvents } from "./gateway-events.ts";
import type { CallerSealing } from "./gateway-sealing.ts";
import type { ServiceFacts } from "./service-facts.ts";
import type { WriteTokens } from "./write-tokens.ts";

/** The outcome of one operation, and its position in the global order. */
export interface GatewayReply {
  readonly outcome: Outcome;
  readonly seq: number;
  /** The index of the operation's batch within slot `seq`. */
  readonly entry: number;
  readonly times?: ReplyTimes | undefined;
}

/** The reply to a call for a receipt. */
export interface ReceiptReply extends GatewayReply {
  /** Absent if the replicas have refused the idempotency key. */
  readonly receipt?: Receipt;
}

/** The information about a process that is served without authentication. */
export interface StatusBackend {
  /** Why the process cannot serve at the moment; empty if it can. */
  unreadiness(): readonly string[] | Promise<readonly string[]>;
  /** The body of `GET /status`. Null while a replica starts. */
  status(): object | null;
  /** The metrics in the text format of Prometheus. */
  metrics(): Promise<string>;
}

/** How a gateway answers queries. */
export interface Reads {
  readonly tokens: WriteTokens;
  /**
   * `localAfter` is null for a linearizable read. Rejects with an `HttpError`, or like
   * `GatewayBackend.execute`.
   */
  read(
    operation: Uint8Array,
    deadlineMillis: number,
    localAfter: OrderPosition | null,
    address?: string,
  ): Promise<GatewayReply>;
  /** A linearizable read whose result needs a reply of its own. Absent if reads share no replies. */
  readLarge?(operation: Uint8Array, deadlineMillis: number, isUrgent?: boolean): Promise<GatewayReply>;
  /**
   * Lets a write serve as the barrier of the waiting reads. Takes and returns the reply to a write that was
   * just submitted.
   */
  alsoAsBarrier<Reply extends OrderPosition>(reply: Promise<Reply>): Promise<Reply>;
}

/** What the routes for data need. A replica's gateway and `destiny gateway` both have it. */
export interface GatewayBackend extends StatusBackend {
  /**
   * Submits one operation (`encodeOperation`) under the gateway's own key, and resolves with its outcome.
   * Settles by the deadline; rejects with a `ClientError` of the client library. The smaller `resultBytesMax`
   * is, the more operations share a request.
   */
  execute(
    operation: Uint8Array,
    deadlineMillis: number,
    isUrgent?: boolean,
    resultBytesMax?: number,
  ): Promise<GatewayReply>;
  /**
   * As `execute`, with a receipt. Rejects with an `HttpError`, and executes nothing, if the cluster gives
   * none.
   */
  executeForReceipt(operation: Uint8Array, deadlineMillis: number): Promise<ReceiptReply>;
  readonly reads: Reads;
  /** The clock and the timers of deadlines and pauses. */
  readonly timing: Timing;
  /** Throws an `HttpError` while `destiny gateway` has not reached the cluster. */
  service(): ServiceFacts;
  /** Present if the result of `service` may be out of date. Never rejects. */
  refreshService?(): Promise<void>;
  /** Asks the cluster whether `service` describes the version that runs now. Never rejects. */
  isServiceCurrent?(): Promise<boolean>;
  readonly events: GatewayEvents;
  /** The client under whose key attachments are uploaded and downloaded. */
  readonly client?: Client;
  /** Live queries, each with one operation. */
  readonly subscriptions: Pick<Subscriptions, "subscribe">;
  /** The responses that stream events. */
  readonly streams: EventStreams;
  readonly idempotency: IdempotencyKeys;
  /** Absent at a replica's gateway, which must see neither plain values nor a sealing key. */
  sealing?(deadlineMillis: number): Promise<CallerSealing>;
  /** The token that callers must send, if the gateway demands one. */
  readonly token?: BearerToken | undefined;
  /** Whether callers act as the users that their bearer tokens name. */
  readonly hasSignIn?: boolean;
  /** Present if the gateway serves TLS. */
  readonly tls?: GatewayTls | undefined;
  /** True for `destiny gateway`, which has no replica and verifies every answer. */
  readonly isStandalone?: boolean;
}

/** The part of a backend that talks to the cluster. */
export type DataBackend = Pick<GatewayBackend, "execute" | "reads" | "events" | "timing" | "client">;

/** What a replica's gateway offers beyond the routes for data. */
export interface ReplicaBackend extends GatewayBackend {
  /** Proves a key's value at the newest stable checkpoint; null if this replica cannot. */
  prove(key: Uint8Array): ProvenEntry | null;
  /** Relays for clients that verify replies themselves. */
  readonly relays: ClientRelays;
  /** What `GET /epochs` serves. */
  readonly epochs?: EpochSource | undefined;
  /** For the live page: a `LiveReport` as JSON. */
  live(): string;
  /** For the live page: the `SlotReport` on one slot of the global order. */
  slot(seq: number): object;
}

/** The dependencies of the route handlers. */
export interface RouteContext {
  /** Whether the operation is sent before the operations that wait, as the renewal of a lease is. */
  readonly isUrgent?: boolean;
  /** Maximum size of the operation's result, if that is known to be small. */
  readonly resultBytesMax?: number;
  /** Present for a local read: the position that the replica must have executed. */
  readonly localAfter?: OrderPosition;
  /** Present for a local read: the caller's address. */
  readonly address?: string | undefined;
  /** Present for a request with an idempotency key. */
  readonly keyed?: KeyedCommands;
  /** Present for a request for a receipt. Takes the reply to each operation. */
  readonly onReceipt?: (reply: ReceiptReply) => void;
  /** Takes each call, for the headers of the response. */
  readonly trace?: CallTrace;
  /** Present if the backend's key is certified: the id of its user. */
  readonly user?: Digest | undefined;
  readonly backend: GatewayBackend;
  readonly deadlineMillis: number;
}

/** The dependencies of the route handlers of a replica's gateway. */
export interface ReplicaContext extends RouteContext {
  readonly backend: ReplicaBackend;
}
