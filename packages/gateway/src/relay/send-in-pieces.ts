import type { Writable } from "node:stream";
import { FIRST_PIECE_BYTES } from "@destiny/core/wire/clients/least-rate";

const PIECE_BYTES_MAX = 16_384;

/**
 * Sends a frame as messages of a WebSocket that double in length. A browser shows only whole messages, so it
 * could not tell a long one that arrives slowly from a silent gateway.
 */
export function sendInPieces(
  frame: Uint8Array,
  socket: { send(message: Uint8Array): void },
  connection: Pick<Writable, "cork" | "uncork">,
): void {
  if (frame.length <= FIRST_PIECE_BYTES) return socket.send(frame);
  // The first piece has a write and a TLS record of its own, and the others share a write.
  socket.send(frame.subarray(0, FIRST_PIECE_BYTES));
  connection.cork();
  for (let at = FIRST_PIECE_BYTES, length = at; at < frame.length; at += length) {
    length = Math.min(2 * length, PIECE_BYTES_MAX);
    socket.send(frame.subarray(at, at + length));
  }
  connection.uncork();
}
