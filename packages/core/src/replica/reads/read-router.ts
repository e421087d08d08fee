import type { Digest, ReplicaId, TimerId } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { rulesOf } from "../../kernel/rules.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import { reliesOnRealm } from "../../parameters.ts";
import { ReadRefusal } from "../../wire/clients/client-reads.ts";
import { type KeyAgreement, secretNumber } from "../../wire/clients/feed-keys.ts";
import { ReadAsk, ReadFollow, ReadShare } from "../../wire/clients/read-messages.ts";
import { VOUCHING_MEMBERS_MAX } from "../../wire/clients/unanimous-reads.ts";
import type { Message } from "../../wire/peers/messages.ts";
import { type OrderPosition, START } from "../base/order-position.ts";
import { type ClientRead, ReadTopic } from "../base/read-source.ts";
import { LIVE_TIME_TIMER, LIVE_TIMER, PUSH_TIMER, READ_TIMER, VOUCH_TIMER } from "../base/root-timers.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { CallerPart } from "../execution/invocation/caller-reads.ts";
import type { Schedule } from "../execution/time/schedule.ts";
import type { FailureTable } from "../state/failures/failure-table.ts";
import { CertifiedReads, type CertifiedReadsOptions } from "./certified/certified-reads.ts";
import { StateQueries } from "./gateway/state-queries.ts";
import { FeedPort } from "./live/feed-port.ts";
import { LiveFeeds } from "./live/live-feeds.ts";
import { LiveTime, type Ticks } from "./live/live-time.ts";
import { PreviousFeeds } from "./live/previous-feeds.ts";
import { SharedResults } from "./live/shared-results.ts";
import type { WatcherCount } from "./live/watcher-counts.ts";
import { type Progress, type ServedContext, ServedState } from "./served/served-state.ts";
import { BundleRunner } from "./unanimous/bundle-runner.ts";
import { isUnanimousMessage, UnanimousReads } from "./unanimous/unanimous-reads.ts";

/** What an operator sees of the state beside the service's data. */
export interface ExecutedParts {
  /** The last slot that has executed. */
  readonly slot: number;
  readonly events: Pick<ExecutionState["events"], "count" | "expired" | "read">;
  readonly schedule: Pick<Schedule, "size" | "following" | "commands"> | null;
  readonly failures?: Pick<FailureTable, "size" | "page" | "commands">;
  readonly attachments: ExecutionState["attachments"];
  readonly watched?: readonly WatcherCount[];
}

interface ReadContext extends Omit<ServedContext, "clientPolicy">, CertifiedReadsOptions {
  readonly runId?: number | undefined;
  readonly keyAgreement?: KeyAgreement | undefined;
}

interface Collaborators extends Progress {
  readonly ticks?: Ticks | undefined;
}

/**
 * All reads that need no slot (docs/design.md#reads). Passes each read of a client, message of a peer, timer and
 * step of the execution to the kinds of read that it concerns.
 */
export class ReadRouter {
  readonly served: ServedState;
  readonly results: SharedResults;
  readonly certified: CertifiedReads;
  /** Undefined if every read of the present needs a slot. */
  readonly unanimous: UnanimousReads | undefined;
  readonly live: LiveFeeds;
  /** The queries of this machine's gateway. */
  readonly queries: StateQueries;
  readonly #state: ExecutionState;
  /** Undefined if live queries that read the time need slots. */
  readonly #liveTime: LiveTime | undefined;
  /** Both are undefined if the replica has no key for feeds. */
  readonly #feedPort: FeedPort | undefined;
  readonly #previousFeeds: PreviousFeeds | undefined;

  constructor(context: ReadContext, state: ExecutionState, parts: Collaborators) {
    const { service, parameters = {}, hash } = context;
    this.#state = state;
    this.served = new ServedState(context, state, parts);
    this.#liveTime = this.#createLiveTime(context, parts.ticks);
    const { runner } = this.served;
    const timed = this.#liveTime && { time: this.#liveTime, runner };
    this.results = new SharedResults({ service, parameters, hash, runner, timed });
    this.certified = new CertifiedReads(context, state);
    this.unanimous = this.#createUnanimous(context);
    this.live = this.#createLive(context);
    this.#feedPort = this.#createFeedPort(context);
    this.#previousFeeds = this.#feedPort && new PreviousFeeds(this.live, this.#feedPort);
    this.queries = new StateQueries(this.served, this.results);
    state.users.listeners.add((key, isOnlyRenewed) => {
      if (!isOnlyRenewed) this.live.onKeyChanged(key);
    });
  }

  /** Null while the state is known to be out of date. */
  get executedParts(): ExecutedParts | null {
    if (!this.served.hasReached(START)) return null;
    const { events, time, attachments } = this.#state;
    const { pending: schedule, failures } = time.commands;
    const slot = this.served.finishedSlot;
    return { slot, events, schedule, failures, attachments, watched: this.live.counts };
  }

  /** Begins a client's read. Drivers must treat this call as an event. */
  open(read: ClientRead): void {
    const isOfPreviousFeed = read.topic === ReadTopic.Live || read.topic === ReadTopic.Push;
    if (read.topic === ReadTopic.Unanimous) this.openUnanimous([read]);
    else if (read.topic === ReadTopic.Feed && this.#feedPort) this.#feedPort.open(read);
    else if (isOfPreviousFeed && this.#previousFeeds) this.#previousFeeds.open(read);
    else this.certified.open(read);
  }

  /** Takes a client's message for one of its feeds. Drivers must treat this call as an event. */
  tellFeed(client: Digest, serial: number, message: Uint8Array): void {
    this.#feedPort?.receive(client, serial, message);
  }

  /** Like {@link open}, for reads with the topic `Unanimous` that have arrived together. */
  openUnanimous(reads: readonly ClientRead[]): void {
    if (this.unanimous !== undefined) this.unanimous.openAll(reads);
    else for (const read of reads) read.reply(ReadRefusal.Unsupported);
  }

  /** Forgets a read without a reply. Drivers must treat this call as an event. */
  cancel(read: ClientRead): void {
    this.certified.cancel(read);
    this.#feedPort?.cancel(read);
    this.#previousFeeds?.cancel(read);
  }

  /** Returns false for a message that concerns no read. */
  receive(from: ReplicaId, message: Message): boolean {
    if (message instanceof ReadAsk || message instanceof ReadFollow || message instanceof ReadShare)
      this.certified.receive(from, message);
    else if (isUnanimousMessage(message)) this.unanimous?.receive(from, message);
    else return false;
    return true;
  }

  /** Returns false for a timer that concerns no read. */
  expire(timer: TimerId): boolean {
    if (timer === READ_TIMER) this.certified.tick();
    else if (timer === VOUCH_TIMER) this.unanimous?.tick();
    else if (timer === LIVE_TIMER) this.live.tick();
    else if (timer === LIVE_TIME_TIMER) this.#liveTime?.step();
    else if (timer === PUSH_TIMER) this.live.endPause();
    else return false;
    return true;
  }

  onStatus(peer: ReplicaId): void {
    this.unanimous?.collector?.onStatus(peer);
  }

  onLinkDown(peer: ReplicaId): void {
    this.unanimous?.collector?.onLinkDown(peer);
    this.live.onLinkDown();
  }

  /** Called before each entry. Several slots can execute in one event, and live queries run at the end of each. */
  beforeEntry({ seq }: OrderPosition): void {
    if (seq > this.served.lastEntry.seq) this.live.proceed();
  }

  /** Called after each executed entry. */
  onExecuted(delivery: Delivery): void {
    this.certified.onExecuted();
    this.served.onExecuted(delivery);
    this.results.onExecuted();
    this.#liveTime?.onExecuted(delivery);
    this.unanimous?.onExecuted(delivery);
    this.live.onExecuted(delivery);
  }

  onCheckpoint(): void {
    this.results.onCheckpoint();
  }

  /** Called after a state transfer. */
  onInstalled(): void {
    this.unanimous?.onInstalled();
    this.results.onInstalled();
  }

  /** Continues the reads that wait for the execution. Must be called between entries. */
  proceed(): void {
    this.certified.proceed();
    this.queries.proceed();
    this.unanimous?.proceed();
    this.live.proceed();
  }

  #createUnanimous(context: ReadContext): UnanimousReads | undefined {
    const { self, faults, hash, outbox, port, jobs, callerOf, readCounts, runId } = context;
    if (runId === undefined) return undefined;
    const { served, results } = this;
    const { epoch, events, workLimiter } = this.#state;
    const { work, traits } = served.runner;
    const runner = { work, traits, runBorrowed: results.read.bind(results) };
    const vouches = mayVouch(context) && faults.n <= VOUCHING_MEMBERS_MAX;
    return new UnanimousReads(
      {
        self,
        faults,
        hash,
        outbox,
        port,
        jobs,
        callerOf,
        readCounts,
        runId,
        lastEntry: () => (epoch.hasEnded ? null : served.lastEntry),
        hasReached: (position) => served.hasReached(position),
        serves: (caller, bundle) => served.serves(caller, bundle),
        hasLongDeficit: (payer) => workLimiter.hasLongDeficit(payer),
      },
      vouches ? new BundleRunner(runner, events, hash, () => served.isOverdue) : undefined,
    );
  }

  /** The store's time follows rounds, so ticks would not move it. */
  #createLiveTime(context: ReadContext, ticks: Ticks | undefined): LiveTime | undefined {
    const { clock, parameters } = context;
    const { time } = this.#state;
    const hasTicks = rulesOf(parameters).liveTime && time.isAvailable && !time.hasElapsedTime;
    if (!hasTicks || clock === undefined || ticks?.proposesTicks !== true) return undefined;
    return new LiveTime(context, time, {
      clock,
      ticks,
      isWatched: () => Iterator.from(this.live.audiences).some(({ parts }) => parts & CallerPart.Time),
      onChanged: () => this.results.onTimeChanged(),
    });
  }

  #createFeedPort(context: ReadContext): FeedPort | undefined {
    const { hash, jobs, keyAgreement } = context;
    if (keyAgreement === undefined) return undefined;
    return new FeedPort(this.live, {
      hash,
      jobs,
      keyAgreement,
      mayVouch: mayVouch(context),
      actsAs: (key, expected) => this.#state.users.actsAs(key, expected),
    });
  }

  #createLive(context: ReadContext): LiveFeeds {
    const { hash, outbox, port, callerOf, keyAgreement } = context;
    const { served, results } = this;
    return new LiveFeeds({
      hash,
      outbox,
      port,
      callerOf,
      results,
      barriers: {
        polls: this.unanimous?.polls,
        drawSecret: (serial) => secretNumber(present(keyAgreement, "a replica with feeds has a key"), serial),
      },
      readerOf: (key) => (served.admits(key) ? served.runner.callerOf(key) : null),
      isServing: () => served.isCurrent,
      position: () => served.latestPosition,
      slots: () => ({ first: served.lastEntry.seq, last: served.finishedSlot }),
    });
  }
}

/** Whether a query's outcome outside the order is as good as an ordered one. */
function mayVouch({ parameters = {}, service }: ReadContext): boolean {
  return reliesOnRealm(parameters) && service.readsWithSlot?.verified !== true;
}
