const PACKET_BYTES = 1_448;
/** The connections of a link take turns of this length, or of one packet if that takes longer. */
const TURN_MILLIS = 4;

/** One direction of a replica's link, which all connections of the replica share. */
export class LinkRate {
  /** The bytes that one connection sends in its turn. */
  readonly turnBytes: number;
  readonly #bytesPerMilli: number;
  #freeAt = 0;

  constructor(mbit: number) {
    this.#bytesPerMilli = mbit * 125;
    this.turnBytes = Math.max(PACKET_BYTES, Math.floor(TURN_MILLIS * this.#bytesPerMilli));
  }

  /** Queues bytes behind all earlier ones, and returns the time at which the link has carried them. */
  carry(bytes: number, now: number): number {
    this.#freeAt = Math.max(this.#freeAt, now) + bytes / this.#bytesPerMilli;
    return this.#freeAt;
  }
}
