import type { ReplicaId } from "../../kernel/ids.ts";
import { encodeFrame } from "../frame-parser.ts";
import { Reader } from "../reader.ts";
import { decodeUtf8, encodeUtf8 } from "../utf8.ts";
import { Writer } from "../writer.ts";

/**
 * The unit of exchange between an HTTP client and the gateway that relays for it: a message of the client
 * protocol, and the replica that is its recipient or sender. An empty message from the client opens the link
 * to that replica. A message from the gateway that {@link encodeBroken} made reports why the link broke.
 */
export interface Relayed {
  readonly replica: ReplicaId;
  readonly message: Uint8Array;
}

/** The size of the replica id that precedes the message in a relayed frame. */
export const RELAYED_OVERHEAD_BYTES = 2;

/** Encodes a relayed message as a frame, including the length prefix. */
export function encodeRelayed({ replica, message }: Relayed): Uint8Array {
  return encodeFrame(new Writer(message.length + RELAYED_OVERHEAD_BYTES).u16(replica).raw(message).finish());
}

/** Decodes the body of a frame. Throws `DecodeError` if the body is too short for a replica id. */
export function decodeRelayed(frame: Uint8Array): Relayed {
  const replica = new Reader(frame).u16();
  return { replica, message: frame.subarray(RELAYED_OVERHEAD_BYTES) };
}

/**
 * First byte of a report of a broken link. Messages of the client protocol start with the version, never 0.
 */
const BROKEN = 0;

export function encodeBroken(reason: string): Uint8Array {
  const text = encodeUtf8(reason.replaceAll(/\p{Surrogate}/gu, "\ufffd"));
  return new Writer(text.length + 1).u8(BROKEN).raw(text).finish();
}

/** The reason in a report of a broken link; undefined for an ordinary message. Throws `DecodeError`. */
export function decodeBroken(message: Uint8Array): string | undefined {
  return message[0] === BROKEN ? decodeUtf8(message.subarray(1)) : undefined;
}

/** How often a gateway sends a heartbeat to each client that it relays for. */
export const HEARTBEAT_MILLIS = 1_000;

/** The replica id in a heartbeat. No replica has this id. */
const NO_REPLICA = 0xffff;

/** The frame by which a gateway shows that it runs, and names the newest epoch that it knows. */
export function encodeHeartbeat(epoch = 0): Uint8Array {
  return encodeRelayed({ replica: NO_REPLICA, message: encodeBroken(epoch === 0 ? "" : String(epoch)) });
}

/** The epoch that a heartbeat names. Throws `DecodeError`. */
export function epochOfHeartbeat({ message }: Relayed): number {
  return Number(decodeBroken(message)) || 0;
}

/** Whether {@link encodeHeartbeat} made the frame. */
export function isHeartbeat({ replica }: Relayed): boolean {
  return replica === NO_REPLICA;
}

/**
 * The recipient of the empty message by which a page announces that it answers challenges. Only gateways of
 * 0.9.0 wait for the message.
 */
export const SIGNS_HELLOS: ReplicaId = 0xfffe;

/**
 * The recipient of the empty message by which a page leaves the time between heartbeats to the gateway. Under
 * the same id the gateway names that time in milliseconds, as the text of {@link encodeBroken}.
 */
export const PACE: ReplicaId = 0xfffd;
/** The longest time between heartbeats that a gateway may name. */
export const PACE_MILLIS_MAX = 5_000;

/**
 * The recipient of the two bytes of a replica whose link the page no longer needs. Under the same id the
 * gateway says why it ends the relay, as the text of {@link encodeBroken}.
 */
export const HANG_UP: ReplicaId = 0xfffc;

/**
 * The recipient of the empty message by which a page asks for the optional members of notices. Such a page
 * inquires about late requests instead of repeating them. A gateway serves no other page.
 */
export const TAKES_REPORTS: ReplicaId = 0xfffb;

/** The recipient of the empty message by which a page asks for the times of its calls. Gateways of 0.9.0 ignore it. */
export const TAKES_TIMES: ReplicaId = 0xfffa;

/**
 * A relay's WebSocket. A page can set no header there, so it offers its hello and its token as subprotocols,
 * in hexadecimal. The gateway's first message is the relay's name. All other messages carry frames.
 */
export const RELAY_SOCKET = {
  /** A frame may span several messages. */
  protocol: "destiny-relay-2",
  helloPrefix: "hello.",
  tokenPrefix: "bearer.",
  /** A page sends a longer frame in pieces. The gateway limits both for all pages together. */
  messageBytesMax: 32_768,
} as const;
