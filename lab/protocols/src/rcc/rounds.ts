import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Delivery, OrdererSuperior } from "@destiny/core/ordering/orderer";
import type { Hash, Value } from "@destiny/core/wire/value";
import { fillerOf, matters } from "./contribution.ts";
import { Lane, type Round } from "./lane.ts";
import { encodePart, type RccPart } from "./part.ts";
import { shuffled } from "./round-order.ts";

export interface RoundsOptions {
  readonly n: number;
  readonly hash: Hash;
  /** A checkpoint is due after this many rounds, or after `slotsPerCheckpoint` slots of any one instance. */
  readonly checkpointPeriod: number;
  readonly slotsPerCheckpoint: number;
  /** The rest of the replica, which supplies the requests and executes them once they are ordered. */
  readonly superior: Pick<
    OrdererSuperior,
    "assign" | "checkpoint" | "isCheckpointDue" | "awaitsCheckpoint"
  > & {
    readonly execute: (delivery: Delivery, slot: SequenceNumber) => void;
  };
}

/**
 * Slots of one instance after which a checkpoint is due. A quarter of the window leaves the instance room to
 * continue at full speed until the checkpoint is stable (rcc.md 6).
 */
export function slotsPerCheckpoint(window: number): number {
  return Math.max(1, Math.floor(window / 4));
}

/** An instance's contribution to the round that executes next, and the slot in which it was decided. */
interface Turn {
  readonly instance: ReplicaId;
  readonly slot: SequenceNumber;
  readonly value: Value;
}

/**
 * Executes rounds in order. A round executes once every instance has decided its value for that round (rcc.md
 * 3 and 4).
 */
export class Rounds {
  readonly #options: RoundsOptions;
  readonly #lanes: readonly Lane[];
  /** Number of executed rounds. A round that every instance skips with an earlier filler is not counted. */
  #executed: SequenceNumber = 0;
  /** The last round in which an accepted proposal of any instance has something to execute. */
  #goal: Round = 0;
  /** The last round in which a decided slot of any instance has something to execute. */
  #decidedGoal: Round = 0;
  /** The instance whose next slot is undecided and blocks execution; null if none is known to block. */
  #blockingInstance: ReplicaId | null = null;
  /** The position of the last checkpoint taken, stable or not. It is the same at all correct replicas. */
  #checkpoint: { readonly seq: SequenceNumber; readonly cut: readonly SequenceNumber[] };

  constructor(options: RoundsOptions) {
    this.#options = options;
    this.#lanes = Array.from({ length: options.n }, () => new Lane());
    this.#checkpoint = { seq: 0, cut: this.cut };
  }

  get executed(): SequenceNumber {
    return this.#executed;
  }

  /** Last executed slot of every instance. */
  get cut(): readonly SequenceNumber[] {
    return this.#lanes.map((lane) => lane.cut);
  }

  /**
   * The last round in which any instance has proposed something to execute. Every instance must propose
   * values up to this round.
   */
  get goal(): Round {
    return this.#goal;
  }

  /** Like {@link goal}, but counting only decided slots. */
  get decidedGoal(): Round {
    return this.#decidedGoal;
  }

  lane(instance: ReplicaId): Lane {
    return present(this.#lanes[instance], "the instance must exist in this cluster");
  }

  accept(instance: ReplicaId, seq: SequenceNumber, value: Value): void {
    const lane = this.lane(instance);
    lane.accept(seq, value);
    this.#goal = Math.max(this.#goal, lane.accepted.goal);
  }

  decide(instance: ReplicaId, seq: SequenceNumber, value: Value): void {
    const lane = this.lane(instance);
    lane.decide(seq, value);
    this.#goal = Math.max(this.#goal, lane.accepted.goal);
    this.#decidedGoal = Math.max(this.#decidedGoal, lane.decided.goal);
  }

  /** Executes rounds until one has an undecided contribution. */
  run(): void {
    while (this.#blockingInstance === null || this.lane(this.#blockingInstance).next !== null) {
      const turns = this.#collectContributions();
      if (turns === null || this.#options.superior.awaitsCheckpoint?.()) return;
      this.#execute(turns);
    }
  }

  /** Encodes RCC's part of the replicated state. Call only directly after the end of a round. */
  snapshot(): Uint8Array {
    return encodePart({
      executed: this.#executed,
      cut: this.cut,
      rounds: this.#lanes.map(({ round }) => round),
    });
  }

  /** Resumes from a checkpoint's state, at startup or after a state transfer. */
  restore({ executed, cut, rounds }: RccPart): void {
    this.#executed = executed;
    this.#checkpoint = { seq: executed, cut };
    for (const [instance, lane] of this.#lanes.entries())
      lane.restart(cut[instance] ?? 0, rounds[instance] ?? 1);
    this.#blockingInstance = null;
  }

  /**
   * The contributions to the next round. If one is undecided, records its instance in `#blockingInstance` and
   * returns null.
   */
  #collectContributions(): readonly Turn[] | null {
    this.#blockingInstance = null;
    let round = Number.POSITIVE_INFINITY;
    for (const lane of this.#lanes) round = Math.min(round, lane.round);
    const turns: Turn[] = [];
    for (const [instance, lane] of this.#lanes.entries()) {
      if (lane.round !== round) continue;
      const value = lane.next;
      if (value === null) {
        this.#blockingInstance = instance;
        return null;
      }
      turns.push({ instance, slot: lane.cut + 1, value });
    }
    return turns;
  }

  #execute(turns: readonly Turn[]): void {
    const { hash, superior } = this.#options;
    const digests = turns.map(({ value }) => value.digest);
    const seq = this.#executed + 1;
    for (const { instance } of turns) this.lane(instance).pass();
    const contributions = turns.filter(({ value }) => matters(value));
    for (const [entry, { instance, slot, value }] of shuffled(contributions, digests, hash).entries()) {
      const filler = fillerOf(value);
      if (filler === null) superior.execute({ seq, entry, coordinator: instance, value }, slot);
      else for (const move of filler.moves) superior.assign(move);
    }
    this.#executed = seq;
    this.#considerCheckpoint();
  }

  #considerCheckpoint(): void {
    const { checkpointPeriod, slotsPerCheckpoint, superior } = this.#options;
    const { seq, cut } = this.#checkpoint;
    const isDue =
      superior.isCheckpointDue() ||
      this.#executed - seq >= checkpointPeriod ||
      this.#lanes.some((lane, instance) => lane.cut - (cut[instance] ?? 0) >= slotsPerCheckpoint);
    if (!isDue) return;
    this.#checkpoint = { seq: this.#executed, cut: this.cut };
    superior.checkpoint(this.#executed, this.snapshot());
  }
}
