import type { OpenSocket } from "@destiny/client/links/open-socket";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { Fingerprint } from "../../identity/fingerprint.ts";
import type { MeshLinks } from "./process-links.ts";

/** Another replica: where it listens, and the one certificate that is its identity. */
export interface MeshPeer {
  readonly id: ReplicaId;
  readonly host: string;
  /** Used only for peers with a lower id, since these are the ones that we dial. */
  readonly port: number;
  /** The pinned fingerprint of the peer's certificate, from the genesis. */
  readonly fingerprint: Fingerprint;
  /** The peer's certificate, which is given to TLS as a trusted authority. */
  readonly certPem: string;
}

/**
 * A machine that is no member but may connect to this one, because it joins or has just left. The guest
 * always dials, and gets no broadcasts.
 */
export type MeshGuest = Pick<MeshPeer, "id" | "fingerprint">;

/** Resource limits and timeouts of a mesh. */
export interface MeshLimits {
  /** Largest frame, in either direction, without its header. */
  readonly frameBytesMax: number;
  /** Maximum bytes queued for one peer, headers included. Further frames are dropped and counted. */
  readonly backlogBytesMax: number;
  /** Timeout for the TLS handshake, and separately for the hello that follows the handshake. */
  readonly handshakeTimeoutMillis: number;
  /** A link is closed if one write does not complete within this time. */
  readonly stallTimeoutMillis: number;
  /** Interval between heartbeats on an idle link. */
  readonly heartbeatMillis: number;
  /** A link is closed after this many consecutive heartbeat intervals without a byte from the peer. */
  readonly silentHeartbeatsMax: number;
  /** Maximum number of connections that have not authenticated yet. */
  readonly pendingMax: number;
  /** Maximum unauthenticated connections per remote address. Replicas behind one address share the limit. */
  readonly pendingPerAddressMax: number;
  readonly redialMinMillis: number;
  readonly redialMaxMillis: number;
}

export const DEFAULT_LIMITS: MeshLimits = {
  frameBytesMax: 16 << 20,
  backlogBytesMax: 64 << 20,
  handshakeTimeoutMillis: 5_000,
  stallTimeoutMillis: 15_000,
  heartbeatMillis: 2_000,
  silentHeartbeatsMax: 5,
  pendingMax: 512,
  pendingPerAddressMax: 64,
  redialMinMillis: 50,
  redialMaxMillis: 3_000,
};

/**
 * Why a connection was refused or closed, where that was the other side's doing.
 *
 * `crowded`: a cap on unauthenticated connections. `handshake`: not our TLS. `deadline`: too slow to
 * authenticate. `certificate`: not the pinned one. `resumed`: a session instead of a certificate.
 * `direction`: a lower id dialled us. `hello`: not a hello. `version`: another version of the protocol.
 * `cluster`, `claim`: a hello of another cluster or replica. `frame-length`: zero or above the limit. `stalled`: did not
 * read. `silent`: sent nothing, not even a heartbeat. `flow`: a chunk that does not fit its frame, an
 * acknowledgement of chunks that were not sent, or an index of no kept frame.
 */
export type MeshFault =
  | "crowded"
  | "handshake"
  | "deadline"
  | "certificate"
  | "resumed"
  | "direction"
  | "hello"
  | "version"
  | "cluster"
  | "claim"
  | "frame-length"
  | "flow"
  | "stalled"
  | "silent";

/** Logs an event with its details for the operator. No logic may depend on these events. */
export type MeshLog = (event: string, fields: Readonly<Record<string, string | number>>) => void;

/** Configuration and callbacks of a mesh. */
export interface MeshOptions {
  readonly self: ReplicaId;
  readonly peers: readonly MeshPeer[];
  /** Port 0 takes any free one. */
  readonly listen: { readonly host: string; readonly port: number };
  readonly certPem: string;
  readonly keyPem: string;
  /**
   * The digest that both ends must name in their hello: the cluster's identity, or in a later epoch a digest
   * of the identity and the epoch.
   */
  readonly cluster: Digest;
  /**
   * For this long after the mesh opens, peers are expected at any moment: the mesh redials without backoff,
   * and keeps frames for a peer whose first link is not up yet. No such time if absent.
   */
  readonly gatherMillis?: number | undefined;
  /** Where the mesh keeps its schedulers, if the caller wants to read their measurements. */
  readonly links?: MeshLinks;
  readonly limits?: Partial<MeshLimits>;
  /** Opens the TCP connections to peers; direct ones by default. */
  readonly openSocket?: OpenSocket | undefined;
  /**
   * Receives a frame from an authenticated peer. The frame is a view whose bytes are never reused. The
   * callback must not throw, whatever the bytes are.
   */
  readonly onFrame: (from: ReplicaId, frame: Uint8Array) => void;
  /** Called when a link comes up or goes down. A link that replaces another is a down, then an up. */
  readonly onLink: (peer: ReplicaId, up: boolean) => void;
  /** Reports a fault of a remote end. `peer` is undefined if that end is not identified. */
  readonly report: (peer: ReplicaId | undefined, fault: MeshFault) => void;
  readonly log: MeshLog;
}

/** Totals for one peer since the mesh opened, over all links. Hellos, headers and flow control count too. */
export interface PeerStatistics {
  readonly peer: ReplicaId;
  linked: boolean;
  links: number;
  bytesIn: number;
  bytesOut: number;
  framesIn: number;
  /** Frames handed to the socket whole. */
  framesOut: number;
  /**
   * Frames dropped because they were stale, the queue was full, there was no link, or it went down before
   * they were written.
   */
  framesDropped: number;
}
