import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import type { PushReply, ReadReply } from "@destiny/core/wire/clients/client-reads";
import type { Reply } from "@destiny/core/wire/clients/reply";
import type { Channel } from "@destiny/core/wire/clients/signed-hello";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";

/** The events that a link reports to each of its clients. */
export interface LinkEvents {
  /**
   * The replica proved its identity, welcomed this client and named the client's coordinator. `roundTrip` is
   * the time from the hello to the welcome.
   */
  up(replica: ReplicaId, coordinator: ReplicaId, roundTrip: Micros): void;
  /** The link broke, or could not be opened. The link redials by itself. */
  down(replica: ReplicaId, reason: Error): void;
  /** The replica sent a reply to a request, or a refusal. */
  message(replica: ReplicaId, reply: Reply): void;
  /** The replica reported its load and this client's latest timestamp. */
  notice(replica: ReplicaId, notice: Notice): void;
  /** The replica answered a read, or pushed on a feed. Only clients that make such reads need this method. */
  read?(replica: ReplicaId, reply: ReadReply | PushReply): void;
  /** Whether nothing waits for the link, which then dials after others. If absent, something always waits. */
  isIdle?(replica: ReplicaId): boolean;
}

/** A client that uses a link: a TLS connection, a relay at a gateway, or a link within one process. */
export interface LinkUser {
  readonly client: Digest;
  /** The client's unsigned hello, which opens a relay. */
  readonly hello: Uint8Array;
  /** Gives the signed hello for one connection. A relay or an external key gives a promise, which may reject. */
  readonly signHello: (channel: Channel) => MaybePromise<Uint8Array>;
  readonly events: LinkEvents;
}
