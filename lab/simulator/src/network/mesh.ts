import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { PeerLinks } from "@destiny/core/kernel/peer-links";
import { ScheduledLinks } from "@destiny/core/link/scheduled-links";
import { type Traffic, trafficOf, trafficOfLog } from "@destiny/core/link/traffic";
import type { Message } from "@destiny/core/wire/peers/messages";
import type { Address } from "./latency.ts";
import { type Delivery, LinkEnd, type LinkFault } from "./link-end.ts";
import type { Sending, Way } from "./shipment.ts";
import { type InterfaceOptions, type Interfaces, Stream } from "./streams.ts";

/** The node's default limit on the queue for one peer. */
const QUEUE_BYTES_MAX = 67_108_864;

/** Why a message is sent. This decides its place in a link's queues. */
export type Occasion = "direct" | "broadcast" | "history";

/**
 * Without `rates`, connections only open, close and measure their round trips, and messages do not pass them.
 */
export interface MeshOptions extends InterfaceOptions {
  /** Whether each connection has a single queue, and replicas learn nothing about their links. */
  readonly lacksFlowControl?: boolean | undefined;
  /** Whether all replicas tell their links that their processors are busy. */
  readonly seemsBusy?: boolean | undefined;
}

/** Is told when the replica `self` notices a change of its connection to `peer`. */
export type LinkListener = (self: ReplicaId, peer: ReplicaId, isUp: boolean) => void;

/** The connections of a running replica. */
interface Station {
  readonly links: ScheduledLinks<Delivery>;
  readonly ends: Map<ReplicaId, LinkEnd>;
  readonly toClients: Map<Address, Stream>;
  readonly fromClients: Map<Address, Stream>;
}

/** The connections among replicas and to their clients, with the node's queues and measurements. */
export class Mesh {
  readonly interfaces: Interfaces;
  readonly #n: number;
  readonly #options: MeshOptions;
  readonly #listener: LinkListener;
  readonly #stations = new Map<ReplicaId, Station>();

  constructor(n: number, interfaces: Interfaces, options: MeshOptions, listener: LinkListener) {
    this.interfaces = interfaces;
    this.#n = n;
    this.#options = options;
    this.#listener = listener;
  }

  get carriesMessages(): boolean {
    return this.#options.rates.length > 0;
  }

  /** The measurements of a running replica. */
  linksOf(self: ReplicaId): PeerLinks | undefined {
    return this.#options.lacksFlowControl === true ? undefined : this.#stations.get(self)?.links;
  }

  /** Connects a replica that starts to all running replicas. */
  start(self: ReplicaId): void {
    const { engine, latency } = this.interfaces;
    const links = new ScheduledLinks<Delivery>({
      now: () => engine.now,
      isBusy: () => this.#options.seemsBusy === true,
    });
    const own: Station = { links, ends: new Map(), toClients: new Map(), fromClients: new Map() };
    for (const [peer, other] of this.#stations) {
      const near = this.#createEnd(own, { from: self, to: peer });
      const far = this.#createEnd(other, { from: peer, to: self });
      near.open(far);
      far.open(near);
      if (this.carriesMessages)
        engine.after(latency.micros(self, peer), () => this.#listener(peer, self, true));
    }
    this.#stations.set(self, own);
  }

  /**
   * Closes the connections of a replica whose process has ended. Each peer notices that one message delay
   * later.
   */
  crash(self: ReplicaId): void {
    const { engine, latency } = this.interfaces;
    const own = this.#stations.get(self);
    if (own === undefined) return;
    this.#stations.delete(self);
    for (const each of [...own.ends.values(), ...own.toClients.values(), ...own.fromClients.values()])
      each.close();
    for (const [peer, { links, ends }] of this.#stations) {
      ends.get(self)?.close();
      ends.delete(self);
      engine.after(latency.micros(self, peer), () => {
        if (ends.has(self) || this.linksOf(peer) !== links) return;
        links.close(self);
        this.#listener(peer, self, false);
      });
    }
  }

  /** Makes a replica misuse its open connection to a peer. */
  misuse({ from, to }: Way, fault: LinkFault): void {
    const end = this.#stations.get(from)?.ends.get(to);
    if (end !== undefined) end.fault = fault;
  }

  /** Sends a message now. It is lost unless the replicas at its ends run. */
  send(way: Way, sending: Sending, occasion: Occasion, delivery: Delivery): void {
    const { from, to } = way;
    if (from >= this.#n || to >= this.#n) return this.#clientStream(way)?.write(sending.bytes, delivery);
    const traffic = this.#options.lacksFlowControl === true ? null : classify(sending, occasion);
    this.#stations.get(from)?.ends.get(to)?.send(delivery, sending.bytes, traffic);
  }

  #createEnd({ links, ends }: Station, way: Way): LinkEnd {
    const { interfaces } = this;
    const end = new LinkEnd(
      interfaces.engine,
      links.open(way.to, QUEUE_BYTES_MAX),
      new Stream(interfaces, way),
    );
    ends.set(way.to, end);
    return end;
  }

  #clientStream({ from, to }: Way): Stream | undefined {
    const streams =
      from < this.#n ? this.#stations.get(from)?.toClients : this.#stations.get(to)?.fromClients;
    const client = Math.max(from, to);
    if (streams?.has(client) === false) streams.set(client, new Stream(this.interfaces, { from, to }));
    return streams?.get(client);
  }
}

function classify({ instance, content, bytes }: Sending, occasion: Occasion): Traffic | null {
  const message = content as Message & { readonly seq?: number };
  if (occasion === "history") return trafficOfLog(instance, message.kind, message.seq ?? 0);
  return trafficOf(instance, message, bytes, occasion === "broadcast");
}
