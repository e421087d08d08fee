import { setMaxListeners } from "node:events";
import type { TrafficReport } from "@destiny/node/live/live-report";
import { pause } from "../output/interruption.ts";
import type { PageClients } from "./page-clients.ts";

/** The rate of all clients together, unless the cluster answers more slowly. */
const COMMANDS_PER_SECOND = 200;
/** The most commands that each client has in flight. */
const UNDER_WAY = 8;
/** The number of keys. They are overwritten in turn, so that the state does not grow. */
const KEYS = 1_000;
/** The traffic stops when no page has asked for a report for this long. */
const FORSAKEN_MILLIS = 10_000;

/**
 * Sends demonstration commands for the live page, because the loss of a replica is visible only under load.
 */
export class Traffic {
  #running: AbortController | null = null;
  #answered = 0;
  #failed = 0;
  #seenAt = 0;

  get report(): TrafficReport {
    return { on: this.#running !== null, answered: this.#answered, failed: this.#failed };
  }

  /** Records that a viewer has the page open. */
  seen(): void {
    this.#seenAt = performance.now();
  }

  start(clients: PageClients): void {
    if (this.#running !== null) return;
    const running = new AbortController();
    this.#running = running;
    this.seen();
    const lanes = clients.count * UNDER_WAY;
    setMaxListeners(lanes, running.signal);
    const period = (lanes / COMMANDS_PER_SECOND) * 1_000;
    for (let lane = 0; lane < lanes; lane += 1) {
      void pause((lane / lanes) * period, running.signal).then(() =>
        this.#write(clients, period, running.signal),
      );
    }
  }

  stop(): void {
    this.#running?.abort();
    this.#running = null;
  }

  /** Sends one command in every period, but never before the previous command is answered. */
  async #write(clients: PageClients, period: number, signal: AbortSignal): Promise<void> {
    let next = performance.now();
    do {
      if (performance.now() - this.#seenAt > FORSAKEN_MILLIS) return this.stop();
      const number = this.#answered % KEYS;
      try {
        await clients.put(`traffic/${number}`, `value ${this.#answered}`);
        this.#answered += 1;
      } catch {
        if (!signal.aborted) this.#failed += 1;
      }
      next = Math.max(next + period, performance.now());
    } while (await pause(next - performance.now(), signal));
  }
}
