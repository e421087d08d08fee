import type { Port } from "../../effects/port.ts";
import type { SlotRing } from "../../kernel/containers/slot-ring.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "../../kernel/ids.ts";
import { SLOT_BYTES, type Transit } from "../../kernel/transit.ts";
import { Arrival } from "../../kernel/transit-waits.ts";
import { type Proposal, Pull } from "../../wire/peers/messages.ts";
import type { AgreementContext } from "../agreement.ts";
import { pullPause } from "./pull-pause.ts";
import { PULL_TIMER } from "./timers.ts";

/** Maximum number of slots in one Pull and in its answer. */
const PULL_SLOTS_MAX = 64;
/** On measured links a range starts at this many slots, because an answer that is queued cannot be taken back. */
const PULL_SLOTS_MIN = 2;
/** Maximum number of stalled slots handled per tick, lowest first. */
const SLOTS_PER_TICK = 16;
/** A missing value is asked of this many peers, one at a time, before several peers are asked at once. */
const SINGLE_PULLS = 2;
/**
 * A value may take this many ticks to cross a link. Votes are repeated that much later while the primary is
 * sending, and an answer that needs them all is slow.
 */
const TRANSIT_TICKS = 4;

/** The fields of a slot that `CatchUp` uses. */
export interface WaitingSlot {
  readonly seq: SequenceNumber;
  /** Whether the slot is decided and its value has been reported to the layer above. */
  readonly delivered: boolean;
  /** Whether an undelivered slot waits for a value, and not only for votes. */
  readonly lacksValue: boolean;
  readonly proposal?: Pick<Proposal, "value"> | null;
  /**
   * Pull timer ticks for which the slot has been stalled. The protocol resets it when the slot progresses.
   */
  age: number;
}

/** The progress of an instance. */
export interface Progress<Slot extends WaitingSlot> {
  readonly slots: SlotRing<Slot>;
  /** Every slot up to this one is decided here. */
  readonly decided: SequenceNumber;
  /** The highest slot that is known to exist. */
  readonly known: SequenceNumber;
}

/** The protocol-specific messages for a slot that this replica or a peer is missing. */
export interface CatchUpRules<Slot extends WaitingSlot> {
  /**
   * Sends a peer this replica's messages for a slot, including the value if `values` is true. Returns the
   * size of the value sent, in bytes.
   */
  answer(to: ReplicaId, slot: Slot, values: boolean): number;
  /** Retransmits or requests messages for a slot that has been stalled for `age` ticks, at least one. */
  help(slot: Slot, age: number): void;
  /** Whether a slot's age leaves out the tick during which the replica first heard of the slot. */
  readonly countsWholeTicks?: boolean;
  /** The least time between ticks, if the protocol measures how long its slots take. */
  readonly retryDelay?: Micros;
  /** Whether the protocol needs the timer to keep running even if no slot is stalled. */
  readonly waiting?: boolean;
  /** Called on each tick, to retry the work for which `waiting` is true. */
  tick?(): void;
}

/** The rules of a whole instance. */
export interface InstanceRules<Slot extends WaitingSlot> extends CatchUpRules<Slot> {
  /** The replica that sends a slot's value without being asked. */
  leaderOf(seq: SequenceNumber): ReplicaId;
  /** Asks a peer by digest for the decided values from slot `first` on. Returns false if it has not asked. */
  fetchValues?(peer: ReplicaId, slots: SlotRing<Slot>, first: SequenceNumber): boolean;
}

/** The wait for the first undecided slot. */
interface Stall {
  readonly seq: SequenceNumber;
  arrival: Arrival | null;
  /** The number of times that the slot was pulled after a timeout. */
  pulls: number;
  ticksWithValue: number;
  /** Whether the last attempt asked by digest. */
  hasFetched?: boolean;
}

/**
 * Fetches messages that were lost in the normal case, and answers the Pulls of peers. Each instance has one
 * timer, which runs while a slot is undecided or `rules.waiting` is true. A slot's age is the number of the
 * timer's ticks for which the slot has waited. Votes overtake values, so a tick does not count while the value
 * of the first undecided slot can still be on its way (dqbft.md 8).
 */
export class CatchUp<Slot extends WaitingSlot> {
  readonly #context: AgreementContext;
  readonly #progress: Progress<Slot>;
  readonly #peersPerPull: number;
  readonly #rules: InstanceRules<Slot>;
  /** The highest slot that a peer has claimed to exist. */
  #claimedSlot: SequenceNumber = 0;
  /** The value of `#claimedSlot` when the timer started. Later slots may still be in transit. */
  #claimedAtTimerStart: SequenceNumber = 0;
  #knownAtTimerStart: SequenceNumber = 0;
  #decidedAtTimerStart: SequenceNumber = 0;
  #stall: Stall | null = null;
  /** The slots up to this one were proposed before the wait for the leader's bytes began. */
  #overdueUpTo: SequenceNumber = 0;
  /** The last slot of the range that was pulled most recently; 0 if no range is being pulled. */
  #pulledUpTo: SequenceNumber = 0;
  /** The most slots in the next range. Doubles with each complete answer, and halves at each tick that waits for a slow one. */
  #span: number = PULL_SLOTS_MAX;
  #answerTicks = 0;
  #isTimerSet = false;
  /** The number of consecutive ticks without a decision. */
  #ticksWithoutProgress = 0;
  /** Whether a slot was decided or the window moved since the last tick. */
  #hasProgressed = false;
  /** The peer to ask first for the next range, modulo n. */
  #firstPeer: number;

  /**
   * `witnesses` is the number of peers that must report a decision for it to be believed. That many peers are
   * asked for each range, and only the first of them for values.
   */
  constructor(
    context: AgreementContext,
    progress: Progress<Slot>,
    witnesses: number,
    rules: InstanceRules<Slot>,
  ) {
    this.#context = context;
    this.#progress = progress;
    this.#peersPerPull = witnesses;
    this.#rules = rules;
    // A returning replica is behind in all instances, and each asks another peer.
    this.#firstPeer = context.self + context.instance;
  }

  /** Starts the timer if a slot is waiting. */
  arm(): void {
    if (!this.#isTimerSet && this.#progress.decided < this.#lastWantedSlot()) this.start();
  }

  start(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#claimedAtTimerStart = this.#claimedSlot;
    this.#knownAtTimerStart = this.#progress.known;
    this.#decidedAtTimerStart = this.#progress.decided;
    const pause = pullPause(this.#context, this.#ticksWithoutProgress);
    this.#context.port.setTimer(PULL_TIMER, Math.max(pause, this.#rules.retryDelay ?? 0));
  }

  /**
   * Called when a slot is decided or the window moves. If the pulled range is complete, pulls the next range
   * without waiting for the timer. Stops the timer if nothing is missing.
   */
  progress(): void {
    this.#ticksWithoutProgress = 0;
    this.#hasProgressed = true;
    const { decided } = this.#progress;
    if (decided >= this.#claimedSlot) this.#pulledUpTo = 0;
    if (decided < this.#lastWantedSlot()) {
      if (this.#pulledUpTo > 0 && decided >= this.#pulledUpTo && !this.#awaitsState) {
        this.#span = Math.min(PULL_SLOTS_MAX, 2 * this.#span);
        this.#pullRange();
      }
      return this.arm();
    }
    if (!this.#isTimerSet || this.#rules.waiting === true) return;
    this.#context.port.cancelTimer(PULL_TIMER);
    this.#isTimerSet = false;
  }

  /**
   * Notes a peer's claim that slots up to `seq` exist. They are not pulled before the next tick, because they
   * may be in transit.
   */
  pursue(seq: SequenceNumber): void {
    this.#claimedSlot = Math.max(this.#claimedSlot, seq);
    this.arm();
  }

  /** Handles the pull timer. Returns false for any other timer. */
  onTimer(timer: TimerId): boolean {
    if (timer !== PULL_TIMER) return false;
    this.#isTimerSet = false;
    if (this.#awaitsState) this.#pulledUpTo = 0;
    else if (!this.#isInTransit()) this.#retry();
    if (this.#pulledUpTo > 0) this.#reportGap();
    this.#hasProgressed = false;
    this.#rules.tick?.();
    if (this.#rules.waiting === true) this.start();
    this.arm();
    return true;
  }

  /** Whether several values are missing while a state is being fetched, which probably covers them. */
  get #awaitsState(): boolean {
    const { decided } = this.#progress;
    if (this.#context.transit?.isFetchingState !== true || this.#lastWantedSlot() < decided + 2) return false;
    return this.#lacksValue(decided + 1) && this.#lacksValue(decided + 2);
  }

  /** Estimates the bytes of the missing values from the first value after them, so that a state transfer can be weighed against them. */
  #reportGap(): void {
    const { transit, instance } = this.#context;
    if (transit === undefined) return;
    const { decided, slots } = this.#progress;
    const later = this.#lacksValue(decided + 1) ? this.#laterSlotOf(this.#rules.leaderOf(decided + 1)) : null;
    if (later === null) return;
    const valueBytes = slots.find(later)?.proposal?.value?.bytes.length ?? 0;
    transit.missedBytes.set(instance, (later - decided - 1) * valueBytes);
  }

  /** Whether the value of the first undecided slot can still be on its way, to this replica or to other voters. */
  #isInTransit(): boolean {
    const { transit, faults } = this.#context;
    const stall = this.#currentStall();
    if (transit === undefined) return false;
    const leader = this.#rules.leaderOf(stall.seq);
    if (!this.#lacksValue(stall.seq)) {
      stall.ticksWithValue += 1;
      return stall.ticksWithValue <= TRANSIT_TICKS && transit.mayBeSending(leader);
    }
    if (stall.seq <= this.#pulledUpTo) {
      if (!this.#isArriving(transit, this.#firstPeer % faults.n)) return false;
      this.#answerTicks += 1;
      if (this.#answerTicks < TRANSIT_TICKS) return true;
      transit.slowAnswers += 1;
      this.#span = Math.max(PULL_SLOTS_MIN, this.#span >> 1);
      return true;
    }
    const later = this.#laterSlotOf(leader);
    const overdue = later ?? Math.max(this.#claimedAtTimerStart, this.#knownAtTimerStart);
    if (stall.arrival === null || later !== null) this.#overdueUpTo = overdue;
    return later === null && stall.seq <= overdue && this.#isArriving(transit, leader);
  }

  #isArriving(transit: Transit, sender: ReplicaId): boolean {
    const { self } = this.#context;
    const stall = this.#currentStall();
    if (sender === self) return false;
    stall.arrival ??= new Arrival(transit, sender, transit.credit * 2 ** stall.pulls);
    return stall.arrival.isPending();
  }

  /** The leader's next slot whose value is here. A leader's proposals arrive in order, so its earlier ones are lost. */
  #laterSlotOf(leader: ReplicaId): SequenceNumber | null {
    for (let seq = this.#progress.decided + 2; seq <= this.#lastWantedSlot(); seq += 1)
      if (!this.#lacksValue(seq) && this.#rules.leaderOf(seq) === leader) return seq;
    return null;
  }

  #currentStall(): Stall {
    const seq = this.#progress.decided + 1;
    if (this.#stall?.seq !== seq) this.#stall = { seq, arrival: null, pulls: 0, ticksWithValue: 0 };
    return this.#stall;
  }

  #lacksValue(seq: SequenceNumber): boolean {
    const slot = this.#progress.slots.find(seq);
    return slot === undefined || (!slot.delivered && slot.lacksValue);
  }

  /** Whether the leader of the first undecided slot has values waiting for this replica. */
  get #isLeaderSending(): boolean {
    return this.#context.transit?.isSending(this.#rules.leaderOf(this.#progress.decided + 1)) === true;
  }

  /** Whether single peers have failed so often that a value is asked of several at once. Busy links get every peer's turn first. */
  get #asksSeveral(): boolean {
    return this.#currentStall().pulls > (this.#isLeaderSending ? this.#context.faults.n : SINGLE_PULLS);
  }

  #retry(): void {
    if (!this.#hasProgressed) this.#ticksWithoutProgress += 1;
    // Give up after 2n ticks without progress: the peer's claim was wrong, or no replica has the slots.
    if (this.#ticksWithoutProgress > 2 * this.#context.faults.n) {
      this.#claimedSlot = 0;
      this.#claimedAtTimerStart = 0;
      this.#ticksWithoutProgress = 0;
    }
    const stall = this.#currentStall();
    const isLost = this.#knownAtTimerStart >= stall.seq && this.#lacksValue(stall.seq);
    if (isLost) this.#claimedSlot = Math.max(this.#claimedSlot, this.#knownAtTimerStart);
    const behind = isLost || this.#claimedAtTimerStart >= stall.seq;
    if (behind && (this.#pulledUpTo === 0 || !this.#hasProgressed)) {
      if (this.#pulledUpTo === 0 && this.#context.transit !== undefined) this.#span = PULL_SLOTS_MIN;
      stall.pulls += 1;
      stall.arrival = null;
      this.#overdueUpTo = Math.max(this.#overdueUpTo, stall.seq);
      this.#askAgain(stall);
    }
    this.#retryStalledSlots();
  }

  /** After a failed Pull, every other attempt asks by digest: a replica drops the proposals of a configuration that it does not know yet. */
  #askAgain(stall: Stall): void {
    const isDue = !stall.hasFetched && stall.seq <= this.#pulledUpTo;
    const peer = this.#firstPeer % this.#context.faults.n;
    stall.hasFetched = isDue && this.#rules.fetchValues?.(peer, this.#progress.slots, stall.seq) === true;
    if (!stall.hasFetched) this.#pullRange();
  }

  /**
   * Answers a peer's Pull, until the values exceed the bytes of one large slot. Slots up to the low watermark are
   * served from the log.
   */
  onPull(from: ReplicaId, pull: Pull): void {
    const { slots } = this.#progress;
    const last = Math.min(pull.last, pull.first + PULL_SLOTS_MAX - 1);
    const first = Math.max(pull.first, 1);
    const covered = Math.min(last, slots.low);
    if (first <= covered) this.#context.port.serveLog(from, first, covered, pull.values);
    let bytes = 0;
    for (let seq = Math.max(first, slots.low + 1); seq <= last; seq += 1) {
      const slot = slots.find(seq);
      if (slot !== undefined) bytes += this.#rules.answer(from, slot, pull.values);
      if (bytes > SLOT_BYTES) return;
    }
  }

  #retryStalledSlots(): void {
    const { decided, known, slots } = this.#progress;
    // An open connection loses nothing, so the votes for later slots queue behind those that have just arrived.
    if (this.#context.transit !== undefined && decided > this.#decidedAtTimerStart) return;
    const atTimerStart = Math.max(this.#claimedAtTimerStart, this.#knownAtTimerStart);
    const last = Math.min(known, slots.high, this.#rules.countsWholeTicks ? atTimerStart : known);
    const asksSeveral = this.#asksSeveral;
    let helped = 0;
    for (let seq = decided + 1; seq <= last && helped < SLOTS_PER_TICK; seq += 1) {
      const slot = slots.obtain(seq);
      if (slot.delivered) continue;
      helped += 1;
      const { age } = slot;
      slot.age += 1;
      // At age 0 its messages may still be in transit.
      if (age > 0 && (asksSeveral || !slot.lacksValue)) this.#rules.help(slot, age);
    }
  }

  /**
   * Pulls the next range from `#peersPerPull` peers, rotating after each failure. After more than f failures,
   * pulls a shorter range from all peers.
   */
  #pullRange(): void {
    const { faults, port, self } = this.#context;
    const { n, f } = faults;
    const all = this.#ticksWithoutProgress > f && this.#asksSeveral;
    const first = this.#progress.decided + 1;
    const last = this.#endOfRange(first, all ? SLOTS_PER_TICK : this.#span);
    const wasSlow = this.#answerTicks >= TRANSIT_TICKS;
    this.#answerTicks = 0;
    this.#pulledUpTo = last < first ? 0 : last;
    if (last < first) return;
    if (all) return port.broadcast(new Pull(first, last, true));
    this.#chooseFirstPeer(wasSlow);
    for (let i = 0, asked = 0; asked < this.#peersPerPull && i < n; i += 1) {
      const peer = (this.#firstPeer + i) % n;
      if (peer === self) continue;
      port.send(peer, new Pull(first, last, asked === 0 && this.#lacksValue(first)));
      asked += 1;
    }
  }

  /** A range has only slots that lack their values, or only slots that have them, and none that the leader may still be sending. */
  #endOfRange(first: SequenceNumber, span: number): SequenceNumber {
    const wanted = Math.min(this.#claimedSlot, first + span - 1, this.#progress.slots.high);
    const limit = this.#isLeaderSending ? Math.min(wanted, this.#overdueUpTo) : wanted;
    const lacksValues = this.#lacksValue(first);
    let last = first - 1;
    while (last < limit && this.#lacksValue(last + 1) === lacksValues) last += 1;
    return last;
  }

  /** Moves on after a failure or a slow answer, and past the peers that are not connected. */
  #chooseFirstPeer(wasSlow: boolean): void {
    const { self, faults, transit } = this.#context;
    if (wasSlow || this.#ticksWithoutProgress > 0) this.#firstPeer += 1;
    for (let i = 0; i < faults.n; i += 1) {
      const peer = this.#firstPeer % faults.n;
      if (peer !== self && transit?.links.of(peer).isUp !== false) return;
      this.#firstPeer += 1;
    }
  }

  #lastWantedSlot(): SequenceNumber {
    const { known, slots } = this.#progress;
    return Math.min(Math.max(known, this.#claimedSlot), slots.high);
  }
}

/**
 * Sends a proposal to a peer, provided that the proposal is signed and has its value. Returns the size of the
 * value sent, in bytes.
 */
export function sendProposal(port: Port, to: ReplicaId, proposal: Proposal | null): number {
  if (proposal === null || proposal.value === null || proposal.certificate.length === 0) return 0;
  port.send(to, proposal);
  return proposal.value.bytes.length;
}
