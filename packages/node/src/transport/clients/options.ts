import type { TLSSocket } from "node:tls";
import type { EpochSource } from "@destiny/client/epochs/epoch-messages";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import type { Inquiry } from "@destiny/core/wire/clients/client-protocol";
import type { ReadRequest } from "@destiny/core/wire/clients/client-reads";
import type { Request } from "@destiny/core/wire/clients/request";
import type { Registration } from "@destiny/core/wire/clients/user-certificate";
import type { UserRefusal, UserVerdict } from "@destiny/core/wire/clients/user-refusal";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";

/** Resource limits and timeouts of the client server. */
export interface ClientLimits {
  /** Maximum number of connections that have completed their hello. */
  readonly connectionsMax: number;
  /** Clients on all connections together. A client counts once for each of its connections. */
  readonly clientsMax: number;
  /** Maximum number of connections of one client. */
  readonly connectionsPerClientMax: number;
  /** Maximum number of connections that have not completed their hello. */
  readonly pendingMax: number;
  /** Like `pendingMax`, for each remote address. */
  readonly pendingPerAddressMax: number;
  /** Timeout for the TLS handshake, and separately for the hello after the handshake. */
  readonly handshakeTimeoutMillis: number;
  /** Timeout from the first byte of a frame to its last byte, besides the time of its bytes at the least rate. */
  readonly frameTimeoutMillis: number;
  /** Replaces `frameTimeoutMillis` while other frames wait for the memory that this frame holds. */
  readonly blockingFrameTimeoutMillis: number;
  /** A connection is closed if it reads its replies so slowly that it falls this far behind the least rate. */
  readonly stallTimeoutMillis: number;
  /**
   * Number of sweeps (one per second) without data after which a client is disconnected.
   * Counting sweeps instead of time keeps a pause of this process from counting against the client.
   */
  readonly silentSweepsMax: number;
  /**
   * Maximum bytes of queued replies for one connection. Above this limit the connection's requests are not
   * read.
   */
  readonly backlogBytesMax: number;
  /**
   * Maximum bytes of queued replies for all connections. Above this limit the connections with the largest
   * backlogs are closed.
   */
  readonly backlogBytesTotalMax: number;
  /** Bytes of large frames that may be incomplete at once; further large frames wait. */
  readonly incompleteBytesMax: number;
  /**
   * Maximum bytes of one connection's requests that are being verified. Above this limit the connection is
   * not read.
   */
  readonly underWayBytesMax: number;
  /** Like `underWayBytesMax`, for all connections together. */
  readonly underWayBytesTotalMax: number;
  /**
   * Maximum bytes of unread answers about epochs. Above this limit the oldest of their connections are
   * closed.
   */
  readonly epochBytesMax: number;
}

const MEBIBYTE = 1_048_576;

export const DEFAULT_CLIENT_LIMITS: ClientLimits = {
  connectionsMax: 16_384,
  clientsMax: 262_144,
  connectionsPerClientMax: 4,
  pendingMax: 512,
  pendingPerAddressMax: 256,
  handshakeTimeoutMillis: 10_000,
  frameTimeoutMillis: 30_000,
  blockingFrameTimeoutMillis: 10_000,
  stallTimeoutMillis: 15_000,
  silentSweepsMax: 60,
  backlogBytesMax: 16 * MEBIBYTE,
  backlogBytesTotalMax: 256 * MEBIBYTE,
  incompleteBytesMax: 64 * MEBIBYTE,
  underWayBytesMax: 4 * MEBIBYTE,
  underWayBytesTotalMax: 64 * MEBIBYTE,
  epochBytesMax: 32 * MEBIBYTE,
};

/**
 * Why a client's connection was refused or closed. `crowded`: a connection limit was reached. `handshake`:
 * the TLS handshake failed or chose no client protocol. `deadline`: the hello came too late. `hello`: the
 * first message is not a hello. `cluster`: the hello names another cluster. `not-admitted`: the genesis does
 * not list the client. `frame-length`: a frame's length is zero or above the limit. `malformed`: a frame
 * cannot be decoded. `impostor`: a message names a client that has not said hello on this connection.
 * `slow-frame`: a frame was not completed in time. `slow-reader`: the total reply backlog is too large, and
 * this connection has the largest. `stalled`: the client reads no replies. `silent`: the client sends
 * nothing, not even heartbeats. `hello-signature`: a hello's signature is invalid. `old-library`: the client
 * offers only other versions of the protocol, or its hello is unsigned.
 */
export type ClientFault =
  | "crowded"
  | "handshake"
  | "deadline"
  | "hello"
  | "hello-signature"
  | "old-library"
  | "cluster"
  | "not-admitted"
  | "frame-length"
  | "malformed"
  | "impostor"
  | "slow-frame"
  | "slow-reader"
  | "stalled"
  | "silent";

/** ALPN name of the protocol in which an administrator gets an export. */
export const EXPORT_PROTOCOL = "destiny-export/1";

/** The ALPN name of a connection on which a member fetches the last slots of an ended epoch's history. */
export const BACKFILL_PROTOCOL = "destiny-backfill/1";

/** Serves the connections that have chosen {@link EXPORT_PROTOCOL}. */
export interface ExportHandler {
  /** Calls `admitted` once the connection is authenticated. */
  accept(socket: TLSSocket, admitted: () => void): void;
  /** Ends all connections. */
  close(): void;
}

/** The replica's functions that the client server calls for certified reads. */
export interface ReadHandler {
  /** Whether the client has signed this request for this replica. */
  isSigned(request: ReadRequest): MaybePromise<boolean>;
  open(read: ClientRead): void;
  cancel(read: ClientRead): void;
  tellFeed(client: Digest, serial: number, message: Uint8Array): void;
}

/** What the client server asks about certified keys and issuing keys. */
export interface UserRegistrar {
  /** As `UserTable.refusalOf`. */
  refusalOf(client: Digest): UserRefusal | null | undefined;
  /** As `Organisations.refusalOfIssuer`, for the client's key. */
  refusalOfIssuer(client: Digest): UserRefusal | null | undefined;
  /** Judges the certificate of an authentic hello. A promise settles within seconds, and never rejects. */
  register(client: Digest, registration: Registration): MaybePromise<UserVerdict>;
  /** Set by the server. Called when the selected clients may have lost their admission. */
  onEnded: ((selects: (client: Digest) => boolean) => void) | undefined;
}

/** Options of the port for clients. */
export interface ClientPortOptions {
  /** Port 0 takes any free one. */
  readonly listen: { readonly host: string; readonly port: number };
  readonly certPem: string;
  readonly keyPem: string;
  readonly limits?: Partial<ClientLimits>;
  /** The source of the port's answers about epochs. */
  readonly epochs: EpochSource;
  /** Takes the connections that have chosen {@link BACKFILL_PROTOCOL}, also while no replica runs. */
  readonly backfill?: ((socket: TLSSocket, admitted: () => void) => void) | undefined;
  /** Likewise for the connections that carry attachments. */
  readonly transfers?: ClientPortOptions["backfill"];
  /** Reports a client's fault. `client` is undefined if the connection has not completed a hello. */
  readonly report: (fault: ClientFault, client: Digest | undefined) => void;
}

/** Options of the client server. */
export interface ClientServerOptions extends Pick<ClientPortOptions, "certPem" | "limits" | "report"> {
  readonly replica: ReplicaId;
  readonly cluster: Digest;
  /** Returns the client's current coordinator, which is sent in the welcome. */
  readonly coordinatorOf: (client: Digest) => ReplicaId;
  /** Returns the notice for a client. Notices are sent before the welcome, and after a stale timestamp or nonce. */
  readonly noticeFor: (client: Digest) => Notice;
  /** Returns a notice's `latest` alone, which grants no credit. */
  readonly latestOf?: (client: Digest) => number;
  /** Called when a connection has closed, for each of its clients that has no other. */
  readonly onLeft?: (client: Digest) => void;
  /** Whether the genesis lets the client submit. */
  readonly admits: (client: Digest) => boolean;
  readonly users?: UserRegistrar | undefined;
  /** Whether anybody can generate a key that is admitted. Quotas then belong to addresses instead of keys. */
  readonly admitsAnyone?: boolean;
  /** The user of a certified key, or else the key. An organisation's users have one share together. */
  readonly callerOf?: (key: Digest) => Digest;
  /**
   * Verifies and handles a request from a client of the connection, and says whether its signature is valid. Until
   * then the request's bytes count against `underWayBytesMax`.
   */
  readonly onSubmit: (request: Request) => MaybePromise<boolean>;
  /** Verifies and handles a client's request for another coordinator. */
  readonly onAssign: (assign: AssignRequest) => MaybePromise<void>;
  /** Handles an inquiry after the requests that came before it. If absent, inquiries get no answer. */
  readonly onInquire?: (inquiry: Inquiry) => Promise<void>;
  /** Serves certified reads. If absent, such reads are refused. */
  readonly reads?: ReadHandler;
  /** Serves exports, and is closed with the server. If absent, exports are refused. */
  readonly exports?: ExportHandler;
}

/** Current values, and totals since the server opened. */
export interface ClientServerStatistics {
  readonly connections: number;
  readonly clients: number;
  /** Bytes of requests whose check is under way. */
  readonly underWayBytes: number;
  readonly accepted: number;
  readonly framesIn: number;
  readonly framesOut: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}
