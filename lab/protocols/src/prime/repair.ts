import type { Port } from "@destiny/core/effects/port";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { peersOf, type ReplicaId, type SequenceNumber } from "@destiny/core/kernel/ids";
import type { Transit } from "@destiny/core/kernel/transit";
import { Postponement } from "@destiny/core/kernel/transit-waits";
import { covers, type Numbers, numberOf } from "./eligibility.ts";
import { ACKS_MAX, type BatchAck, type BatchName, PrimeAcks, PrimePull } from "./messages.ts";
import type { PreOrdering } from "./pre-ordering.ts";
import type { Summaries } from "./summaries.ts";

/** Maximum number of own batches retransmitted in one tick. */
const RESENT_MAX = 4;
/** Maximum number of batches per coordinator in the answer to one pull request. */
const ANSWERED_MAX = 32;
/** Byte budget for the batches that answer one pull request. The last batch may exceed it. */
const ANSWER_BYTES_MAX = 1_048_576;
/**
 * Longest retry interval, in ticks. Retries occur after 2, 4, 8 and 16 ticks without progress, then every 16.
 * The first tick is skipped because the wait may have begun just before it.
 */
const SLOWEST = 16;
/** Ticks after which a coordinator abandons a number for which a peer has acknowledged a different batch. */
const DISPUTE_TICKS = 8;
/** While batches wait for links, this many ticks are skipped for each one that counts. */
const SKIPPED_TICKS = 7;

export interface RepairOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly port: Port;
  readonly ports: readonly Port[];
  readonly preOrdering: PreOrdering;
  readonly summaries: Summaries;
  /** By coordinator: the last batch that a decided slot makes eligible. */
  readonly ordered: () => Numbers;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
}

/**
 * Retransmits this replica's batches and summary, and pulls missing batches. Messages may be lost, and a
 * faulty coordinator may send a batch to only some replicas (prime.md 7).
 */
export class Repair {
  readonly #options: RepairOptions;
  readonly #peers: readonly ReplicaId[];
  /** By coordinator: the batch number reached at the last tick, and (`#ages`) the ticks stalled there. */
  #reached: Numbers = [];
  readonly #ages: number[];
  #ordered: Numbers = [];
  #orderAge = 0;
  /**
   * By coordinator: which peers are asked for batches next. With one shared position, two pulls that
   * alternate could each ask the same peers every time.
   */
  readonly #turns = new Map<ReplicaId, number>();
  readonly #postponement = new Postponement(SKIPPED_TICKS);

  constructor(options: RepairOptions) {
    this.#options = options;
    this.#peers = peersOf(options.self, options.faults.n);
    this.#ages = new Array<number>(options.faults.n).fill(0);
  }

  /** Runs one repair tick. `last` is this replica's newest batch. Returns whether another tick is needed. */
  tick(last: SequenceNumber): boolean {
    const { self, preOrdering, ordered, transit } = this.#options;
    if (this.#postponement.skips(transit?.isAnySending)) return true;
    const { reached } = preOrdering;
    const goal = this.#goal();
    const isBehind = goal.map((number, coordinator) => number > numberOf(reached, coordinator));
    isBehind[self] ||= last > numberOf(reached, self);
    for (const [coordinator, number] of reached.entries()) {
      const age = number === this.#reached[coordinator] ? (this.#ages[coordinator] ?? 0) : 0;
      this.#ages[coordinator] = isBehind[coordinator] === true ? age + 1 : 0;
    }
    this.#reached = reached;
    if (last > numberOf(reached, self) && isTurn(this.#ages[self] ?? 0)) this.#resend(last);
    this.#ask(goal);
    const isOrdered = covers(ordered(), reached);
    if (!isOrdered) this.#remind();
    return !isOrdered || isBehind.includes(true);
  }

  /**
   * Whether this replica's next batch appears impossible to certify: it has stalled, and a peer vouches for a
   * different batch with its number, sent before this replica lost its log. `start` is this replica's first
   * batch number that is not abandoned.
   */
  isDisputed(start: SequenceNumber): boolean {
    const { self, preOrdering } = this.#options;
    const stream = preOrdering.streams[self];
    const next = (stream?.reached ?? 0) + 1;
    if (next < start || (this.#ages[self] ?? 0) < DISPUTE_TICKS) return false;
    return stream?.find(next)?.isDisputed === true;
  }

  /**
   * Answers a pull with acknowledgements, and with the batches if they are wanted. Only one entry per
   * coordinator is served, which is all that a correct peer sends, so the acknowledgements fit into one
   * message.
   */
  onPull(from: ReplicaId, { wanted, values }: PrimePull): void {
    const { faults, port, ports, preOrdering } = this.#options;
    const countMax = Math.min(ANSWERED_MAX, Math.floor(ACKS_MAX / faults.n));
    const firstWanted = new Map(wanted.map(({ coordinator, number }) => [coordinator, number]));
    const acks: BatchAck[] = [];
    let room = values ? ANSWER_BYTES_MAX : 0;
    for (const [coordinator, number] of firstWanted) {
      for (const slot of preOrdering.streams[coordinator]?.from(number, countMax) ?? []) {
        acks.push(...slot.ownAcks(coordinator));
        if (room <= 0 || slot.batch === null) continue;
        ports[coordinator]?.send(from, slot.batch);
        room -= slot.batch.value.bytes.length;
      }
    }
    if (acks.length > 0) port.send(from, new PrimeAcks(acks));
  }

  /** By coordinator: the highest batch number that a summary reports or a decided slot needs. */
  #goal(): Numbers {
    const { summaries, ordered } = this.#options;
    const goal = [...ordered()];
    for (const { reached } of summaries.rows) {
      for (const [coordinator, number] of reached.entries()) {
        if (number > (goal[coordinator] ?? 0)) goal[coordinator] = number;
      }
    }
    return goal;
  }

  /** Retransmits this replica's uncertified batches to the peers that have not acknowledged them. */
  #resend(last: SequenceNumber): void {
    const { self, ports, preOrdering } = this.#options;
    const stream = preOrdering.streams[self];
    const first = (stream?.reached ?? 0) + 1;
    for (let number = first; number <= last && number < first + RESENT_MAX; number += 1) {
      const slot = stream?.find(number);
      if (slot === undefined || slot.acknowledged === null || slot.certified !== null) continue;
      for (const peer of this.#peers) {
        if (!slot.isAcknowledgedBy(peer)) ports[self]?.send(peer, slot.acknowledged);
      }
    }
  }

  /**
   * Asks all peers for their acknowledgements of missing batches, and a few peers for the batches too. The
   * longer the wait, the more peers are asked for batches, up to f + 1, which include a correct one.
   */
  #ask(goal: Numbers): void {
    const { faults, port, preOrdering, ordered } = this.#options;
    const wanted: BatchName[] = [];
    let oldest = { coordinator: 0, age: 0 };
    for (const [coordinator, age] of this.#ages.entries()) {
      const reached = preOrdering.streams[coordinator]?.reached ?? 0;
      const isNeeded = numberOf(ordered(), coordinator) > reached;
      if (numberOf(goal, coordinator) <= reached || !(isTurn(age) || (isNeeded && age > 1))) continue;
      wanted.push({ coordinator, number: reached + 1 });
      if (age > oldest.age) oldest = { coordinator, age };
    }
    if (wanted.length === 0) return;
    const sources = Math.min(oldest.age - 1, faults.oneCorrect);
    const turn = this.#turns.get(oldest.coordinator) ?? 0;
    for (const [i, peer] of this.#peers.entries()) {
      const rank = (i + turn) % this.#peers.length;
      port.send(peer, new PrimePull({ wanted, values: rank < sources }));
    }
    this.#turns.set(oldest.coordinator, turn + sources);
  }

  /** Rebroadcasts this replica's summary while ordering makes no progress, in case the summary was lost. */
  #remind(): void {
    const { self, port, summaries, ordered } = this.#options;
    const isStuck = covers(this.#ordered, ordered());
    this.#ordered = ordered();
    this.#orderAge = isStuck ? this.#orderAge + 1 : 0;
    const own = summaries.of(self);
    if (own !== undefined && isTurn(this.#orderAge)) port.broadcast(own);
  }
}

function isTurn(age: number): boolean {
  return age > 1 && (age % SLOWEST === 0 || (age < SLOWEST && (age & (age - 1)) === 0));
}
