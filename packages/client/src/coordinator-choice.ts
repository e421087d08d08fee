import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import type { Coordination } from "./coordination.ts";
import type { Links } from "./links.ts";

/** How long links stay open for a trial of another coordinator, which begins with the next timed reply. */
const SEEK_MICROS: Micros = 10_000_000;

/** Whom a client would rather have than the coordinator that serves it: one that it was told to prefer, or a faster one. */
export class CoordinatorChoice {
  readonly #coordination: Coordination;
  readonly #links: Links;
  readonly #comparison: Comparison | null;
  #preferred: ReplicaId | null = null;
  #seeksUntil: Micros = 0;

  constructor(coordination: Coordination, links: Links, comparison: Comparison | null) {
    this.#coordination = coordination;
    this.#links = links;
    this.#comparison = comparison;
  }

  /** Whether links to other replicas than the coordinator are needed for a move. */
  isChoosing(now: Micros): boolean {
    return this.#preferred !== null || now < this.#seeksUntil;
  }

  prefer(replica: ReplicaId): void {
    this.#preferred = replica;
    this.#links.dial(replica);
  }

  /** The coordinator asks for fewer clients. */
  crowded(): void {
    this.#comparison?.crowded();
  }

  /** A request that was sent then has its reply now. */
  answered(sentAt: Micros, now: Micros): void {
    const { coordinator } = this.#coordination;
    if (coordinator === null || this.#comparison === null) return;
    const advice = this.#comparison.answered(coordinator, sentAt, now);
    if (advice === "another") this.#seeksUntil = now + SEEK_MICROS;
    if (advice === "another") this.#tryAnother(this.#comparison);
    else if (advice !== null) this.prefer(advice);
  }

  /** Whom to move to now; null to stay. Said once. */
  take(): ReplicaId | null {
    const { coordinator } = this.#coordination;
    const next = this.#preferred;
    if (next === null || coordinator === null || !this.#links.isUp(next)) return null;
    this.#preferred = null;
    return next === coordinator || !this.#coordination.mayChoose(next) ? null : next;
  }

  #tryAnother(comparison: Comparison): void {
    const may = (replica: ReplicaId): boolean => {
      return this.#links.isUp(replica) && this.#coordination.mayChoose(replica);
    };
    const next = this.#coordination.successor(may, comparison.tried);
    // Until there are links to the others, we stay.
    if (next === undefined) return this.#links.dialAll();
    comparison.try(next);
    this.#preferred = next;
  }
}

/** Who answers faster and is not crowded is not compared with others: it would gain little, and a busy machine delays any answer. */
const SLOW: Micros = 500_000;
/** Replies that are timed before a coordinator is judged, one after the other: what is slow for a moment is not slow. */
const SAMPLES = 3;
/** So long passes after a comparison before the next one, and twice as long each time that the other was no better. */
const REST_MIN: Micros = 30_000_000;
const REST_MAX: Micros = 3_600_000_000;
/** Who takes more than this part of the former coordinator's time is no better. */
const BETTER = 0.75;

/** Whom to go to: one that was left before, or another that has not been compared lately. Null: stay. */
export type Advice = ReplicaId | "another" | null;

/**
 * Compares coordinators by the time that their replies take (DQBFT 3.2.5, 3.2.6). One that is slow, though it answers, is left
 * for another by way of trial, and the faster of the two is kept. Where all are slow, as under load, trials become rare.
 */
export class Comparison {
  readonly #random: Random;
  #coordinator: ReplicaId | null = null;
  #samples: Micros[] = [];
  /** A request that was sent before is not timed: one at a time is, and none that went to another coordinator. */
  #since: Micros = 0;
  #tried: ReplicaId | null = null;
  #former: { readonly replica: ReplicaId; readonly took: Micros } | null = null;
  #rest: Micros = REST_MIN;
  #restsUntil: Micros = 0;
  #crowded = false;

  /** Clients with different seeds do not make their trials at once. */
  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  /** The replica that was tried last: the next trial is for one after it. */
  get tried(): ReplicaId | null {
    return this.#tried;
  }

  /** The coordinator is left for another by way of trial. */
  try(next: ReplicaId): void {
    if (this.#coordinator !== null) this.#former = { replica: this.#coordinator, took: this.#took() };
    this.#coordinator = null;
    this.#tried = next;
  }

  /** The coordinator has hardly any time left: another may be faster, though this one is not slow. */
  crowded(): void {
    this.#crowded = true;
  }

  /** A request that was sent then has its reply now. */
  answered(coordinator: ReplicaId, sentAt: Micros, now: Micros): Advice {
    if (coordinator !== this.#coordinator) return this.#meet(coordinator, now);
    if (sentAt < this.#since) return null;
    this.#since = now;
    this.#samples.push(now - sentAt);
    if (this.#samples.length < SAMPLES) return null;
    const advice = this.#judge(now);
    // Until there is another to go to, the latest replies count.
    this.#samples = advice === "another" ? this.#samples.slice(1) : [];
    return advice;
  }

  /** The first reply of a coordinator is not timed: the assignment may have taken a part of it. */
  #meet(coordinator: ReplicaId, now: Micros): null {
    if (coordinator !== this.#tried) this.#former = null;
    this.#coordinator = coordinator;
    this.#crowded = false;
    this.#samples = [];
    this.#since = now;
    return null;
  }

  #judge(now: Micros): Advice {
    const took = this.#took();
    const former = this.#former;
    if (former === null) return (took > SLOW || this.#crowded) && now >= this.#restsUntil ? "another" : null;
    this.#former = null;
    const better = took < former.took * BETTER;
    this.#rest = better ? REST_MIN : Math.min(this.#rest * 2, REST_MAX);
    this.#restsUntil = now + Math.ceil(this.#rest * (0.5 + this.#random.below(1024) / 1024));
    return better ? null : former.replica;
  }

  /** The median. */
  #took(): Micros {
    const ascending = [...this.#samples].sort((a, b) => a - b);
    return ascending[Math.floor(ascending.length / 2)] ?? 0;
  }
}
