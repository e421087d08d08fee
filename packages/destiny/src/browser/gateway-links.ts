import type { EpochFollower, PageSource } from "@destiny/client/epochs/epoch-follower";
import { pagesOfGateway } from "@destiny/client/epochs/gateway-pages";
import { Line } from "@destiny/client/links/line";
import type { Link } from "@destiny/client/links/link-pool";
import type { LinkUser } from "@destiny/client/links/link-user";
import { TICKS_PER_MILLI } from "@destiny/client/session/requests/timestamps";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { decodeNotice, type Notice } from "@destiny/core/wire/clients/client-link";
import { decodeReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import {
  decodeReadReply,
  type PushReply,
  ReadRefusal,
  type ReadReply,
} from "@destiny/core/wire/clients/client-reads";
import {
  decodeBroken,
  HEARTBEAT_MILLIS,
  PACE_MILLIS_MAX,
  type Relayed,
} from "@destiny/core/wire/clients/relayed";
import { RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import { decodeChallenge, encodeChallenge } from "@destiny/core/wire/clients/signed-hello";
import { GatewayRelay, type RelayEvents } from "./gateway-relay.ts";
import { GatewayTransfers } from "./gateway-transfers.ts";

const RETRY_MIN_MILLIS = 50;
const RETRY_MAX_MILLIS = 5000;

/** One replica's link, through one gateway at a time. */
interface Path {
  /** Links of one client can have different users: its session, its reader of events, or both. */
  readonly user: LinkUser;
  gateway: number;
  up: boolean;
  /** In milliseconds. */
  dialledAt: number;
}

/** A gateway, and its relay while there is one. */
interface Gateway {
  readonly url: string;
  relay: GatewayRelay | undefined;
  failures: number;
  /** The time between heartbeats that the gateway has last named. */
  paceMillis?: number;
  /** The epoch that the gateway's last heartbeat named. */
  epoch: number;
  /** The replicas to which the relay has a link, and the coordinator that each of them named. */
  readonly welcomes: Map<ReplicaId, ReplicaId>;
  /** The lasting part of each replica's latest notice. */
  readonly notices: Map<ReplicaId, Notice>;
  /** The replicas that the relay was asked to reach. The gateway gets a signed hello for no other replica. */
  readonly dialled: Map<ReplicaId, LinkUser>;
}

/**
 * The links of one client to the replicas, through gateways. They are spread over all gateways that are
 * given. A link moves to the next gateway if its own fails, goes silent or cannot reach the replica. A
 * gateway that lies is to the client as if some of the replicas did so.
 */
export class GatewayLinks {
  readonly isExclusive = true;
  readonly epochs: EpochFollower | undefined;
  readonly line: Line = new Line();
  readonly transfers: GatewayTransfers;
  readonly #gateways: readonly Gateway[];
  readonly #token: string | undefined;
  readonly #paths = new Map<ReplicaId, Path>();
  /** The links that wait for the end of the pause after a relay has ended; undefined outside such a pause. */
  #paused: Map<ReplicaId, Path> | undefined;

  constructor(gateways: readonly string[], epochs?: EpochFollower, token?: string) {
    this.#token = token;
    this.transfers = new GatewayTransfers(gateways, token, this.line);
    this.epochs = epochs;
    this.#gateways = gateways.map((url) => ({
      url,
      relay: undefined,
      failures: 0,
      epoch: 0,
      welcomes: new Map(),
      notices: new Map(),
      dialled: new Map(),
    }));
  }

  /** As `LinkPool.open`, for a single client. */
  open(replica: ReplicaId, user: LinkUser): Link {
    const path: Path = { user, gateway: this.#workingFrom(replica), up: false, dialledAt: 0 };
    this.#paths.set(replica, path);
    // The client must get no event before this call returns.
    queueMicrotask(() => this.#dialIfWanted(replica, path));
    return {
      get up() {
        return path.up;
      },
      send: (message) => {
        if (path.up) this.#gateways[path.gateway]?.relay?.send(replica, message);
      },
      close: () => this.#close(replica),
    };
  }

  pageSources(): readonly PageSource[] {
    return this.#gateways.map(({ url }) => pagesOfGateway(url, this.#token, this.line));
  }

  /** The first gateway from this index on among those that have failed least often since they last worked. */
  #workingFrom(index: number): number {
    const failures = this.#gateways.map((each) => each.failures);
    const ring = failures.map((_, step) => (index + step) % failures.length);
    return ring.find((each) => failures[each] === Math.min(...failures)) ?? 0;
  }

  #dialIfWanted(replica: ReplicaId, path: Path): void {
    if (this.#paths.get(replica) !== path || path.up) return;
    const gateway = this.#gateways[path.gateway];
    if (gateway === undefined) return;
    if (gateway.relay === undefined && this.#paused !== undefined)
      return void this.#paused.set(replica, path);
    path.dialledAt = performance.now();
    const coordinator = gateway.welcomes.get(replica);
    if (coordinator !== undefined) return this.#up(replica, path, coordinator);
    const events: RelayEvents = {
      receive: (relayed) => this.#receive(gateway, relayed),
      epoch: (epoch) => {
        gateway.epoch = epoch;
        if (epoch > (this.epochs?.epoch ?? 0))
          void this.epochs?.look(gateway.url, pagesOfGateway(gateway.url, this.#token, this.line));
      },
      pace: (millis) => {
        gateway.paceMillis = millis;
      },
      patienceMillis: () => this.#patienceWith(gateway),
      ended: (reason) => this.#ended(gateway, reason),
    };
    gateway.relay ??= new GatewayRelay(gateway.url, path.user.hello, events, {
      line: this.line,
      token: this.#token,
    });
    gateway.dialled.set(replica, path.user);
    gateway.relay.send(replica, new Uint8Array(0));
  }

  /** A page that leaves its only gateway opens all links there again, which helps no gateway that is overloaded. */
  #patienceWith({ paceMillis = 0, failures }: Gateway): number {
    if (this.#gateways.length > 1) return 0;
    return (
      2 * Math.max(paceMillis - HEARTBEAT_MILLIS, Math.min(failures * HEARTBEAT_MILLIS, PACE_MILLIS_MAX))
    );
  }

  async #answerChallenge(gateway: Gateway, replica: ReplicaId, binding: Digest): Promise<void> {
    const { dialled, relay } = gateway;
    const fingerprint = this.epochs?.cluster.replicas[replica]?.fingerprint;
    if (fingerprint === undefined) return;
    try {
      const signedHello = await dialled.get(replica)?.signHello({ fingerprint, binding });
      if (signedHello !== undefined) relay?.send(replica, encodeChallenge(binding, signedHello));
    } catch (error) {
      if (gateway.relay === relay) this.#ended(gateway, error as Error);
    }
  }

  #close(replica: ReplicaId): void {
    this.#paths.delete(replica);
    for (const gateway of this.#gateways) this.#release(gateway, replica);
  }

  /** Frees the gateway's link to this replica, and the whole relay if no other link is wanted there. */
  #release(gateway: Gateway, replica: ReplicaId): void {
    const { dialled, relay, welcomes } = gateway;
    if (![...dialled.keys()].some((other) => other !== replica && this.#paths.has(other)))
      return forgetRelay(gateway);
    if (!dialled.delete(replica)) return;
    relay?.hangUp(replica);
    welcomes.delete(replica);
  }

  #receive(gateway: Gateway, { replica, message }: Relayed): void {
    const path = this.#paths.get(replica);
    if (path === undefined || !gateway.dialled.has(replica)) return;
    const challenge = decodeChallenge(message);
    if (challenge !== null) return void this.#answerChallenge(gateway, replica, challenge.binding);
    const notice = decodeNotice(message);
    if (notice !== null) return this.#onNotice(gateway, replica, bounded(notice));
    const broken = decodeBroken(message);
    if (broken !== undefined) return this.#onBroken(gateway, replica, path, broken);
    if (path.up && this.#gateways[path.gateway] !== gateway)
      return this.#noteWelcome(gateway, replica, message);
    this.#pass(gateway, { replica, message }, path);
  }

  /** The client gets only the notices of the gateway through which the link is up. */
  #onNotice(gateway: Gateway, replica: ReplicaId, notice: Notice): void {
    const { client, latest, assigns, queue } = notice;
    gateway.notices.set(replica, { client, latest, assigns, ...(queue && { queue }) });
    const path = this.#paths.get(replica);
    if (path?.up === true && this.#gateways[path.gateway] === gateway)
      path.user.events.notice(replica, notice);
  }

  #pass(gateway: Gateway, { replica, message }: Relayed, path: Path): void {
    const read = decodeReadReply(message);
    if (read !== null) return path.user.events.read?.(replica, this.#unlessBehind(gateway, read));
    const reply = decodeReplicaMessage(message);
    if (reply.type !== "welcome") {
      if (isSafe(reply)) path.user.events.message(replica, reply);
      return;
    }
    gateway.failures = 0;
    gateway.welcomes.set(replica, reply.coordinator);
    path.gateway = this.#gateways.indexOf(gateway);
    this.#up(replica, path, reply.coordinator);
  }

  /** Drops the answer to a read while the client has yet to enter the gateway's epoch, whose replicas may differ. */
  #unlessBehind({ epoch }: Gateway, read: ReadReply | PushReply): ReadReply | PushReply {
    const { client, id } = read;
    return epoch > (this.epochs?.epoch ?? epoch) ? { client, id, outcome: ReadRefusal.Unavailable } : read;
  }

  /**
   * The link goes through another gateway. This gateway will not repeat its welcome if the link returns to
   * it.
   */
  #noteWelcome(gateway: Gateway, replica: ReplicaId, message: Uint8Array): void {
    if (decodeReadReply(message) !== null) return;
    const reply = decodeReplicaMessage(message);
    if (reply.type === "welcome") gateway.welcomes.set(replica, reply.coordinator);
  }

  /** The gateway cannot reach the replica. It keeps trying, and the next gateway tries as well. */
  #onBroken(gateway: Gateway, replica: ReplicaId, path: Path, reason: string): void {
    gateway.failures = 0;
    gateway.welcomes.delete(replica);
    if (this.#gateways[path.gateway] !== gateway) return;
    path.gateway = (path.gateway + 1) % this.#gateways.length;
    this.#down(replica, path, new Error(reason));
    if (this.#gateways.length > 1) this.#dialIfWanted(replica, path);
  }

  /** Its replicas are reached through the next gateway, after a while if that one has failed too. */
  #ended(gateway: Gateway, reason: Error): void {
    forgetRelay(gateway);
    gateway.failures += 1;
    const paused = this.#paused ?? this.#pause();
    for (const [replica, path] of [...this.#paths]) {
      if (this.#gateways[path.gateway] !== gateway) continue;
      path.gateway = this.#workingFrom(path.gateway + 1);
      // The event for another link may have made the client close this one.
      if (this.#paths.get(replica) !== path) continue;
      paused.set(replica, path);
      this.#down(replica, path, reason);
    }
  }

  /** The length is random, because the pages of a gateway that restarts must not all return at once. */
  #pause(): Map<ReplicaId, Path> {
    const failures = Math.min(...this.#gateways.map((each) => each.failures), 16);
    const millis = Math.min(RETRY_MIN_MILLIS * 2 ** failures, RETRY_MAX_MILLIS);
    const paused = new Map<ReplicaId, Path>();
    const resume = (): void => {
      this.#paused = undefined;
      for (const [replica, path] of paused) this.#dialIfWanted(replica, path);
    };
    setTimeout(resume, millis * (0.5 + Math.random() / 2));
    this.#paused = paused;
    return paused;
  }

  #up(replica: ReplicaId, path: Path, coordinator: ReplicaId): void {
    const notice = this.#gateways[path.gateway]?.notices.get(replica);
    if (!path.up && notice !== undefined) path.user.events.notice(replica, notice);
    // The client may have closed the link because of the notice.
    if (this.#paths.get(replica) !== path) return;
    path.up = true;
    path.user.events.up(replica, coordinator, (performance.now() - path.dialledAt) * 1000);
  }

  #down(replica: ReplicaId, path: Path, reason: Error): void {
    path.up = false;
    path.user.events.down(replica, reason);
  }
}

function forgetRelay(gateway: Gateway): void {
  gateway.relay?.close();
  gateway.relay = undefined;
  gateway.welcomes.clear();
  gateway.notices.clear();
  gateway.dialled.clear();
}

/**
 * Whether a client may get this from a gateway, which can speak for all replicas. Replies without a
 * certificate count by how many replicas sent them, and so do the two refusals after which a client signs its
 * command anew: it could execute twice.
 */
function isSafe(reply: Reply): boolean {
  if (reply.type === "refusal") return !RESIGNED.has(reply.code);
  return reply.type === "proven";
}

const RESIGNED: ReadonlySet<RefusalCode> = new Set([RefusalCode.TimestampUsed, RefusalCode.Superseded]);

/** How far the clock of a page may be behind the one that its key was last used with. */
const BEHIND_MAX_MILLIS = 86_400_000;

/** A gateway that says that all timestamps have passed must not use up the page's key. */
function bounded(notice: Notice): Notice {
  const latest = Math.floor((Date.now() + BEHIND_MAX_MILLIS) * TICKS_PER_MILLI);
  return { ...notice, latest: Math.min(notice.latest, latest) };
}
