import { SetMap } from "@destiny/core/kernel/set-map";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";
import type { ClientConnection } from "./client-connection.ts";

/** The hellos that are verified in one turn of the event loop. Each has up to three signatures. */
export const HELLOS_PER_TURN = 32;

type Greeter = Pick<ClientConnection, "account" | "source" | "pause" | "resume">;

/**
 * Spreads the checks of hellos over the turns of the event loop. Accounts take turns, and then their
 * connections. A connection is not read while its hellos wait, which bounds their number.
 */
export class HelloTurns {
  /** The accounts and their connections, each in the order of their next turns. */
  readonly #accounts = new SetMap<string, Greeter>();
  readonly #checks = new Map<Greeter, (() => void)[]>();
  #checksThisTurn = 0;

  /** Runs `check` now or in a later turn; never if the connection closes before. */
  run<T>(connection: Greeter, check: () => MaybePromise<T>): MaybePromise<T> {
    if (this.#checksThisTurn < HELLOS_PER_TURN) {
      this.#count();
      return check();
    }
    const checks = this.#checks.get(connection) ?? [];
    if (checks.length === 0) this.#accounts.add(connection.account ?? connection.source, connection);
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
    // The loop reaches an account again that it has moved to the end.
    for (const [account, connections] of this.#accounts) {
      if (this.#checksThisTurn === HELLOS_PER_TURN) return;
      const connection = connections.values().next().value as Greeter;
      connections.delete(connection);
      if (this.#checkNext(connection)) connections.add(connection);
      this.#accounts.delete(account);
      if (connections.size > 0) this.#accounts.set(account, connections);
    }
  }

  /** Returns whether further hellos of the connection wait. */
  #checkNext(connection: Greeter): boolean {
    const checks = this.#checks.get(connection);
    if (checks === undefined) return false;
    this.#count();
    checks.shift()?.();
    if (checks.length > 0) return true;
    this.#checks.delete(connection);
    connection.resume("hellos");
    return false;
  }
}
