import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Countdown } from "@destiny/system/time/running-time";
import { RETRY_MILLIS } from "../ranking/durations.ts";
import { Gathering } from "../session/moving/gathering.ts";
import type { Takers } from "../session/queue/takers.ts";
import type { Client } from "./client.ts";
import type { ClientListener } from "./client-parts.ts";

/** In a larger cluster, a group uses this many of the coordinators. */
const SESSIONS_MAX = 32;

/**
 * For a client whose commands may execute in any order. Once a coordinator says that links are the limit, a
 * client session of the same key at each coordinator takes commands from the client's queue. The further
 * sessions close with the client.
 */
export function spreadWhenAdvised(client: Client): void {
  client.listener = new SessionGroup(client);
}

class SessionGroup implements ClientListener {
  readonly #client: Client;
  readonly #takers: Takers;
  readonly #gathering: Gathering;
  #others: Client[] = [];
  #timer: Pick<Countdown, "stop"> | undefined;

  constructor(client: Client) {
    this.#client = client;
    this.#takers = client.calls.queue.takers;
    this.#gathering = new Gathering(client.id.charCodeAt(0));
  }

  advised(coordinator: ReplicaId): void {
    const { cluster, timing } = this.#client;
    this.#gathering.onAdvice(timing.runningMillis() * 1000);
    this.#takers.isSpread = true;
    this.#timer ??= timing.inBackground(RETRY_MILLIS, () => this.#review());
    const { n } = cluster.faults;
    for (let step = this.#others.length + 1; step < Math.min(n, SESSIONS_MAX); step += 1) {
      const other = this.#client.openSession((coordinator + step) % n, { sharesQueue: true });
      other.listener = { advised: (to) => this.advised(to) };
      this.#others.push(other);
    }
  }

  closing(): void {
    this.#timer?.stop();
    this.#timer = undefined;
    this.#takers.isSpread = false;
    for (const other of this.#others) void other.close();
    this.#others = [];
  }

  #review(): void {
    const takers = this.#takers;
    const { timing } = this.#client;
    const now = timing.runningMillis() * 1000;
    this.#timer = timing.inBackground(RETRY_MILLIS, () => this.#review());
    if (takers.isSpread) takers.isSpread = !this.#gathering.check(takers.takenBytes, now);
    else if (takers.all.slice(1).every((each) => each.bytesInFlight + each.unsignedCount === 0))
      this.closing();
    // The first session may now have to take the commands that it has left to the others.
    takers.offer(now);
  }
}
