import type { ReplicaId } from "@destiny/core/kernel/ids";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import type { Client } from "../calls/client.ts";
import type { Fault } from "../ranking/ranking.ts";
import { FeedKeys } from "./feed-keys.ts";
import { HintFeed, type WatchedQuery } from "./hint-feed.ts";
import type { ReceivedHint } from "./query-hints.ts";

/** While fewer than f + 1 replicas give hints, all queries are read at this interval. */
const POLL_SECONDS = 5;
/** Many clients lose their feeds together, so each of them then takes one to two times this interval. */
const CROWD_POLL_SECONDS = 15;
/** A replica with many feeds may confirm a hint this much later than the hint's own replica expects. */
const CROWD_GRACE_SECONDS = 4;
/** A feed is replaced when this many reads were needed because it has not confirmed or carried an outcome. */
const SUSPICIONS_MAX = 2;
/** A feed that takes longer to open gets a substitute beside it. */
const OPENING_SECONDS = 1;
const NO_REPLICA = -1;

/** What live queries need of a client. */
export type LiveClient = Pick<
  Client,
  "reader" | "coordinator" | "ranking" | "timing" | "line" | "key" | "sources" | "submit"
> & { readonly calls: Pick<Client["calls"], "refusal"> };

interface HintListener {
  /** By id. */
  readonly queries: ReadonlyMap<number, WatchedQuery>;
  onHint(replica: ReplicaId, id: number, hint: ReceivedHint): void;
  orderBarrier(numbers: readonly number[]): void;
  /** A feed has opened or failed. */
  onFeedsChanged(): void;
  /** The replica's hints no longer count. */
  onLeft(replica: ReplicaId): void;
}

/**
 * Keeps feeds at f + 1 replicas: the coordinator and the best others. Any f + 1 include a correct one, so a
 * replica can be replaced on suspicion.
 */
export class HintSources {
  readonly #client: LiveClient;
  readonly #listener: HintListener;
  readonly #feeds = new Map<ReplicaId, HintFeed>();
  /** The replicas whose feeds have ended, and whose links may still be open. */
  readonly #left = new Set<ReplicaId>();
  readonly #keys: FeedKeys;
  /** Outlasts a feed, because a replica can end its feed at will. */
  readonly #suspicions = new Map<ReplicaId, number>();
  /** Why each replica's last feed has failed, until its next one opens. */
  readonly #failures = new Map<ReplicaId, "unreachable" | "unavailable" | "refused">();
  /** Whether f + 1 replicas had many feeds when this client last had enough. */
  #isInCrowd = false;

  constructor(client: LiveClient, listener: HintListener) {
    this.#client = client;
    this.#listener = listener;
    this.#keys = new FeedKeys(client.key, client.sources);
  }

  /** Whether a correct replica has an open feed. */
  get areEnough(): boolean {
    return [...this.#feeds.values()].filter(({ isOpen }) => isOpen).length >= this.#needed;
  }

  /** Whether f + 1 feeds are open, or are being opened at replicas that have not failed. */
  get mayBeEnough(): boolean {
    return [...this.#feeds.keys()].filter((replica) => !this.#failures.has(replica)).length >= this.#needed;
  }

  /** Whether no sync can succeed soon, although a read may succeed or tell the reason. */
  get cannotSync(): boolean {
    if (this.areEnough) return this.#verified.length < this.#needed;
    return this.#countFailures("refused") >= this.#needed || this.#client.calls.refusal !== undefined;
  }

  /** Whether the client reaches no replica at all. */
  get isCutOff(): boolean {
    return this.#countFailures("unreachable") === this.#client.reader.cluster.faults.n;
  }

  /** The interval at which queries are read while feeds are missing, and the longest wait for a sync. */
  get pollSeconds(): number {
    if (!this.#isInCrowd) return POLL_SECONDS;
    const { client } = this.#client.reader.links;
    return CROWD_POLL_SECONDS * (1 + client.charCodeAt(client.length - 1) / 256);
  }

  /** The further time for which a hint waits before it causes a read. */
  get graceSeconds(): number {
    return [...this.#feeds.values()].some(({ isCrowded }) => isCrowded) ? CROWD_GRACE_SECONDS : 0;
  }

  /** Called when a query has come, has gone or has begun a sync. */
  onChanged(id: number): void {
    for (const feed of this.#feeds.values()) feed.onChanged(id);
  }

  /** Called once a second. */
  tick(): void {
    for (const feed of [...this.#feeds.values()]) feed.tick();
    this.choose();
  }

  /** Counts a read against the feeds that are at fault. That needs enough verified feeds to agree at all. */
  suspect(isAtFault: (replica: ReplicaId) => boolean): void {
    const verified = this.#verified.map(([replica]) => replica);
    if (verified.length < this.#needed) return;
    for (const replica of verified.filter(isAtFault)) {
      const count = (this.#suspicions.get(replica) ?? 0) + 1;
      this.#suspicions.set(replica, count % SUSPICIONS_MAX);
      if (count === SUSPICIONS_MAX) this.replace(replica, "misled");
    }
  }

  /** Opens the missing feeds. A substitute stays until the feeds before it are open. */
  choose(): void {
    const crowded = [...this.#feeds.values()].filter(({ isCrowded }) => isCrowded);
    if (this.areEnough) this.#isInCrowd = crowded.length >= this.#needed;
    if (!this.#shouldStay) this.#openFromCoordinator();
    this.#closeSpareLinks();
    // A feed carries the outcomes until it ends, so that none travels twice.
    const verified = this.#verified.map(([, feed]) => feed);
    if (!verified.some(({ carriesOutcomes }) => carriesOutcomes)) verified[0]?.carry();
  }

  #openFromCoordinator(): void {
    let chosen = 0;
    let open = 0;
    for (const replica of this.#candidates()) {
      if (open >= this.#needed && !this.#isSendingResults(replica)) this.#leave(replica);
      else if (chosen < this.#needed && !this.#feeds.has(replica)) this.#open(replica);
      const feed = this.#feeds.get(replica);
      if (feed?.isOpen === true) open += 1;
      if (!this.#needsSubstitute(feed)) chosen += 1;
    }
  }

  /** In a crowd, further feeds would add to the overload that makes them slow. So a faster feed must deny a crowd. */
  #needsSubstitute(feed: HintFeed | undefined): boolean {
    if (feed?.isOpen !== false || feed.silentSeconds <= OPENING_SECONDS || this.#isInCrowd) return false;
    return [...this.#feeds.values()].some(({ isOpen, isCrowded }) => isOpen && !isCrowded);
  }

  /** The replicas that have a feed or may get one, the best first. */
  #candidates(): ReplicaId[] {
    const first = this.#client.coordinator ?? 0;
    const { ranking } = this.#client;
    const trusted = [first, ...ranking.besides(first)].filter((each) => !this.#isAvoided(each, "misled"));
    // A suspicion can also hit correct replicas, so the suspects fill the places that would stay empty.
    const all = new Set([...trusted, ...ranking.besides(NO_REPLICA, first)]);
    return [...all].filter((replica) => this.#feeds.has(replica) || !this.#isAvoided(replica, "failed"));
  }

  /** Another carrier would send the results again that syncs are waiting for. */
  #isSendingResults(replica: ReplicaId): boolean {
    if (this.#feeds.get(replica)?.carriesOutcomes !== true) return false;
    return [...this.#listener.queries.values()].some(({ syncNumber }) => syncNumber > 0);
  }

  replace(replica: ReplicaId, fault: Fault): void {
    // The reads of many queries can end with the same verdict, which counts once.
    if (this.#feeds.has(replica) || !this.#isAvoided(replica, fault))
      this.#client.ranking.avoid(replica, fault, this.#client.timing.runningMillis() * 1000);
    this.#leave(replica);
    this.choose();
  }

  /** Closes all feeds. */
  close(): void {
    for (const replica of this.#feeds.keys()) this.#leave(replica);
    this.#failures.clear();
  }

  #isAvoided(replica: ReplicaId, fault: Fault): boolean {
    return this.#client.ranking.isAvoided(replica, fault, this.#client.timing.runningMillis() * 1000);
  }

  /** Overload makes many clients change their coordinators, and moving all their feeds would add to it. */
  get #shouldStay(): boolean {
    const feeds = [...this.#feeds.values()];
    return feeds.length === this.#needed && feeds.every(({ isOpen, isCrowded }) => isOpen && isCrowded);
  }

  get #verified(): [ReplicaId, HintFeed][] {
    return [...this.#feeds].filter(([, { isVerified }]) => isVerified);
  }

  #countFailures(cause: string): number {
    return [...this.#failures.values()].filter((each) => each === cause).length;
  }

  get #needed(): number {
    return this.#client.reader.cluster.faults.oneCorrect;
  }

  #open(replica: ReplicaId): void {
    const { links, timing, cluster } = this.#client.reader;
    const { queries, onHint, orderBarrier, onFeedsChanged } = this.#listener;
    const feed = new HintFeed({
      replica,
      links,
      timing,
      handshake: this.#keys.begin(cluster, replica),
      queries,
      orderBarrier,
      onHint: (id, hint) => onHint(replica, id, hint),
      onOpen: () => {
        this.#failures.delete(replica);
        this.choose();
        onFeedsChanged();
      },
      onFailure: (reason) => {
        const outage = this.#client.reader.troubles.has(replica) ? "unreachable" : "unavailable";
        this.#failures.set(replica, reason === ReadRefusal.Unavailable ? outage : "refused");
        this.replace(replica, "failed");
        onFeedsChanged();
      },
    });
    this.#feeds.set(replica, feed);
  }

  /** While feeds are missing, the links stay open for the next attempts. */
  #closeSpareLinks(): void {
    if (this.#left.size === 0 || !this.areEnough) return;
    for (const replica of this.#left) this.#client.reader.links.closeUnused(replica);
    this.#left.clear();
  }

  #leave(replica: ReplicaId): void {
    this.#feeds.get(replica)?.close();
    if (!this.#feeds.delete(replica)) return;
    this.#left.add(replica);
    this.#listener.onLeft(replica);
  }
}
