import type { ReplicaId } from "@destiny/core/kernel/ids";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import type { Executed } from "../proofs/verified-reply.ts";
import { MILLIS, RETRY_MILLIS } from "../ranking/durations.ts";
import type { Calls, ExecuteOptions } from "./calls.ts";
import type { Client } from "./client.ts";

/** A call without a reply goes to this many further coordinators: after a timeout, and then with each retry. */
const SPARES_MAX = 3;

/** A further client session of the connection's key. */
interface SpareSession extends Pick<Calls, "execute"> {
  close(): void;
}

/** Where a connection can open further sessions. */
interface SessionSource {
  /** All replicas, the best first and the coordinator last. None if the cluster has no client sessions. */
  candidates(): readonly ReplicaId[];
  open(coordinator: ReplicaId): SpareSession;
}

/**
 * Sends a late call through other coordinators too, if the call may execute twice. A lock's renewal therefore
 * depends neither on one replica nor on the long requests before that renewal (docs/design.md#slow-replicas).
 */
export class SpareSessions {
  readonly #main: Pick<Calls, "execute">;
  readonly #source: SessionSource;
  readonly #timing: Timing;
  /** By coordinator, the least recently used first. */
  readonly #spares = new Map<ReplicaId, SpareSession>();
  #isClosed = false;

  constructor(main: Pick<Calls, "execute">, source: SessionSource, timing: Timing = REAL_TIMING) {
    this.#main = main;
    this.#source = source;
    this.#timing = timing;
  }

  /** Like `Calls.execute`. The first reply counts, and only the main session can reject the call. */
  execute(operation: Uint8Array, options: ExecuteOptions): Promise<Executed> {
    const first = this.#main.execute(operation, options);
    const mayRepeat = options.sequencing?.mayRepeat;
    if (mayRepeat === undefined) return first;

    let countdowns: { stop(): void }[] = [];
    // The caller's signal ends the repeats through the main call, so it gets no further listeners.
    let repeats: AbortController | undefined;
    const tried: ReplicaId[] = [];
    const repeated = new Promise<Executed>((resolve) => {
      const repeat = (): void => {
        if (!mayRepeat() || options.receipt?.isWanted === true) return;
        repeats ??= new AbortController();
        this.#spareBesides(tried)
          ?.execute(operation, { ...options, signal: repeats.signal })
          .then((executed) => mayRepeat() && resolve(executed))
          .catch(() => undefined);
      };
      countdowns = Array.from(
        { length: SPARES_MAX },
        (_, retries) => new this.#timing.Countdown(MILLIS.timeout + retries * RETRY_MILLIS, repeat),
      );
    });
    return Promise.race([first, repeated]).finally(() => {
      for (const countdown of countdowns) countdown.stop();
      repeats?.abort();
    });
  }

  /** Closes the further sessions. To be called when the main session closes. */
  close(): void {
    this.#isClosed = true;
    for (const spare of this.#spares.values()) spare.close();
    this.#spares.clear();
  }

  /** The session at the best replica that `tried` lacks. Adds that replica to `tried`. */
  #spareBesides(tried: ReplicaId[]): SpareSession | undefined {
    const replica = this.#source.candidates().find((each) => !tried.includes(each));
    if (replica === undefined || this.#isClosed) return undefined;
    tried.push(replica);
    const spare = this.#spares.get(replica) ?? this.#source.open(replica);
    this.#spares.delete(replica);
    this.#spares.set(replica, spare);
    for (const [oldest, session] of [...this.#spares].slice(0, -SPARES_MAX)) {
      this.#spares.delete(oldest);
      session.close();
    }
    return spare;
  }
}

/** Executes calls through this client, and repeats late ones in further sessions of its key. */
export function spareSessionsOf(client: Client): SpareSessions {
  const source: SessionSource = {
    candidates() {
      const coordinator = client.coordinator ?? 0;
      return [...client.ranking.besides(coordinator), coordinator];
    },
    open(coordinator) {
      const spare = client.openSession(coordinator);
      return { execute: (...call) => spare.calls.execute(...call), close: () => void spare.close() };
    },
  };
  return new SpareSessions(client.calls, source, client.timing);
}
