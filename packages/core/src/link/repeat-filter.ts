import type { Micros } from "../kernel/ids.ts";
import type { Repeatable } from "./traffic.ts";

/** The pause between the arrival of a broadcast and its next copy. The first is well below the timeout of a view change. */
const PAUSE_MICROS = { first: 125_000, growth: 4, max: 32_000_000 };
/** The most messages that await an acknowledgement. Further ones are sent and not remembered. */
const UNACKNOWLEDGED_MAX = 16_384;

interface LastCopy {
  /** The number of chunks that were sent before it. */
  readonly position: number;
  readonly pause: Micros;
  readonly wasAskedFor: boolean;
  acknowledgedAt: Micros;
  isProbed?: boolean;
}

/**
 * Keeps the protocols' retransmissions of long urgent messages off one connection. The connection delivers in
 * order, so the acknowledgement of a later chunk shows that a message has
 * arrived. Before that, a peer gets only the first copy that it asks for. A peer that could not use a
 * view change cannot ask for it, so a broadcast passes again if its sender still waits after a pause.
 */
export class RepeatFilter {
  /** Whether a copy waits for an acknowledgement, for which the link should ask. The link resets this. */
  needsProbe = false;
  readonly #copies = new WeakMap<object, LastCopy>();
  readonly #unacknowledged = new Set<LastCopy>();
  #acknowledgedChunks = 0;

  /** Whether the message is sent now, behind `chunksInFlight` unacknowledged chunks. */
  admits({ subject, isBroadcast }: Repeatable, chunksInFlight: number, now: Micros): boolean {
    const last = this.#copies.get(subject);
    if (last !== undefined && isTooEarly(last, isBroadcast, now)) {
      this.needsProbe ||= !last.isProbed && this.#unacknowledged.has(last);
      last.isProbed = true;
      return false;
    }
    if (this.#unacknowledged.size >= UNACKNOWLEDGED_MAX) return true;
    const copy = {
      position: this.#acknowledgedChunks + chunksInFlight,
      pause:
        last === undefined
          ? PAUSE_MICROS.first
          : Math.min(PAUSE_MICROS.max, PAUSE_MICROS.growth * last.pause),
      wasAskedFor: !isBroadcast || last?.wasAskedFor === true,
      acknowledgedAt: Number.POSITIVE_INFINITY,
    };
    this.#copies.set(subject, copy);
    this.#unacknowledged.add(copy);
    return true;
  }

  onAck(chunks: number, now: Micros): void {
    this.#acknowledgedChunks += chunks;
    for (const copy of this.#unacknowledged) {
      if (copy.position >= this.#acknowledgedChunks) return;
      copy.acknowledgedAt = now;
      this.#unacknowledged.delete(copy);
    }
  }
}

function isTooEarly(
  { acknowledgedAt, pause, wasAskedFor }: LastCopy,
  isBroadcast: boolean,
  now: Micros,
): boolean {
  return isBroadcast ? now < acknowledgedAt + pause : wasAskedFor && now < acknowledgedAt;
}
