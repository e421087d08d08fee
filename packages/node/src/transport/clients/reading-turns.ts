import type { ClientConnection } from "./client-connection.ts";

/** Bytes that all connections together may deliver in one turn of the event loop. */
const TURN_BYTES = 1_048_576;
/** Waiting connections that are resumed in one turn. Each may have 64 KiB in its buffers. */
const RESUMED_PER_TURN = 16;

type Reader = Pick<ClientConnection, "pause" | "resume">;

/**
 * Keeps the turns of the event loop short. Node reads up to 2 MiB from every readable socket before it runs
 * anything else, so hundreds of sending clients would delay peers, timers and HTTP for many seconds. A
 * connection that delivers bytes after the turn's budget is spent waits in a queue.
 */
export class ReadingTurns {
  readonly #waitingConnections = new Set<Reader>();
  #bytesThisTurn = 0;
  #scheduled = false;

  /** Counts bytes that the connection has delivered in this turn of the event loop. */
  spend(connection: Reader, bytes: number): void {
    this.#bytesThisTurn += bytes;
    // Schedule the reset of the budget only when half of it is spent. Light traffic then needs no callback in
    // most turns.
    if (this.#bytesThisTurn > TURN_BYTES / 2) this.#schedule();
    if (this.#bytesThisTurn <= TURN_BYTES) return;
    this.#waitingConnections.add(connection);
    connection.pause("turn");
  }

  /** Removes a closed connection from the queue. */
  forget(connection: Reader): void {
    this.#waitingConnections.delete(connection);
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => this.#nextTurn());
  }

  #nextTurn(): void {
    this.#scheduled = false;
    this.#bytesThisTurn = 0;
    let resumed = 0;
    for (const connection of this.#waitingConnections) {
      if (resumed === RESUMED_PER_TURN) return this.#schedule();
      resumed += 1;
      this.#waitingConnections.delete(connection);
      connection.resume("turn");
    }
  }
}
