import type { Socket } from "node:net";
import { sourceOf } from "@destiny/system/network/source";

/** Most connections that have not finished their TLS handshake. */
export const HANDSHAKES_MAX = 256;
/** Time from a connection's start to the end of its handshake. */
export const HANDSHAKE_MILLIS = 5_000;

/** The part of a TCP or TLS socket that {@link Handshakes} uses. */
export type Dialler = Pick<Socket, "remoteAddress" | "remotePort" | "localAddress"> & {
  destroy(): void;
  once(event: "close", listener: () => void): void;
};

interface Pending {
  readonly socket: Dialler;
  readonly source: string;
  readonly timer: NodeJS.Timeout;
}

/**
 * Limits the number and duration of handshakes. A new connection is never turned away: it ends the oldest
 * handshake of the source that has the most. Strangers therefore cannot lock the host out by holding
 * connections open.
 */
export class Handshakes {
  /** By the connection's addresses, oldest first. */
  readonly #pending = new Map<string, Pending>();

  /** Takes a TCP connection whose handshake begins. */
  begin(socket: Dialler): void {
    if (socket.remoteAddress === undefined) return socket.destroy();
    const key = keyOf(socket);
    this.#end(key);
    const timer = setTimeout(() => this.#end(key), HANDSHAKE_MILLIS);
    this.#pending.set(key, { socket, source: sourceOf(socket.remoteAddress), timer });
    socket.once("close", () => {
      if (this.#pending.get(key)?.socket === socket) this.#forget(key);
    });
    if (this.#pending.size > HANDSHAKES_MAX) this.#end(this.#oldestOfBusiestSource());
  }

  /** Lifts the limits from the connection under this TLS socket. */
  finish(socket: Dialler): void {
    this.#forget(keyOf(socket));
  }

  /** Ends all handshakes. */
  close(): void {
    for (const key of [...this.#pending.keys()]) this.#end(key);
  }

  #oldestOfBusiestSource(): string {
    const counts = new Map<string, number>();
    for (const { source } of this.#pending.values()) counts.set(source, (counts.get(source) ?? 0) + 1);
    const most = Math.max(...counts.values());
    return [...this.#pending].find(([, { source }]) => counts.get(source) === most)?.[0] ?? "";
  }

  #end(key: string): void {
    const socket = this.#pending.get(key)?.socket;
    this.#forget(key);
    socket?.destroy();
  }

  #forget(key: string): void {
    clearTimeout(this.#pending.get(key)?.timer);
    this.#pending.delete(key);
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: Dialler): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
