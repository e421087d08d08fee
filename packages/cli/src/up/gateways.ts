import { setTimeout } from "node:timers/promises";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Genesis } from "@destiny/node/genesis/genesis";
import type { LiveReport, ReplicaLive, SlotReport } from "@destiny/node/live/live-report";
import { urlOf } from "@destiny/operator/local/fetch-status";
import type { ForwardTarget } from "./forward.ts";

const TIMEOUT_MILLIS = 2_000;
/** How long {@link Gateways.live} waits, so that a silent replica does not delay the others' reports. */
const PATIENCE_MILLIS = 300;
/** How long a replica's last report stays valid. */
const FRESH_MILLIS = 2_500;
/** The shortest interval between two requests to a replica, however many pages are open. */
const PERIOD_MILLIS = 400;

interface Word {
  readonly at: number;
  readonly live: ReplicaLive;
}

/** Collects reports from the gateways of a cluster on this machine. */
export class Gateways {
  readonly #urls: ReadonlyMap<ReplicaId, string>;
  readonly #words = new Map<ReplicaId, Word>();
  readonly #asking = new Map<ReplicaId, Promise<void>>();
  readonly #askedAt = new Map<ReplicaId, number>();

  constructor({ replicas }: Pick<Genesis, "replicas">) {
    this.#urls = new Map(replicas.flatMap(({ id, http }) => (http === null ? [] : [[id, urlOf(http)]])));
  }

  /** Asks the running replicas for their reports, and returns the reports that are recent. */
  async live(running: readonly ReplicaId[]): Promise<readonly ReplicaLive[]> {
    const now = performance.now();
    for (const replica of running) {
      if (this.#asking.has(replica) || now - (this.#askedAt.get(replica) ?? -PERIOD_MILLIS) < PERIOD_MILLIS)
        continue;
      this.#askedAt.set(replica, now);
      this.#asking.set(replica, this.#ask(replica));
    }
    await Promise.race([
      Promise.all(this.#asking.values()),
      setTimeout(PATIENCE_MILLIS, undefined, { ref: false }),
    ]);
    const words = running.map((replica) => this.#words.get(replica));
    return words.flatMap((word) =>
      word !== undefined && performance.now() - word.at < FRESH_MILLIS ? [word.live] : [],
    );
  }

  /** The gateway of the first of these replicas that has one. */
  firstOf(running: readonly ReplicaId[]): ForwardTarget | undefined {
    const url = running.map((replica) => this.#urls.get(replica)).find(Boolean);
    return url === undefined ? undefined : { url };
  }

  /** What the running replicas know of a slot of the global order. */
  async slot(running: readonly ReplicaId[], seq: number): Promise<Pick<SlotReport, "replicas">> {
    const reports = await Promise.all(
      running.map((replica) => this.#json<SlotReport>(replica, `/batches/${seq}`).catch(() => null)),
    );
    return { replicas: reports.flatMap((report) => report?.replicas ?? []) };
  }

  async #ask(replica: ReplicaId): Promise<void> {
    try {
      const { replicas } = await this.#json<LiveReport>(replica, "/live");
      for (const live of replicas) this.#words.set(replica, { at: performance.now(), live });
    } catch {
      // The replica did not answer. Keep its last report, with its old time.
    } finally {
      this.#asking.delete(replica);
    }
  }

  async #json<T>(replica: ReplicaId, path: string): Promise<T> {
    const signal = AbortSignal.timeout(TIMEOUT_MILLIS);
    const response = await fetch(`${this.#urls.get(replica)}${path}`, { signal });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    return (await response.json()) as T;
  }
}
