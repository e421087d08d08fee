import { setTimeout as sleep } from "node:timers/promises";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { HostPort } from "@destiny/node/genesis/genesis";
import { http } from "@destiny/system/network/http";
import { listen } from "@destiny/system/network/listen";
import { Gauge, Registry } from "@prometheus-io/client";

const PROBE_MILLIS = 500;
/** Beyond this many, every second probe is forgotten, which can only overstate the lag. */
const PROBES_MAX = 4_096;
const CONNECTIONS_MAX = 64;

/** Asks for the cluster's last slot. */
interface Feed {
  peek(): Promise<SequenceNumber>;
}

/**
 * The metrics of a mirror or follower. The lag comes from asking f + 1 replicas for their last slot, so it also grows if
 * one replica holds pages back, or if the cluster cannot be reached.
 */
export class LagMetrics {
  readonly #part: string;
  readonly #registry = new Registry();
  readonly #server = http.createServer(({ url }, response) => {
    if (url?.split("?")[0] !== "/metrics") return void response.writeHead(404).end();
    response.setHeader("content-type", this.#registry.contentType);
    void this.#registry.metrics().then((text) => response.end(text));
  });
  #copy: { readonly slot: SequenceNumber } = { slot: 0 };
  #clusterSlot = 0;
  /** The answers whose slots the copy lacks, oldest first. */
  #probes: { readonly askedAt: number; readonly slot: SequenceNumber }[] = [];
  /** The copy has everything that the cluster had executed at this time. */
  #completeAt = Number.NEGATIVE_INFINITY;

  constructor(part: "mirror" | "follower") {
    this.#part = part;
    this.#server.maxConnections = CONNECTIONS_MAX;
    this.#gauge("slot", "The slot that the copy shows.", () => this.#copy.slot);
    this.#gauge("cluster_slot", "The cluster's last slot.", () => this.#clusterSlot);
    this.#gauge("lag_seconds", "The copy has all that the cluster had executed this long ago.", () => {
      this.#settle();
      return Math.round(performance.now() - this.#completeAt) / 1_000;
    });
  }

  /** Serves `/metrics`, and returns the port. */
  listen(address: HostPort): Promise<number> {
    return listen(this.#server, address);
  }

  /** Compares the copy with the cluster until {@link close}. */
  watch(feed: Feed, copy: { readonly slot: SequenceNumber }): void {
    this.#copy = copy;
    void this.#probe(feed);
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  async #probe(feed: Feed): Promise<void> {
    for (; this.#server.listening; await sleep(PROBE_MILLIS, undefined, { ref: false })) {
      const askedAt = performance.now();
      // The reads of pages report the failure.
      const slot = await feed.peek().catch(() => null);
      if (slot === null) continue;
      this.#clusterSlot = slot;
      if (this.#probes.push({ askedAt, slot }) > PROBES_MAX)
        this.#probes = this.#probes.filter((_, at) => at % 2 === 0);
      this.#settle();
    }
  }

  #settle(): void {
    const reached = this.#probes.findLastIndex(({ slot }) => slot <= this.#copy.slot);
    this.#completeAt = this.#probes.splice(0, reached + 1).at(-1)?.askedAt ?? this.#completeAt;
  }

  #gauge(name: string, help: string, read: () => number): void {
    const collect = (): void => gauge.set(read());
    const gauge = new Gauge({
      name: `destiny_${this.#part}_${name}`,
      help,
      registers: [this.#registry],
      collect,
    });
  }
}
