import type { ClientConnection } from "./client-connection.ts";
import { FrameBudget } from "./frame-budget.ts";
import type { ClientLimits } from "./options.ts";
import { ReadingBudget } from "./reading-budget.ts";
import { ReadingTurns } from "./reading-turns.ts";

/** The budgets of strangers are the clients' divided by this. */
const STRANGERS_DIVISOR = 4;

interface Budgets {
  readonly frames: FrameBudget;
  readonly checks: ReadingBudget;
  readonly turns: ReadingTurns;
}

/**
 * The budgets for what connections send. Connections that may be a stranger's have budgets of their own, so
 * that no other connection waits for what they hold.
 */
export class InputBudgets {
  readonly #clients: Budgets;
  readonly #strangers: Budgets;

  constructor({ incompleteBytesMax, underWayBytesMax, underWayBytesTotalMax }: ClientLimits) {
    const create = (divisor: number): Budgets => ({
      frames: new FrameBudget(incompleteBytesMax / divisor),
      checks: new ReadingBudget(underWayBytesMax, underWayBytesTotalMax / divisor),
      turns: new ReadingTurns(),
    });
    this.#clients = create(1);
    this.#strangers = create(STRANGERS_DIVISOR);
  }

  /** Bytes of requests that are being verified. */
  get underWayBytes(): number {
    return this.#clients.checks.total + this.#strangers.checks.total;
  }

  of({ account }: ClientConnection): Budgets {
    return account === undefined ? this.#strangers : this.#clients;
  }

  /** Called when a frame is complete. The connection may have got its account since the frame began. */
  releaseFrame(connection: ClientConnection): void {
    this.#clients.frames.release(connection);
    this.#strangers.frames.release(connection);
  }

  /** Counts a message against its connection's budget until the message is verified. */
  charge(connection: ClientConnection, bytes: number, done: Promise<void>): void {
    const { checks } = this.of(connection);
    const account = connection.account ?? connection.source;
    checks.charge(connection, account, bytes);
    // A rejection is a bug in the handler. It is left unhandled on purpose, so that it stops the process.
    void done.finally(() => checks.refund(connection, account, bytes));
  }

  /** Forgets a closed connection. */
  forget(connection: ClientConnection): void {
    for (const { frames, checks, turns } of [this.#clients, this.#strangers]) {
      frames.release(connection);
      checks.forget(connection);
      turns.forget(connection);
    }
  }
}
