import type { Digest } from "../../../kernel/ids.ts";
import type { Reader } from "../../../wire/reader.ts";
import type { Writer } from "../../../wire/writer.ts";

/** These limits decide when operations run, so a change needs a feature level. */
export const PACE_LIMITS = {
  /** Above its share, an identity needs this long to fill a retention. Kubernetes compacts every 300 s. */
  fillSeconds: { events: 300, history: 300, log: 60 },
  /** No pace is below 1 MiB a second, so that small retentions and full disks do not stop writes. */
  bytesPerSecondMin: 1_048_576,
  /** An identity waits while it is more than this far ahead of its pace. */
  burstMillis: 1_000,
  /** The lead is cut off here, so that one large deletion does not stop its caller for long. */
  leadMillisMax: 5_000,
  /** An entry that finds no agreement of the clocks counts as this much time. */
  untimedMillis: 20,
  /** The lead of a further identity replaces the oldest. */
  identitiesMax: 1_024,
} as const;

/** How far each identity is ahead of the pace at which it may write. */
export class WritePace {
  /** In microseconds. */
  readonly #leads = new Map<Digest, number>();
  readonly #identityOf: (caller: Digest) => Digest;
  #now = 0;

  constructor(identityOf: (caller: Digest) => Digest) {
    this.#identityOf = identityOf;
  }

  mustWait(caller: Digest): boolean {
    if (this.#leads.size === 0) return false;
    return (this.#leads.get(this.#identityOf(caller)) ?? 0) > 1_000 * PACE_LIMITS.burstMillis;
  }

  /** Counts writes that would take this long at the identity's pace. */
  add(caller: Digest, seconds: number): void {
    const identity = this.#identityOf(caller);
    const lead = (this.#leads.get(identity) ?? 0) + Math.ceil(1e6 * seconds);
    this.#leads.set(identity, Math.min(lead, 1_000 * PACE_LIMITS.leadMillisMax));
    if (this.#leads.size > PACE_LIMITS.identitiesMax)
      this.#leads.delete(this.#leads.keys().next().value as Digest);
  }

  /** To be called after each entry, with the agreed time; null if the clocks cannot advance that time. */
  advance(now: number | null): void {
    const micros = 1_000 * (now === null ? PACE_LIMITS.untimedMillis : now - this.#now);
    this.#now = now ?? this.#now;
    if (micros <= 0) return;
    for (const [identity, lead] of this.#leads) {
      if (lead > micros) this.#leads.set(identity, lead - micros);
      else this.#leads.delete(identity);
    }
  }

  write(out: Writer): void {
    out.u48(this.#now).u16(this.#leads.size);
    for (const [identity, lead] of this.#leads) out.digest(identity).u32(lead);
  }

  read(input: Reader): void {
    this.#now = input.u48();
    for (let left = input.u16(); left > 0; left -= 1) this.#leads.set(input.digest(), input.u32());
  }
}
