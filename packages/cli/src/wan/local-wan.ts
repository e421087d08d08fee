import { once } from "node:events";
import type { Worker } from "node:worker_threads";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Call, Route } from "@destiny/node/network/relay-protocol";
import { ClusterMachines } from "@destiny/operator/local/cluster-machines";
import type { Placement } from "@destiny/operator/local/placement";
import { startThread } from "@destiny/system/threads/start-thread";

/**
 * A wide-area network between the processes of a cluster on this machine. A relay in a thread of its own
 * delays and limits their connections.
 */
export class LocalWan {
  readonly placement: Placement;
  /** The relay's port on the loopback address. */
  readonly port: number;
  readonly #relay: Worker;
  readonly #machines: ClusterMachines;

  private constructor(placement: Placement, machines: ClusterMachines, relay: Worker, port: number) {
    this.placement = placement;
    this.port = port;
    this.#relay = relay;
    this.#machines = machines;
    relay.on("message", (call: Call) => relay.postMessage(this.#routeOrNull(call)));
  }

  /** Starts the relay for the cluster in this folder, without writing to the folder. */
  static async open(placement: Placement, directory: string): Promise<LocalWan> {
    const machines = new ClusterMachines(directory);
    const relay = startThread(new URL("../../dist/wan/relay-main.js", import.meta.url));
    const [port] = (await once(relay, "message")) as [number];
    relay.unref();
    return new LocalWan(placement, machines, relay, port);
  }

  async close(): Promise<void> {
    await this.#relay.terminate();
  }

  /**
   * Like `#route`, but returns null for a malformed call, because any process of this machine can call the
   * relay.
   */
  #routeOrNull(call: Call): Route | null {
    try {
      return this.#route(call);
    } catch {
      return null;
    }
  }

  /**
   * The route for a call. Null for an address that no member has, and for a gateway that dials its own
   * replica.
   */
  #route({ from, host, port }: Call): Route | null {
    const target = this.#machines
      .epochs()
      .flatMap(({ replicas }) => replicas)
      .findLast(({ mesh, client }) => [mesh, client].some((at) => at.host === host && at.port === port));
    if (target === undefined || ("member" in from && from.member === memberOf(target))) return null;
    const { placement } = this;
    const here = "member" in from ? placement.regionOf(from.member) : from.region;
    const there = placement.regionOf(memberOf(target));
    const delays = { there: placement.millis(here, there), back: placement.millis(there, here) };
    const { mbit } = placement;
    if (mbit === undefined) return delays;
    return {
      ...delays,
      limit: { mbit, caller: "member" in from ? from.member : null, target: memberOf(target) },
    };
  }
}
