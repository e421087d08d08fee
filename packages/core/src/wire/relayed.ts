import type { ReplicaId } from "../kernel/ids.ts";
import { encodeFrame } from "./frame-parser.ts";
import { Reader } from "./reader.ts";
import { decodeUtf8, encodeUtf8 } from "./utf8.ts";
import { Writer } from "./writer.ts";

/**
 * What passes between a client that speaks only HTTP and the gateway that relays for it: a message of the clients' protocol, and
 * the replica that it is for or from. An empty message from the client opens the link to that replica. One from the gateway that
 * {@link encodeBroken} made says why the link broke.
 */
export interface Relayed {
  readonly replica: ReplicaId;
  readonly message: Uint8Array;
}

/** Bytes before the message. */
export const RELAYED_OVERHEAD_BYTES = 2;

/** The bytes with their frame. */
export function encodeRelayed({ replica, message }: Relayed): Uint8Array {
  return encodeFrame(new Writer(message.length + RELAYED_OVERHEAD_BYTES).u16(replica).raw(message).finish());
}

/** The content of one frame. Throws `DecodeError` if it names no replica. */
export function decodeRelayed(frame: Uint8Array): Relayed {
  const replica = new Reader(frame).u16();
  return { replica, message: frame.subarray(RELAYED_OVERHEAD_BYTES) };
}

/** No message of the clients' protocol starts with it: that would be its version. */
const BROKEN = 0;

export function encodeBroken(reason: string): Uint8Array {
  const text = encodeUtf8(reason.replaceAll(/\p{Surrogate}/gu, "\ufffd"));
  return new Writer(text.length + 1).u8(BROKEN).raw(text).finish();
}

/** The reason, or undefined if it is a message. Throws `DecodeError`. */
export function decodeBroken(message: Uint8Array): string | undefined {
  return message[0] === BROKEN ? decodeUtf8(message.subarray(1)) : undefined;
}

/** How often a gateway sends a heartbeat to each client that it relays for. */
export const HEARTBEAT_MILLIS = 1_000;

/** No replica has this number, so clients that know no heartbeats ignore them. */
const NO_REPLICA = 0xffff;

/** The frame by which a gateway shows that it runs. */
export function encodeHeartbeat(): Uint8Array {
  return encodeRelayed({ replica: NO_REPLICA, message: encodeBroken("") });
}

/** Whether {@link encodeHeartbeat} made the frame. */
export function isHeartbeat({ replica }: Relayed): boolean {
  return replica === NO_REPLICA;
}
