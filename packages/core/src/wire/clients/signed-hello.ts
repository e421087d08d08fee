import type { Digest } from "../../kernel/ids.ts";
import { Reader } from "../reader.ts";
import { helloStatement, PROTOCOL_VERSION } from "../statement.ts";
import { encodeUtf8 } from "../utf8.ts";
import { Writer } from "../writer.ts";
import { type ClientId, isUserSession, readClient, writeClient } from "./client-id.ts";
import { type Registration, readRegistration, writeRegistration } from "./user-certificate.ts";

/** A signed hello needs `destiny-client/6`. A challenge passes only between a gateway and a page. */
const Kind = { SignedHello: 16, Challenge: 17 } as const;

/** The bytes that a signature adds to a hello. */
export const HELLO_SIGNATURE_BYTES = 64;

/** Identifies one TLS connection to one replica (docs/design.md#the-signed-hello). */
export interface Channel {
  /** The fingerprint of the replica's certificate, as in `client.json`. */
  readonly fingerprint: string;
  /** 32 bytes that both ends derive from their TLS session (RFC 8446, 7.5). */
  readonly binding: Digest;
}

/** A client's first message on a connection. */
export interface Hello {
  readonly cluster: Digest;
  readonly client: ClientId;
  readonly signature?: Uint8Array;
  /** For a certified key. It has its own signatures. */
  readonly registration?: Registration | undefined;
}

/** A hello with its signature for one connection. */
export type SignedHello = Hello & { readonly signature: Uint8Array };

/** The bytes that a hello's signature covers. */
export function statementOfHello({ cluster, client }: Hello, { fingerprint, binding }: Channel): Uint8Array {
  const subject = writeClient(new Writer(192), client).digest(binding).bytes(encodeUtf8(fingerprint));
  return helloStatement(cluster, subject.finish());
}

export function encodeSignedHello({ cluster, client, signature, registration }: SignedHello): Uint8Array {
  const out = new Writer(192).u8(PROTOCOL_VERSION).u8(Kind.SignedHello).digest(cluster);
  writeClient(out, client).raw(signature);
  return (registration === undefined ? out : writeRegistration(out, registration)).finish();
}

export function isSignedHello(frame: Uint8Array): boolean {
  return frame[0] === PROTOCOL_VERSION && frame[1] === Kind.SignedHello;
}

/** Decodes a frame for which {@link isSignedHello} holds. Throws `DecodeError`. */
export function decodeSignedHello(frame: Uint8Array): SignedHello {
  const input = new Reader(frame.subarray(2));
  const cluster = input.digest();
  const client = readClient(input);
  const signature = input.raw(HELLO_SIGNATURE_BYTES);
  const registration = isUserSession(client) && input.remaining > 0 && readRegistration(input);
  input.end();
  return { cluster, client, signature, ...(registration && { registration }) };
}

/** A gateway's request for a hello that is signed for its connection to a replica, or the page's answer. */
export interface Challenge {
  readonly binding: Digest;
  /** Empty in the request. */
  readonly signedHello: Uint8Array;
}

export function encodeChallenge(binding: Digest, signedHello: Uint8Array = new Uint8Array(0)): Uint8Array {
  return new Writer(256).u8(PROTOCOL_VERSION).u8(Kind.Challenge).digest(binding).raw(signedHello).finish();
}

/** Returns null for any other message. Throws `DecodeError`. */
export function decodeChallenge(frame: Uint8Array): Challenge | null {
  if (frame[0] !== PROTOCOL_VERSION || frame[1] !== Kind.Challenge) return null;
  const input = new Reader(frame.subarray(2));
  return { binding: input.digest(), signedHello: input.raw(input.remaining) };
}
