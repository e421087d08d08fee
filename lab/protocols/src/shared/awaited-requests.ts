import type { Digest } from "@destiny/core/kernel/ids";
import { Duty, ITEMS_MAX } from "@destiny/core/ordering/suspicion/stopwatches";
import type { Watch } from "@destiny/core/ordering/suspicion/watch";
import type { Request } from "@destiny/core/wire/clients/request";

/**
 * Times the client requests that a coordinator must propose, with one stopwatch per client (the first row of
 * the table in dqbft.md 8). A later request of the same client also ends the wait, because the earlier one
 * can then no longer execute.
 */
export class AwaitedRequests {
  readonly #watch: Watch;
  readonly #slotsMax: number;
  /** The latest timestamp expected of each client. */
  readonly #expectedTimestamps = new Map<Digest, number>();
  /**
   * The latest timestamp of each client in this view's proposals that have not executed. Bounded by the
   * window.
   */
  readonly #proposedTimestamps = new Map<Digest, number>();
  /**
   * For each awaited client, the timestamp up to which a proposed request is no progress. A coordinator could
   * otherwise restart the stopwatch for ever by proposing requests that have executed long ago, or requests
   * without their predecessors.
   */
  readonly #staleTimestamps = new Map<Digest, number>();
  /** For each awaited client, the timestamp up to which an executed request is no progress. */
  readonly #servedTimestamps = new Map<Digest, number>();

  /**
   * A wait expires by time, or when the coordinator has made `slotsMax` proposals without the request. The
   * second limit catches a coordinator that censors a client while it keeps the timer paused (dqbft.md H23).
   */
  constructor(watch: Watch, slotsMax: number) {
    this.#watch = watch;
    this.#slotsMax = slotsMax;
  }

  /**
   * Starts waiting for a request. If `ITEMS_MAX` clients are already awaited, the request of a further client
   * is ignored until that client resends it.
   */
  expect(client: Digest, timestamp: number): void {
    const before = this.#expectedTimestamps.get(client);
    if (before === undefined && this.#expectedTimestamps.size >= ITEMS_MAX) return;
    if (before === undefined) {
      this.#staleTimestamps.set(client, timestamp - 1);
      this.#servedTimestamps.set(client, timestamp - 1);
    }
    this.#expectedTimestamps.set(client, Math.max(before ?? 0, timestamp));
    this.#updateStopwatch(client);
  }

  /** Whether a request of this client is awaited. */
  expects(client: Digest): boolean {
    return this.#expectedTimestamps.has(client);
  }

  /** Stops waiting for the client's requests up to the timestamp. */
  served(client: Digest, timestamp: number): void {
    const expected = this.#expectedTimestamps.get(client);
    if (expected === undefined) return;
    if (expected > timestamp) {
      const stale = this.#staleTimestamps.get(client) ?? 0;
      this.#staleTimestamps.set(client, Math.max(stale, timestamp));
      // Proposing a skipped request again is no progress, but executing that request is.
      if (timestamp > (this.#servedTimestamps.get(client) ?? 0)) {
        this.#servedTimestamps.set(client, timestamp);
        if (timestamp <= stale) this.#watch.stop(Duty.Proposal, client);
      }
      return this.#updateStopwatch(client);
    }
    this.#servedTimestamps.delete(client);
    this.#staleTimestamps.delete(client);
    this.#expectedTimestamps.delete(client);
    this.#watch.stop(Duty.Proposal, client);
  }

  /** Records the requests of a proposal in the current view. */
  onProposed(requests: readonly Request[]): void {
    this.#watch.count(Duty.Proposal);
    for (const { client, timestamp, valid } of requests) {
      if (valid === false || timestamp <= (this.#proposedTimestamps.get(client) ?? 0)) continue;
      this.#proposedTimestamps.set(client, timestamp);
      if (timestamp <= (this.#staleTimestamps.get(client) ?? timestamp)) continue;
      this.#watch.stop(Duty.Proposal, client); // Progress restarts the stopwatch for later requests.
      this.#updateStopwatch(client);
    }
  }

  /**
   * Records the requests of an executed batch. A request that is still expected afterwards did not take
   * effect, and is timed until it is proposed again.
   */
  onExecuted(requests: readonly Request[]): void {
    for (const { client, timestamp, predecessor } of requests) {
      const stale = this.#staleTimestamps.get(client);
      if (predecessor > 0 && stale !== undefined)
        this.#staleTimestamps.set(client, Math.max(stale, timestamp));
      if ((this.#proposedTimestamps.get(client) ?? 0) > timestamp) continue;
      this.#proposedTimestamps.delete(client);
      this.#updateStopwatch(client);
    }
  }

  /**
   * Called on entering a view. Proposals of earlier views may be lost, so all expected requests are timed
   * again.
   */
  restart(): void {
    this.#proposedTimestamps.clear();
    for (const client of this.#expectedTimestamps.keys()) this.#updateStopwatch(client);
  }

  #updateStopwatch(client: Digest): void {
    const expected = this.#expectedTimestamps.get(client);
    if (expected === undefined) return;
    const proposed = this.#proposedTimestamps.get(client) ?? 0;
    if (proposed >= expected && proposed > (this.#staleTimestamps.get(client) ?? 0))
      this.#watch.stop(Duty.Proposal, client);
    else this.#watch.start(Duty.Proposal, client, this.#slotsMax);
  }
}
