import { createSecureContext, type SecureContext } from "node:tls";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { ClusterDescription } from "./cluster-description.ts";
import { type LinkUser, ReplicaLink } from "./replica-link.ts";

/** One client's use of a connection. */
export interface Link {
  /** Whether the replica has welcomed the client. */
  readonly up: boolean;
  send(message: Uint8Array): void;
  close(): void;
}

/**
 * The TLS context shared by all pools of the process. Creating a context takes milliseconds, and a context
 * holds no cluster-specific data.
 */
let context: SecureContext | undefined;

/**
 * The connections of one process to a cluster, one per replica for every 256 clients. Without sharing, every
 * client would cost both ends a handshake, and every command a separate write and read.
 */
export class LinkPool {
  readonly #cluster: ClusterDescription;
  readonly #links = new Map<ReplicaId, Set<ReplicaLink>>();

  constructor(cluster: ClusterDescription) {
    this.#cluster = cluster;
  }

  /** Attaches a client to a connection to the replica. Returns null if there is no such replica. */
  open(replica: ReplicaId, user: LinkUser): Link | null {
    const address = this.#cluster.replicas[replica];
    if (address === undefined) return null;
    context ??= createSecureContext({ minVersion: "TLSv1.3", maxVersion: "TLSv1.3" });
    const links = this.#links.get(replica) ?? new Set();
    const link =
      [...links].find((each) => each.knows(user.client)) ??
      [...links].find((each) => each.hasRoom) ??
      new ReplicaLink({ address, context });
    this.#links.set(replica, links.add(link));
    link.attach(user);
    return {
      get up() {
        return link.isUp(user.client);
      },
      send: (message) => link.send(user.client, message),
      close: () => this.#close(replica, link, user.client),
    };
  }

  #close(replica: ReplicaId, link: ReplicaLink, client: Digest): void {
    link.detach(client);
    if (link.idle) this.#links.get(replica)?.delete(link);
  }
}
