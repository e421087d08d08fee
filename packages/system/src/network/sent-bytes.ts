import type { Socket } from "node:net";

/** Node's handle of a socket. The parent of a handle for TLS is the handle for TCP. */
interface Handle {
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  readonly _parent?: Handle;
}

/**
 * The bytes that the system has taken from a socket. Node's public counters change only at the end of a
 * write, which can take minutes on a thin link, so they are only the fallback.
 */
export function sentBytesOf(socket: Socket): number {
  const handle = (socket as { _handle?: Handle | null })._handle;
  const { bytesWritten, writeQueueSize } = handle?._parent ?? handle ?? {};
  if (bytesWritten !== undefined && writeQueueSize !== undefined) return bytesWritten - writeQueueSize;
  return (socket.bytesWritten ?? 0) - socket.writableLength;
}
