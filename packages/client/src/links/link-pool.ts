import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { Exchange } from "../attachments/transfer-messages.ts";
import type { ClusterDescription, ReplicaAddress } from "../cluster-description.ts";
import { EpochFollower, type PageSource } from "../epochs/epoch-follower.ts";
import type { EpochNotice } from "../epochs/epoch-notice.ts";
import { LaterEpochError, OtherCertificateError } from "../epochs/errors.ts";
import { fetchEpochPage } from "./fetch-epochs.ts";
import { handshakeQueueOf } from "./handshake-queue.ts";
import { Line } from "./line.ts";
import type { LinkOptions } from "./link-options.ts";
import type { LinkUser } from "./link-user.ts";
import type { OpenSocket } from "./open-socket.ts";
import { clientContext } from "./open-tls.ts";
import { ReplicaLink } from "./replica-link.ts";
import { TransferLinks } from "./transfer-links.ts";

/** For this long after a change of the epoch, links redial without backoff. */
const HURRY_MILLIS = 3_000;
/** Minimum time between two requests for handovers to an address that shows an unexpected certificate. */
const OTHER_CERTIFICATE_MILLIS = 500;
/** While no link is up, one more address is asked for handovers after each such period. */
const SILENCE_MILLIS = 3_000;

/** One client's handle on a connection to a replica. Other clients may share the connection. */
export interface Link {
  /** Whether the replica has welcomed the client. */
  readonly up: boolean;
  send(message: Uint8Array): void;
  close(): void;
}

/** Opens a client's links to replicas: directly (`LinkPool`), or in a browser through gateways. */
export interface LinkSource {
  /**
   * Attaches a client to a connection to the replica that has this id in the newest epoch. Returns null if
   * there is no such replica.
   */
  open(replica: ReplicaId, user: LinkUser): Link | null;
  /** The clock that stands while the bytes of these links arrive. */
  readonly line?: Line | undefined;
  /** Whether the replica has welcomed a link of this process since the last failure of one. */
  isWelcoming?(replica: ReplicaId): boolean;
  /** Whether the links serve one client only, so that closing one frees a place at its replica. */
  readonly isExclusive?: boolean;
  /**
   * Notifies clients of each later epoch, in which replica ids may differ. If absent, the clients stay in
   * their first epoch.
   */
  readonly epochs?:
    | (Pick<EpochFollower, "newerOf" | "listen" | "chain" | "trouble"> & Partial<Pick<EpochFollower, "look">>)
    | undefined;
  /**
   * Returns one function for each machine that can be asked for handovers, the proofs that epochs have ended.
   */
  pageSources?(): readonly PageSource[];
  /** Like `pageSources`, but only the member itself can answer. Absent if the links lead through gateways. */
  memberSources?(): readonly PageSource[];
  /** Carries the bytes of attachments. After `doubt`, it takes another way to that replica if there is one. */
  readonly transfers?: { readonly exchange: Exchange; doubt?(replica: ReplicaId): void };
}

/** Options of a {@link LinkPool}. Several pools of one process may share them. */
export interface LinkPoolOptions {
  readonly epochs?: EpochFollower | undefined;
  /** Gives the address at which this process reaches a replica, if that is not the one in the description. */
  readonly locate?: ((address: ReplicaAddress) => ReplicaAddress) | undefined;
  /** Opens the pool's TCP connections; direct ones by default. */
  readonly openSocket?: OpenSocket | undefined;
  /** Replaces the usual times of each connection. */
  readonly times?: Pick<LinkOptions, "heartbeatMillis" | "welcomeMillis" | "queueHandshake">;
}

/**
 * The connections of one process to a cluster, one per replica for every 256 clients. Without sharing, every
 * client would cost both ends a handshake, and every command a separate write and read.
 */
export class LinkPool implements LinkSource {
  readonly epochs: EpochFollower;
  readonly line: Line = new Line();
  readonly #locate: (address: ReplicaAddress) => ReplicaAddress;
  readonly #openSocket: OpenSocket | undefined;
  readonly #times: LinkPoolOptions["times"];
  #links = new Map<ReplicaId, Set<ReplicaLink>>();
  /** The epoch to which the replica ids in `#links` refer. */
  #epoch: number;
  /** Until this value of `performance.now()`, links redial without backoff. */
  #hurriesUntil: number;
  /** For each replica with an unexpected certificate, the earliest time of the next request for handovers. */
  readonly #nextFetchAt = new Map<ReplicaId, number>();
  /** When all links were first seen down, or handovers were last fetched for that reason. */
  #silencePeriodStart: number | undefined;
  #silentFetchCount = 0;
  #transfers: TransferLinks | undefined;

  constructor(cluster: ClusterDescription, { epochs, locate, openSocket, times }: LinkPoolOptions = {}) {
    this.#times = times;
    this.epochs = epochs ?? new EpochFollower(cluster);
    this.#locate = locate ?? ((address) => address);
    this.#openSocket = openSocket;
    this.#epoch = this.epochs.epoch;
    this.#hurriesUntil = this.#epoch > (cluster.epoch ?? 0) ? performance.now() + HURRY_MILLIS : 0;
  }

  open(replica: ReplicaId, user: LinkUser): Link | null {
    if (this.#epoch !== this.epochs.epoch) this.#enterEpoch();
    const address = this.epochs.cluster.replicas[replica];
    if (address === undefined) return null;
    const links = this.#links.get(replica) ?? new Set();
    const link =
      [...links].find((each) => each.knows(user.client)) ??
      [...links].find((each) => each.hasRoom) ??
      this.#linkTo(this.#locate(address));
    this.#links.set(replica, links.add(link));
    link.attach(user);
    return {
      get up() {
        return link.isUp(user.client);
      },
      send: (message) => link.send(user.client, message),
      close: () => detachClient(links, link, user.client),
    };
  }

  get transfers(): TransferLinks {
    this.#transfers ??= new TransferLinks(
      (replica) => {
        const address = this.epochs.cluster.replicas[replica];
        return address && this.#locate(address);
      },
      this.#openSocket,
      this.line,
    );
    return this.#transfers;
  }

  isWelcoming(replica: ReplicaId): boolean {
    const address = this.epochs.cluster.replicas[replica];
    if (address === undefined) return false;
    const { clientHost, clientPort } = this.#locate(address);
    return handshakeQueueOf(clientHost, clientPort).isWelcoming;
  }

  pageSources(): readonly PageSource[] {
    return this.epochs.cluster.replicas.map((address) => this.#pagesAt(this.#locate(address)));
  }

  memberSources(): readonly PageSource[] {
    return this.epochs.cluster.replicas.map((address) =>
      this.#pagesAt(this.#locate(address), address.fingerprint),
    );
  }

  #enterEpoch(): void {
    this.#epoch = this.epochs.epoch;
    this.#links = new Map();
    this.#nextFetchAt.clear();
    this.#hurriesUntil = performance.now() + HURRY_MILLIS;
  }

  #linkTo(address: ReplicaAddress): ReplicaLink {
    const onDown = (reason: Error): void => this.#onDown(address, reason);
    return new ReplicaLink({
      ...this.#times,
      address,
      line: this.line,
      context: clientContext(),
      openSocket: this.#openSocket,
      epoch: this.#epoch,
      hurriesUntil: this.#hurriesUntil,
      onDown,
    });
  }

  /** Called when a connection ends or fails. Asks for handovers if a later epoch may be the cause. */
  #onDown(address: ReplicaAddress, reason: Error): void {
    if (!this.epochs.hasListeners) return;
    const now = performance.now();
    if (reason instanceof LaterEpochError) return void this.#onEpochNotice(address, reason.notice);
    if (reason instanceof OtherCertificateError && now >= (this.#nextFetchAt.get(address.id) ?? 0)) {
      this.#nextFetchAt.set(address.id, now + OTHER_CERTIFICATE_MILLIS);
      this.#fetchHandovers(address);
    }
    this.#fetchIfSilent(now);
  }

  async #onEpochNotice(address: ReplicaAddress, { epoch, handover }: EpochNotice): Promise<void> {
    if (handover.length > 0) await this.epochs.offer(handover);
    if (this.epochs.hasListeners && this.epochs.epoch < epoch) this.#fetchHandovers(address);
  }

  /**
   * While no link is up, periodically asks a replica without a link for handovers. An idle client has only
   * one link, and would otherwise never learn of a later epoch once that replica is gone.
   */
  #fetchIfSilent(now: number): void {
    const isAnyLinkUp = [...this.#links.values()].some((links) => [...links].some((link) => link.isWelcomed));
    this.#silencePeriodStart = isAnyLinkUp ? undefined : (this.#silencePeriodStart ?? now);
    if (this.#silencePeriodStart === undefined || now < this.#silencePeriodStart + SILENCE_MILLIS) return;
    this.#silencePeriodStart = now;
    const undialled = this.epochs.cluster.replicas.filter(({ id }) => !this.#links.get(id)?.size);
    this.#silentFetchCount += 1;
    const address = undialled[this.#silentFetchCount % undialled.length];
    if (address !== undefined) this.#fetchHandovers(this.#locate(address));
  }

  #fetchHandovers(address: ReplicaAddress): void {
    void this.epochs.look(`${address.clientHost} ${address.clientPort}`, this.#pagesAt(address));
  }

  /**
   * Returns the function that asks this address for handovers. A caller that verifies the handovers needs no
   * `fingerprint` of the TLS certificate.
   */
  #pagesAt({ clientHost: host, clientPort: port }: ReplicaAddress, fingerprint?: string): PageSource {
    const options = { openSocket: this.#openSocket, fingerprint, line: this.line };
    const source: PageSource = (after, signal) =>
      fetchEpochPage({ host, port }, { ...options, after, signal });
    return Object.assign(source, { line: this.line });
  }
}

function detachClient(links: Set<ReplicaLink>, link: ReplicaLink, client: Digest): void {
  link.detach(client);
  if (link.idle) links.delete(link);
}
