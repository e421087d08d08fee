import type { ClientConnection } from "./client-connection.ts";

/**
 * Bounds the bytes of requests that are being verified. A connection is paused when it exceeds its own limit,
 * or when it delivers a request while the total exceeds the global limit. The connection resumes when enough
 * verifications have finished.
 */
export class ReadingBudget {
  readonly #bytesPerConnectionMax: number;
  readonly #totalBytesMax: number;
  readonly #pausedConnections = new Set<ClientConnection>();
  #totalBytes = 0;

  constructor(eachMax: number, totalMax: number) {
    this.#bytesPerConnectionMax = eachMax;
    this.#totalBytesMax = totalMax;
  }

  /** Total bytes of requests that are being verified. */
  get total(): number {
    return this.#totalBytes;
  }

  /** Counts the bytes of a request whose verification begins, and pauses the connection above a limit. */
  charge(connection: ClientConnection, bytes: number): void {
    connection.underWayBytes += bytes;
    this.#totalBytes += bytes;
    if (connection.underWayBytes <= this.#bytesPerConnectionMax && this.#totalBytes <= this.#totalBytesMax)
      return;
    if (this.#pausedConnections.has(connection)) return;
    this.#pausedConnections.add(connection);
    connection.pause("checks");
  }

  refund(connection: ClientConnection, bytes: number): void {
    connection.underWayBytes -= bytes;
    this.#totalBytes -= bytes;
    if (this.#pausedConnections.size === 0 || this.#totalBytes > this.#totalBytesMax) return;
    for (const waiting of [...this.#pausedConnections]) {
      if (waiting.underWayBytes > this.#bytesPerConnectionMax) continue;
      this.#pausedConnections.delete(waiting);
      waiting.resume("checks");
    }
  }

  /** Forgets a closed connection. Its outstanding bytes are still released through {@link refund}. */
  forget(connection: ClientConnection): void {
    this.#pausedConnections.delete(connection);
  }
}
