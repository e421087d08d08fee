import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { decodeOutcome, type Reply } from "@destiny/core/wire/reply";
import type { Observer } from "../harness/observer.ts";
import type { LeaseCommand } from "../harness/watched-store.ts";
import { TOLERANCE_MILLIS } from "./model-time.ts";
import { demand } from "./violation.ts";

export interface TimeBoundsOptions {
  readonly faulty: ReadonlySet<ReplicaId>;
  /** The virtual time. */
  readonly now: () => Micros;
  /** When a correct client made the call that this request carries; undefined for any other request. */
  readonly submittedAt: (client: Digest, timestamp: number) => Micros | undefined;
}

/** An agreed time, and the entry in which an operation saw it. */
interface Stamp {
  readonly seq: number;
  readonly entry: number;
  readonly time: number;
}

/**
 * S15: the agreed time never goes back, is never ahead of all correct clocks, and is at most the tolerance behind what a correct clock showed
 * after the call was made. The oracle sees clocks, receipts and services, and knows nothing of rounds.
 */
export class TimeBounds implements Observer {
  readonly #options: TimeBoundsOptions;
  /** Everything that correct replicas have read from their clocks. */
  readonly #shown: { readonly at: Micros; readonly millis: number }[] = [];
  #highest = Number.NEGATIVE_INFINITY;
  readonly #stamps = new Map<string, Stamp>();
  /** By replica: the last time that its service has seen since the replica started. */
  readonly #lastSeen = new Map<ReplicaId, number>();

  constructor(options: TimeBoundsOptions) {
    this.#options = options;
  }

  readClock(replica: ReplicaId, millis: number): void {
    if (this.#options.faulty.has(replica)) return;
    this.#shown.push({ at: this.#options.now(), millis });
    this.#highest = Math.max(this.#highest, millis);
  }

  started(replica: ReplicaId): void {
    this.#lastSeen.delete(replica);
  }

  ranLeaseCommand(replica: ReplicaId, { time }: LeaseCommand): void {
    if (time === null || this.#options.faulty.has(replica)) return;
    const last = this.#lastSeen.get(replica) ?? 0;
    demand(
      time >= last,
      "S15 agreed time",
      () => `the time at replica ${replica} goes back by ${last - time} ms`,
    );
    this.#lastSeen.set(replica, time);
    this.#checkNotAhead(time);
  }

  replied(replica: ReplicaId, reply: Reply): void {
    if (reply.type === "refusal" || this.#options.faulty.has(replica)) return;
    const { client, timestamp, seq, entry, results } = reply;
    const since = this.#options.submittedAt(client, timestamp);
    if (since === undefined) return;
    // All operations of a request that read the time run in the entry of the reply.
    for (const { stamp } of results.map(decodeOutcome)) {
      if (stamp === undefined) continue;
      this.#checkNotAhead(stamp.time);
      this.#checkNotBehind(stamp.time, since);
      this.#checkOrder({ seq, entry, time: stamp.time });
    }
  }

  #checkNotAhead(time: number): void {
    const lead = time - this.#highest;
    demand(lead <= 0, "S15 agreed time", () => `the time is ${lead} ms ahead of all correct clocks`);
  }

  #checkNotBehind(time: number, since: Micros): void {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { at, millis } of this.#shown) if (at >= since) lowest = Math.min(lowest, millis);
    demand(lowest - time <= TOLERANCE_MILLIS, "S15 agreed time", () =>
      Number.isFinite(lowest)
        ? `the time is ${lowest - time} ms behind all that correct clocks showed since the call`
        : "a call has a time although no correct clock was read since the call",
    );
  }

  #checkOrder(stamp: Stamp): void {
    const name = `${stamp.seq}.${stamp.entry}`;
    for (const [otherName, other] of this.#stamps) {
      const order = stamp.seq - other.seq || stamp.entry - other.entry;
      demand(
        order === 0 ? stamp.time === other.time : order * (stamp.time - other.time) >= 0,
        "S15 agreed time",
        () => `the time goes back: ${stamp.time} in slot ${name}, ${other.time} in slot ${otherName}`,
      );
    }
    this.#stamps.set(name, stamp);
  }
}
