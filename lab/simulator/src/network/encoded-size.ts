import { encodeNotice } from "@destiny/core/wire/clients/client-link";
import {
  type ClientMessage,
  encodeClientMessage,
  encodeReplicaMessage,
} from "@destiny/core/wire/clients/client-protocol";
import { HEADER_BYTES } from "@destiny/core/wire/frame-parser";
import type { Message } from "@destiny/core/wire/peers/messages";
import { encodeFrame } from "@destiny/protocols/frames";
import type { ForClient, Way } from "./shipment.ts";

const SIZES = new WeakMap<object, number>();

/** The size of a message's frame in the real codec. Addresses below `n` are replicas. */
export function encodedSize(way: Way, content: object, n: number): number {
  let size = SIZES.get(content);
  if (size !== undefined) return size;
  try {
    size = HEADER_BYTES + encode(way, content, n).length;
  } catch {
    size = HEADER_BYTES; // A Byzantine party's message may have no encoding.
  }
  SIZES.set(content, size);
  return size;
}

function encode({ from, to }: Way, content: object, n: number): Uint8Array {
  if (from >= n) return encodeClientMessage(content as ClientMessage);
  if (to < n) return encodeFrame(0, content as Message);
  const message = content as ForClient;
  return message.type === "notice" ? encodeNotice(message.notice) : encodeReplicaMessage(message);
}
