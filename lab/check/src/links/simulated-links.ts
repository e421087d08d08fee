import type { Link, LinkSource } from "@destiny/client/links/link-pool";
import type { LinkEvents, LinkUser } from "@destiny/client/links/link-user";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import type { Replica } from "@destiny/core/replica/replica";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import { decodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import {
  decodeReadMessage,
  decodeReadReply,
  encodeReadReply,
  isReadMessage,
  type PushReply,
  type ReadMessage,
  type ReadReply,
} from "@destiny/core/wire/clients/client-reads";
import { isStale, type Reply } from "@destiny/core/wire/clients/reply";
import { decodeSignedHello, type Hello } from "@destiny/core/wire/clients/signed-hello";
import { describeUserRefusal, type UserVerdict } from "@destiny/core/wire/clients/user-refusal";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { CLIENT_INSTANCE } from "@destiny/simulator/cluster/replica-host";
import type { World } from "@destiny/simulator/cluster/world";
import type { Address } from "@destiny/simulator/network/latency";
import { type Greeting, overTheWire } from "../harness/session-client.ts";
import type { VirtualTiming } from "./virtual-timing.ts";

/** Simulated links have no TLS session to which a hello could be bound. */
const CHANNEL = { fingerprint: "", binding: "\0".repeat(32) };
const REDIAL_MILLIS = 500;

/** The replicas of one epoch, as their clients reach them. */
interface Servers {
  readonly world: World;
  readonly falseGreetings?: ReadonlyMap<ReplicaId, (greeting: Greeting) => Greeting>;
  /** By replica: takes each read in the place of the replica's code. */
  readonly falseReads?: ReadonlyMap<ReplicaId, (read: ClientRead) => void>;
  serves(self: ReplicaId): boolean;
  replica(self: ReplicaId): Replica;
  /** Makes a call as an event of a replica. */
  step(self: ReplicaId, call: (replica: Replica) => void): void;
}

/** Gives the read that a replica gets in the place of the client's. */
export type Interception = (read: ClientRead, replica: ReplicaId) => ClientRead;

interface OpenLink {
  readonly replica: ReplicaId;
  readonly user: LinkUser;
  /** The reads that the replica has got and not answered, by their ids. */
  readonly reads: Map<number, ClientRead>;
  /** The run of the replica that has welcomed the client. Null while the link is down, and absent at first. */
  peer?: Replica | null;
}

/**
 * The links of one key's sessions to the replicas of one epoch. A link is up while its replica runs. Requests
 * and replies cross the simulated network, which may lose any of them. Reads take half a round trip each way.
 */
export class SimulatedLinks implements LinkSource {
  readonly address: Address;
  /** The links to these replicas lose all messages, and stay up. */
  readonly cut: Set<ReplicaId> = new Set();
  /** A faulty relay, such as a page's gateway. It takes all reads, and hides that replicas have stopped. */
  relay: ((read: ClientRead, replica: ReplicaId) => void) | undefined;
  /** Changes each read on its way to a replica, and so its answers. */
  intercept: Interception | undefined;
  /** Answers the key's hellos. Without it, every running replica welcomes the key. */
  judge: ((replica: ReplicaId, hello: Hello) => Promise<UserVerdict>) | undefined;
  readonly #servers: Servers;
  readonly #timing: VirtualTiming;
  readonly #roundTrip: (replica: ReplicaId) => Micros;
  readonly #links = new Set<OpenLink>();

  /** It takes one round trip to open a link, or to notice that it broke. */
  constructor(
    servers: Servers,
    timing: VirtualTiming,
    key: Digest,
    roundTrip: (replica: ReplicaId) => Micros,
  ) {
    this.#servers = servers;
    this.#timing = timing;
    this.#roundTrip = roundTrip;
    this.address = servers.world.join({
      key,
      onReply: (from, reply) => this.#onReply(from, overTheWire(reply)),
      onNotice: (from, notice) => this.#eventsOf(from, notice.client)?.notice(from, notice),
    });
  }

  open(replica: ReplicaId, user: LinkUser): Link | null {
    const { world } = this.#servers;
    if (replica >= world.hosts.length) return null;
    const link: OpenLink = { replica, user, reads: new Map() };
    this.#links.add(link);
    world.listen(this.address, user.client);
    this.#updateLater(link);
    return {
      get up() {
        return Boolean(link.peer);
      },
      send: (bytes) => this.#send(link, bytes),
      close: () => void this.#links.delete(link),
    };
  }

  /** Called when a replica has crashed or started. */
  onReplicaChanged(replica: ReplicaId): void {
    if (this.relay !== undefined) return;
    for (const link of this.#links) if (link.replica === replica) this.#updateLater(link);
  }

  #send(link: OpenLink, bytes: Uint8Array): void {
    if (isReadMessage(bytes)) return this.#carry(link, () => this.#onRead(link, decodeReadMessage(bytes)));
    if (this.cut.has(link.replica)) return;
    const way = { from: this.address, to: link.replica, instance: CLIENT_INSTANCE };
    this.#servers.world.network.send({ ...way, content: decodeClientMessage(bytes, digestOf) });
  }

  #carry(link: OpenLink, arrive: () => void): void {
    const { replica, peer } = link;
    if (!peer || this.cut.has(replica)) return;
    this.#timing.after(this.#roundTrip(replica) / 2_000, () => link.peer === peer && arrive());
  }

  /** Does the part of a replica's server. */
  #onRead(link: OpenLink, message: ReadMessage): void {
    if (message.type === "feed") return this.#onFeedMessage(link, message);
    const servers = this.#servers;
    const { replica, reads, user } = link;
    const { client, id } = message;
    const isServed = servers.serves(replica);
    if (!isServed && this.relay === undefined) return;
    const earlier = reads.get(id);
    reads.delete(id);
    if (earlier !== undefined && isServed) servers.step(replica, (own) => own.reads.cancel(earlier));
    if (message.type === "cancel") return;
    const answer = (frame: ReadReply | PushReply): void => {
      const copy = decodeReadReply(encodeReadReply(frame));
      this.#carry(link, () => copy && this.#links.has(link) && user.events.read?.(replica, copy));
    };
    const sent: ClientRead = {
      client: identityOf(client),
      topic: message.topic,
      request: message.request,
      push: (push) => answer({ client, id, push }),
      reply: (outcome) => {
        reads.delete(id);
        answer({ client, id, outcome });
      },
    };
    const read = this.intercept?.(sent, replica) ?? sent;
    reads.set(id, read);
    if (this.relay !== undefined) return this.relay(read, replica);
    const lie = servers.falseReads?.get(replica);
    if (lie === undefined) servers.step(replica, (own) => own.reads.open(read));
    else lie(read);
  }

  #onFeedMessage(
    { replica, reads }: OpenLink,
    { id, serial, message }: ReadMessage & { type: "feed" },
  ): void {
    const read = reads.get(id);
    if (read === undefined || !this.#servers.serves(replica)) return;
    this.#servers.step(replica, (own) => own.reads.tellFeed(read.client, serial, message));
  }

  #updateLater(link: OpenLink): void {
    const servers = this.#servers;
    const { replica, user } = link;
    this.#timing.after(this.#roundTrip(replica) / 1_000, () => {
      const peer = servers.serves(replica) ? servers.replica(replica) : null;
      if (!this.#links.has(link) || link.peer === peer) return;
      if (peer === null || link.peer) {
        link.peer = null;
        link.reads.clear();
        if (peer !== null) this.#updateLater(link);
        return user.events.down(replica, new Error("the replica is down"));
      }
      this.#begin(link, peer);
    });
  }

  #begin(link: OpenLink, peer: Replica): void {
    if (this.judge === undefined) this.#welcome(link, peer);
    else void this.#sayHello(link, peer);
  }

  async #sayHello(link: OpenLink, peer: Replica): Promise<void> {
    const servers = this.#servers;
    const { replica, user } = link;
    const hello = await user.signHello(CHANNEL);
    const verdict = await this.judge?.(replica, decodeSignedHello(hello));
    if (!this.#links.has(link) || link.peer) return;
    if (!servers.serves(replica) || servers.replica(replica) !== peer) return this.#updateLater(link);
    if (!verdict) return this.#welcome(link, peer);
    this.#timing.after(REDIAL_MILLIS, () => this.#updateLater(link));
    user.events.down(replica, new Error(verdict === "busy" ? verdict : describeUserRefusal(verdict)));
  }

  #welcome(link: OpenLink, peer: Replica): void {
    const { replica, user } = link;
    link.peer = peer;
    const { notice, coordinator } = this.#greeting(replica, user.client);
    user.events.notice(replica, notice);
    user.events.up(replica, coordinator, this.#roundTrip(replica));
  }

  #onReply(from: ReplicaId, reply: Reply | null): void {
    if (reply === null) return;
    if (reply.type === "refusal" && isStale(reply.code) && this.#servers.serves(from))
      this.#eventsOf(from, reply.client)?.notice(from, this.#greeting(from, reply.client).notice);
    this.#eventsOf(from, reply.client)?.message(from, reply);
  }

  #greeting(from: ReplicaId, client: Digest): Greeting {
    const replica = this.#servers.replica(from);
    const greeting = { notice: replica.notices.of(client), coordinator: replica.coordinatorOf(client) };
    return this.#servers.falseGreetings?.get(from)?.(greeting) ?? greeting;
  }

  #eventsOf(from: ReplicaId, client: Digest): LinkEvents | undefined {
    if (this.cut.has(from)) return undefined;
    this.#timing.expectCallbacks();
    for (const { replica, user, peer } of this.#links)
      if (peer && replica === from && user.client === client) return user.events;
    return undefined;
  }
}
