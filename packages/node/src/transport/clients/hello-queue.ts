import { FairQueue } from "@destiny/core/kernel/fair-queue";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";
import type { ClientConnection } from "./client-connection.ts";

/** The hellos that are verified in one turn of the event loop. Each has up to three signatures. */
export const HELLOS_PER_TURN = 32;

type Greeter = Pick<ClientConnection, "source" | "pause" | "resume">;

/**
 * Spreads the checks of hellos over the turns of the event loop. Accounts take turns, then their addresses,
 * then connections. A connection is not read while its hellos wait, which bounds their number.
 */
export class HelloQueue {
  readonly #queue = new FairQueue<Greeter>();
  readonly #checks = new Map<Greeter, (() => void)[]>();
  #checksThisTurn = 0;

  /** Runs `check` now or in a later turn; never if the connection closes before. */
  run<T>(account: string, connection: Greeter, check: () => MaybePromise<T>): MaybePromise<T> {
    if (this.#checksThisTurn < HELLOS_PER_TURN) {
      this.#count();
      return check();
    }
    const checks = this.#checks.get(connection) ?? [];
    if (checks.length === 0) this.#queue.add([account, connection.source, connection], connection);
    this.#checks.set(connection, checks);
    connection.pause("hellos");
    return new Promise((resolve) => checks.push(() => resolve(check())));
  }

  forget(connection: Greeter): void {
    this.#checks.delete(connection);
  }

  #count(): void {
    if (this.#checksThisTurn === 0) setImmediate(() => this.#nextTurn());
    this.#checksThisTurn += 1;
  }

  #nextTurn(): void {
    this.#checksThisTurn = 0;
    while (this.#checksThisTurn < HELLOS_PER_TURN) {
      const next = this.#queue.take();
      if (next === undefined) return;
      this.#checkNext(...next);
    }
  }

  #checkNext(account: string, connection: Greeter): void {
    const checks = this.#checks.get(connection);
    if (checks === undefined) return;
    this.#count();
    checks.shift()?.();
    if (checks.length > 0) return this.#queue.add([account, connection.source, connection], connection);
    this.#checks.delete(connection);
    connection.resume("hellos");
  }
}
