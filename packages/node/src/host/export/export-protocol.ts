import type { TLSSocket } from "node:tls";
import { bindingOf } from "@destiny/client/links/open-tls";
import type { Digest } from "@destiny/core/kernel/ids";
import { toHex } from "@destiny/core/wire/hex";
import { Reader } from "@destiny/core/wire/reader";
import { exportStatement } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import {
  type Ed25519Key,
  openEd25519,
  PUBLIC_KEY_BYTES,
  SIGNATURE_BYTES,
} from "@destiny/crypto/signatures/ed25519";

// On a replica's client port, under an ALPN name of its own: the client sends one request. The replica sends
// one byte, its answer, and after `Granted` the bytes of an export. Then the replica closes the connection.

/** The first byte that a replica sends. */
export const Answer = { Granted: 0, NotAdministrator: 1, Busy: 2, NoCheckpoint: 4 } as const;
export type Answer = (typeof Answer)[keyof typeof Answer];

/** The size of a request: the administrator's public key, a slot of 48 bits, and the signature. */
export const REQUEST_BYTES: number = PUBLIC_KEY_BYTES + 6 + SIGNATURE_BYTES;

/**
 * A request for a state that includes `slot`, which counts from the genesis. The request is valid on this
 * connection only.
 */
export function encodeRequest(socket: TLSSocket, cluster: Digest, key: Ed25519Key, slot: number): Uint8Array {
  const signature = key.sign(statementOf(socket, cluster));
  return new Writer(REQUEST_BYTES).raw(key.publicKey).u48(slot).raw(signature).finish();
}

/**
 * Verifies a request of {@link REQUEST_BYTES} bytes, and returns the slot that it asks for. Returns null
 * unless one of `keys`, which are in hex, has signed the request for this connection.
 */
export function openRequest(
  request: Uint8Array,
  socket: TLSSocket,
  { cluster, keys }: { readonly cluster: Digest; readonly keys: readonly string[] },
): number | null {
  const input = new Reader(request);
  const publicKey = input.raw(PUBLIC_KEY_BYTES);
  const slot = input.u48();
  const signature = input.raw(SIGNATURE_BYTES);
  if (!keys.includes(toHex(publicKey))) return null;
  return openEd25519().verify({ publicKey, message: statementOf(socket, cluster), signature }) ? slot : null;
}

/**
 * The bytes that a request's signature covers. They include keying material that both ends derive from their
 * TLS session (RFC 8446, 7.5), so a request cannot be replayed on another connection or under another
 * protocol.
 */
function statementOf(socket: TLSSocket, cluster: Digest): Uint8Array {
  return exportStatement({ cluster, configuration: 0 }, "request", bindingOf(socket));
}
