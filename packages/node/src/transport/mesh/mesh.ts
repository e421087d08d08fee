import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { invariant, present } from "@destiny/core/kernel/invariant";
import type { Traffic } from "@destiny/core/link/traffic";
import { runningMillis } from "@destiny/system/time/running-time";
import type { Fingerprint } from "../../identity/fingerprint.ts";
import { checkOptions, limitsOf } from "./check-options.ts";
import { Dialer } from "./dialer.ts";
import { faultOfHello, identify } from "./greeting.ts";
import { encodeHello, type Hello, MESH_VERSION } from "./hello.ts";
import { Link, type LinkOwner } from "./link.ts";
import { Listener } from "./listener.ts";
import type { MeshFault, MeshGuest, MeshLimits, MeshOptions, PeerStatistics } from "./options.ts";
import { newPeer, type Peer } from "./peer.ts";
import { type MeshLinks, processLinks } from "./process-links.ts";
import { clientOptions, serverOptions } from "./tls.ts";

/** The most bytes of frames that are kept for one peer whose first link is not up yet. */
const EARLY_BYTES_MAX = 4 * 1_048_576;
/** The part of a peer's backlog that bulk may take, so that urgent frames always have room. */
const BULK_FRACTION = 0.75;
const DRAIN_POLL_MILLIS = 2;

/**
 * The TLS links between this replica and all others: one per pair, mutually authenticated by pinned
 * certificates. The replica with the higher id dials, and redials indefinitely. Frames arrive unaltered, in
 * the order that `core/link` gives them. Frames to a disconnected or slow peer are dropped.
 *
 * A connection comes from a `Dialer` (outgoing) or the `Listener` (incoming). After the TLS handshake,
 * `#onSecure` checks the certificate, creates a `Link` and sends a hello. `#onHello` checks the peer's hello
 * and makes that link the peer's live link. Later frames go to `options.onFrame`.
 */
export class Mesh {
  readonly #options: MeshOptions;
  readonly #limits: MeshLimits;
  readonly #hello: Hello;
  readonly #schedulers: MeshLinks;
  readonly #peers = new Map<ReplicaId, Peer>();
  readonly #guests = new Map<ReplicaId, Peer>();
  readonly #peersByFingerprint = new Map<Fingerprint, Peer>();
  readonly #dialers = new Map<ReplicaId, Dialer>();
  /** Peers whose current outage has been logged, so that each outage is logged only once. */
  readonly #unreachable = new Set<ReplicaId>();
  /** All open links, including links that still wait for the peer's hello. */
  readonly #links = new Set<Link>();
  readonly #owner: LinkOwner;
  /** For each link, the callback that removes it from the listener's count of unauthenticated connections. */
  readonly #onAuthenticated = new WeakMap<Link, () => void>();
  #listener: Listener | undefined;
  #stallTimer: NodeJS.Timeout | undefined;
  #heartbeatTimer: NodeJS.Timeout | undefined;
  /**
   * The timer of the first period after opening (`gatherMillis`), in which peers are expected to connect at
   * any moment; undefined afterwards.
   */
  #gatherTimer: NodeJS.Timeout | undefined;
  #closed = false;

  private constructor(options: MeshOptions, limits: MeshLimits) {
    this.#options = options;
    this.#limits = limits;
    this.#schedulers = options.links ?? processLinks();
    this.#hello = { version: MESH_VERSION, cluster: options.cluster, replica: options.self };
    for (const address of options.peers) {
      const peer = newPeer(address);
      if (options.gatherMillis !== undefined) peer.early = { frames: [], bytes: 0 };
      this.#peers.set(peer.id, peer);
      this.#peersByFingerprint.set(address.fingerprint, peer);
    }
    this.#owner = {
      onHello: (link, frame) => this.#onHello(link, frame),
      onFrame: options.onFrame,
      onClosed: (link, fault) => this.#onClosed(link, fault),
    };
  }

  /** Listens and starts to dial. Throws a ConfigurationError for invalid options, keys or ports. */
  static async open(options: MeshOptions): Promise<Mesh> {
    checkOptions(options);
    const limits = limitsOf(options);
    const tls = clientOptions(options);
    const mesh = new Mesh(options, limits);
    await mesh.#start(tls);
    return mesh;
  }

  /** The port that we listen on. */
  get port(): number {
    return present(this.#listener, "an open mesh listens").port;
  }

  /**
   * Replaces the guests, whose ids are higher than those of all peers. The link of a guest that stays is
   * kept.
   */
  setGuests(guests: readonly MeshGuest[]): void {
    for (const peer of [...this.#guests.values()]) {
      const { id, fingerprint } = peer.address;
      if (guests.some((guest) => guest.id === id && guest.fingerprint === fingerprint)) continue;
      this.#guests.delete(id);
      this.#peersByFingerprint.delete(fingerprint);
      for (const link of [...this.#links]) if (link.peer === peer) link.close();
    }
    for (const guest of guests.filter(({ fingerprint }) => !this.#peersByFingerprint.has(fingerprint))) {
      const peer = newPeer({ ...guest, host: "", port: 0, certPem: "" });
      if (this.#gatherTimer !== undefined) peer.early = { frames: [], bytes: 0 };
      this.#guests.set(guest.id, peer);
      this.#peersByFingerprint.set(guest.fingerprint, peer);
    }
  }

  /**
   * Queues a frame for a peer or a guest, or drops it. The frame is held until it is written, so its bytes
   * must not change any more. Never blocks, whatever the peer does. A frame without `traffic` is urgent.
   */
  send(to: ReplicaId, frame: Uint8Array, traffic: Traffic | null = null): void {
    this.#checkFrame(frame);
    const peer = this.#peer(to);
    if (peer !== undefined) this.#sendTo(peer, frame, traffic, false);
  }

  /**
   * Queues a frame for all peers. A frame that may linger is delayed briefly to share a write with later
   * frames.
   */
  broadcast(frame: Uint8Array, traffic: Traffic | null = null, mayLinger = false): void {
    this.#checkFrame(frame);
    for (const peer of this.#peers.values()) this.#sendTo(peer, frame, traffic, mayLinger);
  }

  /** Bytes that wait for a peer. */
  backlogBytes(to: ReplicaId): number {
    return this.#peer(to)?.link?.backlogBytes ?? 0;
  }

  /** Whether there is a live link with the peer. */
  linked(to: ReplicaId): boolean {
    return this.#peer(to)?.link !== undefined;
  }

  /** Stops reading from the peer, also on later links. Frames that were already read are still delivered. */
  pause(peerId: ReplicaId): void {
    const peer = this.#peer(peerId);
    if (peer === undefined) return;
    peer.paused = true;
    peer.link?.pause();
  }

  resume(peerId: ReplicaId): void {
    const peer = this.#peer(peerId);
    if (peer === undefined) return;
    peer.paused = false;
    peer.link?.resume();
  }

  /** A copy of the totals, one entry per peer. */
  statistics(): readonly PeerStatistics[] {
    return [...this.#peers.values()].map((peer) => ({ ...peer.statistics, linked: peer.link !== undefined }));
  }

  /** Waits until the frames for linked peers are written, and at most `millisMax`. */
  async drain(millisMax: number): Promise<void> {
    const end = performance.now() + millisMax;
    const waits = (): boolean => [...this.#peers.keys()].some((id) => this.backlogBytes(id) > 0);
    while (waits() && performance.now() < end) await sleep(DRAIN_POLL_MILLIS);
  }

  /** Closes all links and the port; frames that wait are dropped. No callback comes after it has returned. */
  async close(): Promise<void> {
    this.#closed = true;
    clearTimeout(this.#gatherTimer);
    clearInterval(this.#stallTimer);
    clearInterval(this.#heartbeatTimer);
    for (const dialer of this.#dialers.values()) dialer.stop();
    for (const link of [...this.#links]) link.close();
    await this.#listener?.close();
  }

  async #start(tls: ConnectionOptions): Promise<void> {
    const { listen, self, gatherMillis } = this.#options;
    const limits = this.#limits;
    this.#listener = await Listener.open({
      listen,
      tls: serverOptions(this.#options, limits.handshakeTimeoutMillis),
      limits,
      onSecure: (socket, admitted) => this.#onSecure(socket, undefined, admitted),
      onFault: (fault) => this.#report(undefined, fault),
    });
    this.#stallTimer = setInterval(() => this.#closeStalledLinks(), Math.ceil(limits.stallTimeoutMillis / 4));
    this.#heartbeatTimer = setInterval(() => this.#sendHeartbeats(), limits.heartbeatMillis);
    if (gatherMillis !== undefined) this.#gatherTimer = setTimeout(() => this.#endGathering(), gatherMillis);
    for (const peer of this.#peers.values()) if (peer.id < self) this.#startDialer(peer, tls);
  }

  #endGathering(): void {
    this.#gatherTimer = undefined;
    for (const peer of this.#peersByFingerprint.values()) {
      peer.statistics.framesDropped += peer.early?.frames.length ?? 0;
      peer.early = undefined;
    }
  }

  /** The peer or guest with this id; undefined for a guest that was removed since its message arrived. */
  #peer(id: ReplicaId): Peer | undefined {
    invariant(id !== this.#options.self, "frames go to other replicas of the cluster");
    return this.#peers.get(id) ?? this.#guests.get(id);
  }

  #checkFrame(frame: Uint8Array): void {
    invariant(
      frame.length >= 1 && frame.length <= this.#limits.frameBytesMax,
      "a frame is within the mesh's limit",
    );
  }

  #sendTo(peer: Peer, frame: Uint8Array, traffic: Traffic | null, mayLinger: boolean): void {
    const { link, early } = peer;
    if (link !== undefined) link.send(frame, traffic, mayLinger);
    else if (early !== undefined && early.bytes + frame.length <= EARLY_BYTES_MAX) {
      early.frames.push([frame, traffic]);
      early.bytes += frame.length;
    } else peer.statistics.framesDropped += 1;
  }

  #startDialer(peer: Peer, tls: ConnectionOptions): void {
    const dialer = new Dialer({
      peer: peer.address,
      tls,
      openSocket: this.#options.openSocket,
      limits: this.#limits,
      isExpected: () => this.#gatherTimer !== undefined && peer.early !== undefined,
      onSecure: (socket) => this.#onSecure(socket, peer, () => undefined),
      onFailure: (error, fault) => this.#onDialFailure(peer, error, fault),
    });
    this.#dialers.set(peer.id, dialer);
    dialer.start();
  }

  /**
   * Checks the peer's certificate after the TLS handshake, then creates a link and sends the hello. `dialled`
   * is the expected peer of an outgoing connection, and undefined for an incoming one.
   */
  #onSecure(socket: TLSSocket, dialled: Peer | undefined, admitted: () => void): void {
    const peer = identify(socket, this.#peersByFingerprint);
    const fault = this.#faultOfIdentity(peer, dialled);
    if (typeof peer === "string" || fault !== undefined || this.#closed) {
      socket.on("error", () => undefined); // An unhandled error would end the process.
      socket.destroy();
      if (fault !== undefined)
        this.#report(dialled?.id ?? (typeof peer === "string" ? undefined : peer.id), fault);
      if (dialled !== undefined) this.#dialers.get(dialled.id)?.retry();
      return;
    }
    const owner = this.#owner;
    const limits = this.#limits;
    const link = new Link(socket, { peer, dialled: dialled !== undefined, owner, limits });
    this.#links.add(link);
    this.#onAuthenticated.set(link, admitted);
    link.send(encodeHello(this.#hello));
  }

  #faultOfIdentity(peer: Peer | MeshFault, dialled: Peer | undefined): MeshFault | undefined {
    if (typeof peer === "string") return peer;
    if (dialled !== undefined) return peer === dialled ? undefined : "certificate";
    return peer.id > this.#options.self ? undefined : "direction";
  }

  #onHello(link: Link, frame: Uint8Array): void {
    const { peer } = link;
    const fault = faultOfHello(frame, this.#hello, peer.id);
    if (fault !== undefined) return link.close(fault);
    // The new link replaces the old: a restarted peer reconnects before its old connection times out.
    peer.link?.close();
    link.open(this.#schedulers.open(peer.id, BULK_FRACTION * this.#limits.backlogBytesMax));
    peer.link = link;
    peer.statistics.links += 1;
    this.#onAuthenticated.get(link)?.();
    this.#unreachable.delete(peer.id);
    if (peer.paused) link.pause();
    for (const [frame, traffic] of peer.early?.frames ?? []) link.send(frame, traffic);
    peer.early = undefined;
    this.#options.log("link up", { peer: peer.id });
    this.#options.onLink(peer.id, true);
  }

  #onClosed(link: Link, fault: MeshFault | undefined): void {
    const { peer } = link;
    this.#links.delete(link);
    const wasLive = peer.link === link;
    if (wasLive) {
      peer.link = undefined;
      this.#schedulers.close(peer.id);
    }
    if (this.#closed) return;
    if (link.dialled) this.#dialers.get(peer.id)?.retry();
    if (fault !== undefined) this.#report(peer.id, fault);
    if (!wasLive) return;
    this.#options.log("link down", { peer: peer.id, reason: fault ?? "closed" });
    this.#options.onLink(peer.id, false);
  }

  #onDialFailure(peer: Peer, error: Error, fault: MeshFault | undefined): void {
    if (fault !== undefined) this.#report(peer.id, fault);
    if (this.#unreachable.has(peer.id)) return;
    this.#unreachable.add(peer.id);
    const { host, port } = peer.address;
    const address = `${host}:${port}`;
    this.#options.log("peer unreachable, dialling on", { peer: peer.id, address, reason: error.message });
  }

  #closeStalledLinks(): void {
    const now = runningMillis();
    for (const link of [...this.#links]) if (link.isStalled(now)) link.close("stalled");
  }

  /** Sends heartbeats and closes silent links. Without heartbeats a broken connection would look idle. */
  #sendHeartbeats(): void {
    const heartbeat = encodeHello(this.#hello);
    for (const link of [...this.#links]) if (link.beat(heartbeat)) link.close("silent");
  }

  #report(peer: ReplicaId | undefined, fault: MeshFault): void {
    if (!this.#closed) this.#options.report(peer, fault);
  }
}
