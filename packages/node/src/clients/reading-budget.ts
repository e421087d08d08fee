import type { ClientConnection } from "./client-connection.ts";

/**
 * Bounds the bytes of requests that are being verified. A connection is paused when it exceeds its own limit,
 * or when it delivers a request while the total exceeds the global limit. The connection resumes when enough
 * verifications have finished.
 */
export class ReadingBudget {
  readonly #eachMax: number;
  readonly #totalMax: number;
  readonly #paused = new Set<ClientConnection>();
  #total = 0;

  constructor(eachMax: number, totalMax: number) {
    this.#eachMax = eachMax;
    this.#totalMax = totalMax;
  }

  /** Total bytes of requests that are being verified. */
  get total(): number {
    return this.#total;
  }

  take(connection: ClientConnection, bytes: number): void {
    connection.underWayBytes += bytes;
    this.#total += bytes;
    if (connection.underWayBytes <= this.#eachMax && this.#total <= this.#totalMax) return;
    if (this.#paused.has(connection)) return;
    this.#paused.add(connection);
    connection.pause("checks");
  }

  give(connection: ClientConnection, bytes: number): void {
    connection.underWayBytes -= bytes;
    this.#total -= bytes;
    if (this.#paused.size === 0 || this.#total > this.#totalMax) return;
    for (const waiting of [...this.#paused]) {
      if (waiting.underWayBytes > this.#eachMax) continue;
      this.#paused.delete(waiting);
      waiting.resume("checks");
    }
  }

  /** Forgets a closed connection. Its outstanding bytes are still released through {@link give}. */
  forget(connection: ClientConnection): void {
    this.#paused.delete(connection);
  }
}
