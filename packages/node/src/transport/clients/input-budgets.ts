import type { ClientConnection } from "./client-connection.ts";
import { FrameBudget } from "./frame-budget.ts";
import type { ClientLimits } from "./options.ts";
import { ReadingBudget } from "./reading-budget.ts";
import { ReadingTurns } from "./reading-turns.ts";

/** The budgets for what connections send. Before its hello, a connection can send only short frames. */
export class InputBudgets {
  readonly frames: FrameBudget;
  readonly #checks: ReadingBudget;
  readonly #turns = new ReadingTurns();
  /** Connections without a valid hello have turns of their own, so that no client waits for them. */
  readonly #strangersTurns = new ReadingTurns();

  constructor({ incompleteBytesMax, underWayBytesMax, underWayBytesTotalMax }: ClientLimits) {
    this.frames = new FrameBudget(incompleteBytesMax);
    this.#checks = new ReadingBudget(underWayBytesMax, underWayBytesTotalMax);
  }

  /** Bytes of requests that are being verified. */
  get underWayBytes(): number {
    return this.#checks.total;
  }

  turnsOf({ account }: ClientConnection): ReadingTurns {
    return account === undefined ? this.#strangersTurns : this.#turns;
  }

  /** Counts a message against its connection's budget until the message is verified. */
  charge(connection: ClientConnection, bytes: number, done: Promise<void>): void {
    const account = connection.account ?? connection.source;
    this.#checks.charge(connection, account, bytes);
    // A rejection is a bug in the handler. It is left unhandled on purpose, so that it stops the process.
    void done.finally(() => this.#checks.refund(connection, account, bytes));
  }

  /** Forgets a closed connection. */
  forget(connection: ClientConnection): void {
    this.frames.release(connection);
    this.#checks.forget(connection);
    this.#turns.forget(connection);
    this.#strangersTurns.forget(connection);
  }
}
