import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";

const CHECK_MILLIS = 30_000;
/** What must arrive between two checks: 8 KiB/s. */
const BYTES_PER_CHECK_MIN = 245_760;

const requests = new WeakMap<Duplex, IncomingMessage>();

/** Replaces the time limit of a request by a least speed, up to so many bytes. */
export function allowSlowBody(request: IncomingMessage, bytesMax: number): void {
  const { socket } = request;
  const start = socket.bytesRead;
  let checked = start;
  requests.set(socket, request);
  const timer = setInterval(() => {
    const { bytesRead } = socket;
    if (request.complete || socket.destroyed) clearInterval(timer);
    else if (bytesRead - checked < BYTES_PER_CHECK_MIN || bytesRead - start > bytesMax) socket.destroy();
    checked = bytesRead;
  }, CHECK_MILLIS).unref();
  request.once("end", () => clearInterval(timer));
}

/** Whether the connection is receiving a body to which {@link allowSlowBody} applies. */
export function hasSlowBody(socket: Duplex): boolean {
  return requests.get(socket)?.complete === false;
}
