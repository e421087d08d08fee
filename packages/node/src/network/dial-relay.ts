import type { Socket } from "node:net";
import { type OpenSocket, openSocket } from "@destiny/client/links/open-socket";
import { Answer, type Call, type Caller } from "./relay-protocol.ts";

/** Returns the function by which this caller opens its connections through the relay at this port. */
export function throughRelay(relayPort: number, from: Caller): OpenSocket {
  return ({ host, port }, signal) => dialRelay(relayPort, { from, host, port }, signal);
}

/**
 * Opens a connection through the relay at this port. Rejects as a direct attempt does if the target does not
 * answer.
 */
export async function dialRelay(relayPort: number, call: Call, signal: AbortSignal): Promise<Socket> {
  const socket = await openSocket({ host: "127.0.0.1", port: relayPort }, signal);
  socket.setNoDelay(true).write(`${JSON.stringify(call)}\n`);
  const answer = await readAnswerByte(socket, signal);
  if (answer === Answer.Connected) return socket;
  socket.destroy();
  signal.throwIfAborted();
  if (answer === Answer.Direct) return openSocket(call, signal);
  throw Object.assign(new Error(`connect ECONNREFUSED ${call.host}:${call.port}`), { code: "ECONNREFUSED" });
}

/** Undefined if the connection ends or the signal aborts first. */
function readAnswerByte(socket: Socket, signal: AbortSignal): Promise<number | undefined> {
  return new Promise((resolve) => {
    const settle = (answer: number | undefined): void => {
      signal.removeEventListener("abort", none);
      resolve(answer);
    };
    const none = (): void => settle(undefined);
    if (signal.aborted) return none();
    signal.addEventListener("abort", none);
    socket.once("close", none).once("data", (chunk: Uint8Array) => settle(chunk[0]));
  });
}
