import { randomBytes } from "node:crypto";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { EpochFollower } from "@destiny/client/epochs/epoch-follower";
import { LinkPool, type LinkPoolOptions } from "@destiny/client/links/link-pool";
import type { LinkUser } from "@destiny/client/links/link-user";
import { decodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { HEARTBEAT_MILLIS, PACE_MILLIS_MAX } from "@destiny/core/wire/clients/relayed";
import { toHex } from "@destiny/core/wire/hex";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { AddressQuotas } from "../http/address-quotas.ts";
import { HttpError } from "../http/http-error.ts";
import { DialQueue } from "./dial-queue.ts";
import { UNFINISHED_BYTES_MAX } from "./frame-pieces.ts";
import { type PageChannel, Relay, type RelayHost } from "./relay.ts";
import { RelayPlaces } from "./relay-places.ts";
import { RelayedTransfers } from "./relayed-transfers.ts";

/**
 * A welcome waits for the page's signature, and for the registration of a certified key. Heartbeats only keep a
 * link open, because the page notices a silent replica by its own timeouts.
 */
const LINK_TIMES = { welcomeMillis: 15_000, heartbeatMillis: 10_000 };
/** The time between heartbeats grows by a second for so many relays. */
const RELAYS_PER_SECOND = 200;

/** A relay that has a name but is not started. */
export interface OpenRelay {
  readonly name: string;
  /** Starts the relay. Ends the channel instead if other relays have taken the place meanwhile. */
  readonly begin: (channel: PageChannel) => Relay | undefined;
}

/**
 * Relays messages between replicas and clients that speak only HTTP, such as pages in a browser. Requests are
 * signed and replies carry proofs, so the gateway can delay or drop messages but not forge them.
 */
export class ClientRelays {
  readonly transfers: RelayedTransfers;
  readonly #cluster: ClusterDescription;
  readonly #relays = new Map<string, Relay>();
  readonly #host: RelayHost;

  /** `room` is the number of descriptors for all connections to pages and to replicas. */
  constructor(
    cluster: ClusterDescription,
    { epochs = new EpochFollower(cluster), locate }: LinkPoolOptions = {},
    room: number = Number.POSITIVE_INFINITY,
  ) {
    this.#cluster = cluster;
    this.transfers = new RelayedTransfers(new LinkPool(cluster, { epochs, locate }).transfers.exchange);
    this.#host = {
      places: new RelayPlaces(room),
      dials: new DialQueue(),
      unfinishedBytes: new AddressQuotas(UNFINISHED_BYTES_MAX),
      backlogBytes: 0,
      openPool: (queueHandshake) =>
        new LinkPool(cluster, { epochs, locate, times: { ...LINK_TIMES, queueHandshake } }),
      heartbeatMillis: () =>
        Math.min(HEARTBEAT_MILLIS * (1 + Math.floor(this.#relays.size / RELAYS_PER_SECOND)), PACE_MILLIS_MAX),
    };
  }

  /**
   * Prepares a relay for the client named in `hello`. Throws an {@link HttpError} if the hello is invalid, or
   * if the caller's address has too many relays that have proved no key.
   */
  open(hello: Uint8Array, address = ""): OpenRelay {
    const client = this.#clientOf(hello);
    const makeRoom = (): boolean => this.#host.places.makeRoom(address, 1 + this.#cluster.replicas.length);
    if (!makeRoom()) {
      const message =
        'This address has used up its share of the relays that have yet to prove a key. If it is a proxy, name it as "trustedProxies" in replica.json, or by --trusted-proxy of destiny gateway.';
      throw new HttpError(503, "busy", message, { "Retry-After": "1" });
    }
    const name = toHex(randomBytes(16));
    const begin: OpenRelay["begin"] = (channel) => {
      if (!makeRoom()) return void channel.destroy();
      const relay = new Relay(this.#host, { client, hello }, address, channel);
      this.#relays.set(name, relay);
      channel.once("close", () => this.#relays.delete(name));
      return relay;
    };
    return { name, begin };
  }

  /** Hands the body of a request to a relay. Throws an {@link HttpError}. */
  send(name: string, body: Uint8Array): void {
    const relay = this.#relays.get(name);
    if (relay === undefined)
      throw new HttpError(
        404,
        "no-such-relay",
        "The relay has ended: open another. A proxy before several gateways must pass on WebSockets, or keep each caller at one gateway.",
      );
    if (!relay.receive(body))
      throw new HttpError(400, "bad-frame", "The body is no sequence of relayed messages.");
  }

  #clientOf(hello: Uint8Array): LinkUser["client"] {
    const message = unlessMalformed(() => decodeClientMessage(hello, digestOf));
    if (message?.type !== "hello") {
      throw new HttpError(
        400,
        "bad-hello",
        "The body must be a client's hello, as the client library makes it.",
      );
    }
    if (message.cluster !== this.#cluster.cluster) {
      throw new HttpError(
        409,
        "other-cluster",
        "This gateway belongs to another cluster than your client.json.",
      );
    }
    return message.client;
  }
}
