import { setMaxListeners } from "node:events";
import type { TrafficReport } from "@destiny/node/gateway/live/live-report";
import { pause } from "../output/interruption.ts";
import type { PageClients } from "./page-clients.ts";

/** What all clients send together, unless the cluster takes longer to answer. */
const COMMANDS_PER_SECOND = 200;
/** Commands that each client has under way at most. */
const UNDER_WAY = 8;
/** They are written again and again, so that the state does not grow. */
const KEYS = 1_000;
/** Without a page that asks, it ends. */
const FORSAKEN_MILLIS = 10_000;

/** Commands for show: what happens when a replica dies is only to be seen while there is something to do. */
export class Traffic {
  #running: AbortController | null = null;
  #answered = 0;
  #failed = 0;
  #seenAt = 0;

  get report(): TrafficReport {
    return { on: this.#running !== null, answered: this.#answered, failed: this.#failed };
  }

  /** Somebody looks on. */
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

  /** One command in every period, none before the last one is answered. */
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
