/** The slowest link that clients, gateways and replicas wait for: 64 kbit/s (docs/design.md#slow-links). */
export const LEAST_BYTES_PER_SECOND = 8_000;

/** The time that so many bytes take at the least rate. */
export function millisAtLeastRate(bytes: number): number {
  return (1_000 * bytes) / LEAST_BYTES_PER_SECOND;
}

/**
 * A receiver sees only whole TLS records and whole messages of a WebSocket. So a long frame begins with a piece of
 * this length, which soon shows that the sender is not silent.
 */
export const FIRST_PIECE_BYTES = 4_096;
