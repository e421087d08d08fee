// What the skeleton's processes share: sizes, keys, hashing and framing.
import type { Socket } from "node:net";
import type { Digest } from "@destiny/core/kernel/ids";
import { digestOf, sha256 } from "@destiny/crypto/hash/sha256";
import { type Ed25519Key, openEd25519, SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";

export const REPLICAS = 3;
export const KEY_BYTES = 20;
/** A length, or the number of a client. */
export const WORD_BYTES = 4;

/** What a process of the skeleton is started with. */
export interface Plan {
  readonly role: "signer" | "replica";
  readonly id: number;
  readonly folder: string;
  readonly tls: { readonly cert: string; readonly key: string };
  /** The ports of the backups, by id. */
  readonly ports: readonly number[];
  readonly clients: number;
  readonly bundle: number;
  readonly valueBytes: number;
}

const ed25519 = openEd25519();
const pairBytes = Buffer.alloc(64);
const digestBytes = pairBytes.subarray(0, 32);

/** Gives the key pair of each member of a group. All processes derive the same keys. */
function keysOf(group: string): (id: number) => Ed25519Key {
  const keys: Ed25519Key[] = [];
  return (id) => {
    keys[id] ??= ed25519.keyFromSeed(sha256(Buffer.from(`${group} ${id}`)));
    return keys[id];
  };
}

export const replicaKey: (id: number) => Ed25519Key = keysOf("replica");
export const signerKey: (id: number) => Ed25519Key = keysOf("signer");
export const clientKey: (id: number) => Ed25519Key = keysOf("client");

/** A digest as bytes, which are valid until the next call of a function of this file. */
export function bytesOf(digest: string): Uint8Array {
  pairBytes.write(digest, "latin1");
  return digestBytes;
}

/** The parent of two nodes of a Merkle tree. */
export function parentOf(left: string, right: string): Digest {
  pairBytes.write(left, 0, "latin1");
  pairBytes.write(right, 32, "latin1");
  return digestOf(pairBytes);
}

/** Throws unless the signature at `offset` of `bytes` is this key's signature of the digest. */
export function expectSigned({ publicKey }: Ed25519Key, digest: string, bytes: Buffer, offset: number): void {
  const signature = bytes.subarray(offset, offset + SIGNATURE_BYTES);
  if (!ed25519.verify({ publicKey, message: bytesOf(digest), signature }))
    throw new Error("a wrong signature");
}

/** The parts, after their total length. */
export function frameOf(...parts: readonly Uint8Array[]): Buffer {
  const frame = Buffer.concat([new Uint8Array(WORD_BYTES), ...parts]);
  frame.writeUInt32LE(frame.length - WORD_BYTES);
  return frame;
}

/** Calls `onFrame` for each frame that arrives, and `onDrained` after the last complete frame of a read. */
export function readFrames(socket: Socket, onFrame: (frame: Buffer) => void, onDrained?: () => void): Socket {
  let chunks: Buffer[] = [];
  let missing = WORD_BYTES;
  // A connection breaks only when the run ends.
  socket.setNoDelay(true).on("error", () => socket.destroy());
  return socket.on("data", (chunk: Buffer) => {
    chunks.push(chunk);
    missing -= chunk.length;
    if (missing > 0) return;
    let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks);
    for (let end = endOfFrame(rest); end <= rest.length; end = endOfFrame(rest)) {
      onFrame(rest.subarray(WORD_BYTES, end));
      rest = rest.subarray(end);
    }
    missing = endOfFrame(rest) - rest.length;
    chunks = rest.length === 0 ? [] : [rest];
    onDrained?.();
  });
}

function endOfFrame(bytes: Buffer): number {
  return bytes.length < WORD_BYTES ? WORD_BYTES : WORD_BYTES + bytes.readUInt32LE(0);
}
