import type { EpochSource } from "@destiny/client/epochs/epoch-messages";
import type { ProvenEntry } from "@destiny/core/replica/proven-entry";
import type { OrderPosition } from "@destiny/core/replica/reads/order-position";
import type { Outcome } from "@destiny/core/wire/reply";
import type { StatusReport } from "../../observability/status-report.ts";
import type { SlotReport } from "../live/live-report.ts";
import type { ClientRelays } from "./client-relays.ts";
import type { EventStreams } from "./event-streams.ts";
import type { GatewayEvents } from "./gateway-events.ts";
import type { GatewayReads } from "./gateway-reads.ts";
import type { ServiceFacts } from "./service-facts.ts";

/** The outcome of one operation, and its position in the global order. */
export interface GatewayReply {
  readonly outcome: Outcome;
  readonly seq: number;
  /** The index of the operation's batch within slot `seq`. */
  readonly entry: number;
}

/** The information about a replica that the status listener serves without authentication. */
export interface StatusBackend {
  /** Why the replica cannot serve at the moment; empty if it can. */
  unreadiness(): readonly string[];
  /** Null while the replica starts. */
  status(): StatusReport | null;
  /** The metrics in the text format of Prometheus. */
  metrics(): Promise<string>;
}

/** The replica's operations that the gateway exposes over HTTP. */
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
  /** Answers queries from the replica's state. */
  readonly reads: GatewayReads;
  /** Proves a key's value at the newest stable checkpoint; null if this replica cannot. */
  prove(key: Uint8Array): ProvenEntry | null;
  /** Relays for clients that verify replies themselves. */
  readonly relays: ClientRelays;
  /** What `GET /epochs` serves. */
  readonly epochs?: EpochSource | undefined;
  service(): ServiceFacts;
  readonly events: GatewayEvents;
  /** The responses that stream events. */
  readonly streams: EventStreams;
  /** For the live page: a `LiveReport` as JSON. */
  live(): string;
  /** For the live page: the report on one slot of the global order. */
  slot(seq: number): SlotReport;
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
  readonly backend: GatewayBackend;
  readonly deadlineMillis: number;
}
