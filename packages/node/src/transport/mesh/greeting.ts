import type { TLSSocket } from "node:tls";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { type Fingerprint, fingerprintOf } from "../../identity/fingerprint.ts";
import { decodeHello, type Hello } from "./hello.ts";
import type { MeshFault } from "./options.ts";
import type { Peer } from "./peer.ts";
import { PROTOCOL } from "./tls.ts";

/** The parts of a TLS socket that identify the remote end after the handshake. */
export type AuthenticatedSocket = Pick<
  TLSSocket,
  "alpnProtocol" | "isSessionReused" | "getPeerX509Certificate"
>;

/**
 * Returns the peer whose pinned certificate the remote end presented, or the reason for refusing the
 * connection. Only the certificate's fingerprint counts; its dates and issuer are ignored. The TLS handshake
 * has already proved possession of the private key.
 */
export function identify(
  socket: AuthenticatedSocket,
  pins: ReadonlyMap<Fingerprint, Peer>,
): Peer | MeshFault {
  if (socket.isSessionReused()) return "resumed";
  if (socket.alpnProtocol !== PROTOCOL) return "handshake";
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return "certificate";
  return pins.get(fingerprintOf(certificate)) ?? "certificate";
}

/** Validates the first frame from the peer `from`. Returns the fault, or undefined for a valid hello. */
export function faultOfHello(frame: Uint8Array, own: Hello, from: ReplicaId): MeshFault | undefined {
  const hello = decodeHello(frame);
  if (hello === undefined) return "hello";
  if (hello.version !== own.version) return "version";
  if (hello.cluster !== own.cluster) return "cluster";
  return hello.replica === from ? undefined : "claim";
}
