import { TransferError } from "@destiny/client/attachments/transfers";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { runningMillis } from "@destiny/system/time/running-time";

/** The lowest speed at which a download from a replica is continued. */
export interface MinimumRate {
  readonly bytesPerSecond: number;
  /** How far the replica may fall behind that rate. */
  readonly lagMillis: number;
}

/** Passes a replica's pieces on, and throws {@link TransferError} at one that is late. The consumer's time does not count. */
export async function* atMinimumRate(
  replica: ReplicaId,
  pieces: AsyncIterable<Uint8Array>,
  { bytesPerSecond, lagMillis }: MinimumRate,
): AsyncGenerator<Uint8Array> {
  let [credit, since] = [lagMillis, runningMillis()];
  for await (const piece of pieces) {
    credit += (1_000 * piece.length) / bytesPerSecond - (runningMillis() - since);
    if (credit < 0) throw new TransferError(replica, "silent");
    yield piece;
    since = runningMillis();
  }
}
