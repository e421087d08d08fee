import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Traffic } from "@destiny/core/link/traffic";
import type { MeshFault, MeshPeer, PeerStatistics } from "./options.ts";

/** The operations that the mesh uses on an established link. */
export interface LiveLink {
  readonly backlogBytes: number;
  send(frame: Uint8Array, traffic: Traffic | null, mayLinger: boolean): void;
  pause(): void;
  resume(): void;
  close(fault?: MeshFault): void;
}

/** The mesh's state for one peer, which persists across reconnections. */
export interface Peer {
  readonly id: ReplicaId;
  readonly address: MeshPeer;
  readonly statistics: PeerStatistics;
  /** The one live link: past its hello, and not closed. */
  link: LiveLink | undefined;
  /** Whether reading from this peer is paused. Also applies to later links. */
  paused: boolean;
  /** The frames that wait for the peer's first link; undefined if none may wait. */
  early: { readonly frames: [Uint8Array, Traffic | null][]; bytes: number } | undefined;
}

export function newPeer(address: MeshPeer): Peer {
  const statistics: PeerStatistics = {
    peer: address.id,
    linked: false,
    links: 0,
    bytesIn: 0,
    bytesOut: 0,
    framesIn: 0,
    framesOut: 0,
    framesDropped: 0,
  };
  return { id: address.id, address, statistics, link: undefined, paused: false, early: undefined };
}
