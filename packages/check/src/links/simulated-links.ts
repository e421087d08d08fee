import type { Link, LinkSource } from "@destiny/client/links/link-pool";
import type { LinkEvents, LinkUser } from "@destiny/client/links/link-user";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { KeyValue } from "@destiny/core/service/key-value";
import { decodeClientMessage } from "@destiny/core/wire/client-protocol";
import { isStale, type Reply } from "@destiny/core/wire/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ReplicaCluster } from "@destiny/simulator/cluster/replica-cluster";
import { CLIENT_INSTANCE } from "@destiny/simulator/cluster/replica-host";
import type { Address } from "@destiny/simulator/network/latency";
import { overTheWire } from "../harness/session-client.ts";
import type { VirtualTiming } from "./virtual-timing.ts";

type Cluster = ReplicaCluster<KeyValue> & { readonly timing: VirtualTiming };

interface OpenLink {
  readonly replica: ReplicaId;
  readonly user: LinkUser;
  /** Undefined while the link is being opened. */
  isUp?: boolean;
}

/**
 * The links of one key's sessions over the simulated network, for requests and replies. A link is up while
 * its replica runs; the network may lose any message.
 */
export class SimulatedLinks implements LinkSource {
  readonly #cluster: Cluster;
  readonly #linkMicros: Micros;
  readonly #address: Address;
  readonly #links = new Set<OpenLink>();

  /** It takes `linkMicros` to open a link, or to notice that it broke. */
  constructor(cluster: Cluster, key: Digest, linkMicros: Micros) {
    this.#cluster = cluster;
    this.#linkMicros = linkMicros;
    this.#address = cluster.world.join({
      key,
      onReply: (from, reply) => this.#onReply(from, overTheWire(reply)),
      onNotice: (from, notice) => this.#eventsOf(from, notice.client)?.notice(from, notice),
    });
  }

  open(replica: ReplicaId, user: LinkUser): Link {
    const { world } = this.#cluster;
    const link: OpenLink = { replica, user };
    const way = { from: this.#address, to: replica, instance: CLIENT_INSTANCE };
    this.#links.add(link);
    world.listen(this.#address, user.client);
    this.#updateLater(link);
    return {
      get up() {
        return link.isUp === true;
      },
      send: (bytes) => world.network.send({ ...way, content: decodeClientMessage(bytes, digestOf) }),
      close: () => void this.#links.delete(link),
    };
  }

  /** Called when a replica has crashed or started. */
  onReplicaChanged(replica: ReplicaId): void {
    for (const link of this.#links) if (link.replica === replica) this.#updateLater(link);
  }

  #updateLater(link: OpenLink): void {
    const { replica, user } = link;
    this.#cluster.timing.after(this.#linkMicros / 1_000, () => {
      if (!this.#links.has(link) || link.isUp === this.#cluster.alive(replica)) return;
      link.isUp = this.#cluster.alive(replica);
      if (!link.isUp) return user.events.down(replica, new Error("the replica is down"));
      this.#notify(replica, user.client);
      user.events.up(replica, this.#cluster.replica(replica).coordinatorOf(user.client), this.#linkMicros);
    });
  }

  #onReply(from: ReplicaId, reply: Reply | null): void {
    if (reply === null) return;
    if (reply.type === "refusal" && isStale(reply.code) && this.#cluster.alive(from))
      this.#notify(from, reply.client);
    this.#eventsOf(from, reply.client)?.message(from, reply);
  }

  #notify(from: ReplicaId, client: Digest): void {
    this.#eventsOf(from, client)?.notice(from, this.#cluster.replica(from).notices.of(client));
  }

  #eventsOf(from: ReplicaId, client: Digest): LinkEvents | undefined {
    this.#cluster.timing.expectCallbacks();
    for (const { replica, user, isUp } of this.#links)
      if (isUp === true && replica === from && user.client === client) return user.events;
    return undefined;
  }
}
