import { type Durations, durationsOf } from "./durations.ts";
import type { FaultModel } from "./fault-model.ts";
import { QUEUE_MICROS, RATE_MICROS } from "./flow.ts";
import { type InstanceId, type Micros, peersOf, type ReplicaId } from "./ids.ts";
import { LongEntries } from "./long-entries.ts";
import { BATCH_BYTES_MIN, chunkBytesMinOf, type LinkState, type PeerLinks } from "./peer-links.ts";

/** Bulk that stays unacknowledged for this time is a backlog. */
const BACKLOG_MICROS = 600_000;
/** A backlog is remembered for this time, as callers often send in rounds. */
const BACKLOG_MEMORY_MICROS = 5_000_000;
/** The measurements of all links are read at most once in this time. */
const SURVEY_MICROS: Micros = 200_000;
/** A link is far slower than the others if its bulk has waited this many times as long as theirs, plus SLOWER_MICROS. */
const SLOWER_FACTOR = 3;
const SLOWER_MICROS = 250_000;
/** An agreement waits for busy processors this many more times than a round trip: to verify, to sign and to sync. */
const LOAD_DELAYS = 4;
/** Links are long from this round trip on. Processors have spare time while load causes at most this fraction of it. */
const LONG_LINKS = { micros: 20_000, loadShare: 1 / 8 };
/**
 * A link's best rate fades over about this time, so a network that has become slower is judged by its new
 * rates.
 */
const PEAK_MICROS: Micros = 300_000_000;
/** A leader must send at this fraction of the best rates that links have shown. */
const PEAK_FRACTION_MIN = 1 / 8;
/** The bytes of a slot with the largest request. */
export const SLOT_BYTES = 1_048_576;
/** Any link carries this many bytes without a notable delay. */
const BURST_BYTES = 16_384;
const BATCH_SECONDS_MAX = 8;

/** The bulk that one peer sends to this replica. */
interface Inflow {
  receivedBytes: number;
  /** The time until which the bytes so far keep up the least rate. */
  movesUntil: Micros;
  /** When the peer's last backlog was first and last seen to move. */
  firstSeenAt: Micros;
  lastSeenAt: Micros;
  isSending: boolean;
  /** `receivedBytes` at the last survey. */
  surveyedBytes: number;
  /** The recent bytes per second, and their highest value. */
  rate: number;
  peakRate: number;
}

/**
 * Tells from the driver's measurements whether a delay may be due to bytes in transit (dqbft.md 8). A figure
 * about the whole cluster is one that f + 1 links reach, so faulty peers cannot raise it. A caller must limit
 * how long it believes a figure about one peer.
 */
export class Transit {
  readonly links: PeerLinks;
  readonly durations: Durations;
  readonly longEntries: LongEntries;
  /** For this long, one peer is believed that a message is on its way. */
  readonly credit: Micros;
  readonly #self: ReplicaId;
  readonly #faults: FaultModel;
  /** A peer that delivers less of its announced bulk than a chunk in a second does not count as sending. */
  readonly #rateMin: number;
  readonly #inflows = new Map<ReplicaId, Inflow>();
  #surveyedAt: Micros = Number.NEGATIVE_INFINITY;
  #senderCount = 0;
  #backloggedUntil: Micros = Number.NEGATIVE_INFINITY;
  /** The best rate that f + 1 links have reached together, in either direction. */
  #peakRate = 0;
  /** The best sum of all links' rates, in either direction. No peer can lower it below what the others carry. */
  #capacity = 0;
  #crowdedUntil: Micros = Number.NEGATIVE_INFINITY;
  /**
   * While links are full, the whole seconds in which a coordinator sends a full batch of the smallest size to
   * all peers; otherwise 1. Correct replicas are some batches apart, so limits on their lag are multiples of it.
   */
  batchSeconds = 1;
  /** The recent bytes of bulk per second from all peers. */
  inflowRate = 0;
  /** The same between the last two surveys, if both found this replica's link crowded; otherwise 0. */
  crowdedRate = 0;
  /** The estimated bytes of the values that each instance is pulling. Its reader clears the map. */
  readonly missedBytes: Map<InstanceId, number> = new Map();
  /** The round trip of urgent messages, with the delays of busy processors. */
  roundTrip: Micros = 0;
  /** The round trip without load; 0 if unknown. */
  idleRoundTrip: Micros = 0;
  /** The part of the round trip that is due to load. A peak fades over about a second. */
  loadDelay: Micros = 0;
  /** The least time after which a vote or a question is repeated. */
  retryDelay: Micros = 0;
  /** Whether this replica's own bulk waited in queues at the last survey. */
  isQueueing = false;
  /** The total time for which surveys have found bulk waiting for f + 1 peers, or at a quorum of peers. */
  fullMicros: Micros = 0;
  /** Whether this replica has recently had a backlog for f + 1 peers, be it due to links or to processors. */
  isBacklogged = false;
  /** How often an answer with missed values was found to be still arriving. Its reader resets the count. */
  slowAnswers = 0;
  /**
   * Whether a state transfer is making progress, or waits for the next checkpoint. The checkpointer sets it.
   */
  isFetchingState = false;

  constructor(self: ReplicaId, faults: FaultModel, links: PeerLinks, suspicionDelay: Micros) {
    this.durations = durationsOf(suspicionDelay);
    this.longEntries = new LongEntries(suspicionDelay);
    this.credit = 2 * suspicionDelay;
    this.#self = self;
    this.#faults = faults;
    this.links = links;
    this.#rateMin = chunkBytesMinOf(faults.n - 1);
  }

  /**
   * Reads all links, unless that has just been done. Called in every status period, and by the questions
   * below.
   */
  survey(): void {
    const now = this.links.now();
    const elapsed = now - this.#surveyedAt;
    if (elapsed < SURVEY_MICROS) return;
    const sendersBefore = this.#senderCount;
    const weight = Math.min(1, elapsed / RATE_MICROS);
    const fading = PEAK_MICROS / (PEAK_MICROS + elapsed);
    const rates: number[] = [];
    let totalRate = 0;
    let backlogs = 0;
    this.#surveyedAt = now;
    this.#senderCount = 0;
    const states: LinkState[] = [];
    for (const peer of peersOf(this.#self, this.#faults.n)) {
      const link = this.links.of(peer);
      const inflow = this.#observe(peer, link, now);
      if (inflow.isSending) this.#senderCount += 1;
      const rate = ((link.receivedBytes - inflow.surveyedBytes) * 1e6) / elapsed;
      inflow.surveyedBytes = link.receivedBytes;
      inflow.rate += weight * (rate - inflow.rate);
      inflow.peakRate = Math.max(fading * inflow.peakRate, inflow.rate);
      totalRate += rate;
      rates.push(Math.max(inflow.rate, link.rate));
      if (link.queueDelay > BACKLOG_MICROS) backlogs += 1;
      states.push(link);
    }
    this.#peakRate = Math.max(fading * this.#peakRate, this.#confirmed(rates));
    this.inflowRate += weight * (totalRate - this.inflowRate);
    this.crowdedRate = Math.min(sendersBefore, this.#senderCount) > this.#faults.f ? totalRate : 0;
    if (backlogs >= this.#faults.oneCorrect) this.#backloggedUntil = now + BACKLOG_MEMORY_MICROS;
    this.isBacklogged = now < this.#backloggedUntil;
    this.#noteDelays(states, elapsed);
    this.#noteCapacity(states, fading, now);
  }

  #noteCapacity(states: readonly LinkState[], fading: number, now: Micros): void {
    const outflowRate = states.reduce((sum, { rate }) => sum + rate, 0);
    this.#capacity = Math.max(fading * this.#capacity, this.inflowRate, outflowRate);
    if (this.#senderCount >= this.#faults.oneCorrect) this.#crowdedUntil = now + BACKLOG_MEMORY_MICROS;
    const seconds = Math.ceil((BATCH_BYTES_MIN * states.length) / this.#capacity);
    this.batchSeconds =
      this.isBacklogged || now < this.#crowdedUntil ? Math.min(BATCH_SECONDS_MAX, seconds) : 1;
  }

  #noteDelays(states: readonly LinkState[], elapsed: Micros): void {
    const { timeout } = this.durations;
    const connected = states.filter(({ isUp }) => isUp);
    const roundTrips = connected.map(({ roundTrip }) => roundTrip);
    const queueDelays = states.map((link) => Math.max(0, link.queueDelay - link.roundTrip));
    const loadDelay = Math.min(timeout, this.#confirmed(connected.map((link) => link.loadDelay ?? 0)));
    this.loadDelay = Math.max(loadDelay, (this.loadDelay * RATE_MICROS) / (RATE_MICROS + elapsed));
    // Votes overtake a backlog. But a view change is long, and its early repeats would fill a thin link.
    const queueDelay = Math.min(this.batchSeconds * BACKLOG_MICROS, this.#confirmed(queueDelays));
    this.roundTrip = Math.min(timeout, this.#confirmed(roundTrips));
    this.idleRoundTrip = this.#confirmed(connected.map((link) => link.roundTrip - (link.loadDelay ?? 0)));
    this.retryDelay = 2 * this.roundTrip + queueDelay;
    this.isQueueing = queueDelay > QUEUE_MICROS.link || this.links.areSaturated;
    if (queueDelay > QUEUE_MICROS.link || this.#senderCount >= this.#faults.quorum)
      this.fullMicros += Math.min(elapsed, 2 * SURVEY_MICROS);
  }

  /** Whether a correct peer has bulk waiting for this replica. */
  get isCrowded(): boolean {
    this.survey();
    return this.#senderCount >= this.#faults.oneCorrect;
  }

  /** The peers from which bulk has arrived in about the last second. */
  get recentSenders(): ReplicaId[] {
    return [...this.#inflows].flatMap(([peer, { rate }]) => (rate >= this.#rateMin ? [peer] : []));
  }

  get isAnySending(): boolean {
    this.survey();
    return this.#senderCount > 0 || this.isQueueing;
  }

  /**
   * Whether a peer has bulk waiting for this replica, and delivers it. Of this replica: whether its own bulk
   * waits.
   */
  isSending(replica: ReplicaId): boolean {
    if (replica !== this.#self)
      return this.#observe(replica, this.links.of(replica), this.links.now()).isSending;
    this.survey();
    return this.isQueueing;
  }

  /**
   * Whether a replica may still be sending to a quorum, which may need twice as long for its bulk as this
   * replica did.
   */
  mayBeSending(replica: ReplicaId): boolean {
    if (this.isSending(replica)) return true;
    const inflow = this.#inflows.get(replica);
    if (inflow === undefined || this.links.of(replica).incomingBytes > 0) return false;
    return this.links.now() - inflow.lastSeenAt < inflow.lastSeenAt - inflow.firstSeenAt;
  }

  /**
   * Whether a leader, which has decided nothing for `stalled`, is far slower than f + 1 links or its own link
   * have been. It either sends below a fraction of that rate, or has had the time for a large slot at that
   * share. On a crowded link the delay may be this replica's.
   */
  isTrickling(leader: ReplicaId, stalled: Micros): boolean {
    const inflow = this.isCrowded ? undefined : this.#inflows.get(leader);
    if (inflow === undefined) return false;
    const dueRate = PEAK_FRACTION_MIN * Math.max(this.#peakRate, inflow.peakRate);
    return (inflow.isSending && inflow.rate < dueRate) || (stalled * dueRate) / 1e6 > SLOT_BYTES;
  }

  /**
   * Whether a peer is sending at a quarter of the mean rate of all senders, or without a crowd, of the best rate
   * that f + 1 links have reached.
   */
  keepsPace(peer: ReplicaId): boolean {
    if (peer === this.#self) return true;
    const usual = this.isCrowded ? this.inflowRate / this.#senderCount : this.#peakRate;
    return this.isSending(peer) && (this.#inflows.get(peer)?.rate ?? 0) >= usual / 4;
  }

  /** Whether bulk waits on f + 1 links of this replica, in one of the two directions. */
  get areLinksFull(): boolean {
    return this.isCrowded || this.isQueueing;
  }

  /** The time that load adds to a step of an agreement. */
  get stepDelay(): Micros {
    return LOAD_DELAYS * this.loadDelay;
  }

  /** Whether links or processors are so busy that the latency of every coordinator varies. */
  get isLoaded(): boolean {
    return this.areLinksFull || this.isBacklogged || this.loadDelay > QUEUE_MICROS.link;
  }

  /** Whether the last survey has found long links, and neither queues nor busy processors. */
  get isLimitedByDistance(): boolean {
    if (this.roundTrip < LONG_LINKS.micros || this.isQueueing || this.isBacklogged) return false;
    return this.loadDelay <= LONG_LINKS.loadShare * this.roundTrip;
  }

  /** The time that these bytes need at the best rate that f + 1 links have reached. */
  timeFor(bytes: number): Micros {
    return bytes <= BURST_BYTES ? 0 : ((bytes - BURST_BYTES) * 1e6) / Math.max(this.#rateMin, this.#peakRate);
  }

  /** Whether this replica's bulk waits far longer for a peer than for all but f peers. */
  isFarSlower(peer: ReplicaId): boolean {
    const { queueDelay } = this.links.of(peer);
    // Where all links are that thin, a correct peer with more to send or receive falls far behind.
    if (queueDelay < SLOWER_MICROS || this.batchSeconds > 1) return false;
    const usual = this.#confirmed(
      peersOf(this.#self, this.#faults.n).map((each) => this.links.of(each).queueDelay),
    );
    return queueDelay > SLOWER_FACTOR * Math.max(usual, this.roundTrip) + SLOWER_MICROS;
  }

  #observe(peer: ReplicaId, { receivedBytes, incomingBytes }: LinkState, now: Micros): Inflow {
    let inflow = this.#inflows.get(peer);
    if (inflow === undefined) {
      inflow = {
        receivedBytes: 0,
        movesUntil: 0,
        firstSeenAt: 0,
        lastSeenAt: 0,
        isSending: false,
        surveyedBytes: 0,
        rate: 0,
        peakRate: 0,
      };
      this.#inflows.set(peer, inflow);
    }
    // A sender may pause for one period of its rate, as TCP does after repeated losses.
    const longestPause = RATE_MICROS + 2 * this.roundTrip;
    const earned = ((receivedBytes - inflow.receivedBytes) * 1e6) / this.#rateMin;
    inflow.receivedBytes = receivedBytes;
    inflow.movesUntil = Math.min(
      now + longestPause,
      Math.max(inflow.movesUntil, now - RATE_MICROS / 2) + earned,
    );
    const isSending = incomingBytes > 0 && now < inflow.movesUntil;
    if (isSending && !inflow.isSending) inflow.firstSeenAt = now;
    if (isSending) inflow.lastSeenAt = now;
    inflow.isSending = isSending;
    return inflow;
  }

  /** The figure that a correct peer's link reaches. A peer without a figure counts among the f faulty ones. */
  #confirmed(figures: Micros[]): Micros {
    const missing = this.#faults.n - 1 - figures.length;
    return Math.ceil(figures.sort((a, b) => b - a)[this.#faults.f - missing] ?? 0);
  }
}
