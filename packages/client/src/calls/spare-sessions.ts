import type { ReplicaId } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import type { Executed } from "../proofs/verified-reply.ts";
import type { Calls, ExecuteOptions } from "./calls.ts";
import type { Client } from "./client.ts";

/** A call without a reply goes to a further coordinator after each of these times. */
const REPEAT_MILLIS = [2_000, 3_000, 4_000];

/** A further client session of the connection's key. */
interface SpareSession extends Pick<Calls, "execute"> {
  close(): void;
}

/** Where a connection can open further sessions. */
interface SessionSource {
  coordinator(): ReplicaId | null;
  /** The number of replicas, or 0 if the cluster has no client sessions. */
  replicas(): number;
  open(coordinator: ReplicaId): SpareSession;
}

/**
 * Sends a late call through other coordinators too, if the call may execute twice. A lock's renewal therefore
 * depends neither on one replica nor on the long requests before that renewal (docs/adr/slow-replicas.md).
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
      countdowns = REPEAT_MILLIS.map((millis) => new this.#timing.Countdown(millis, repeat));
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

  /** The session at the next replica in ring order that `tried` lacks. Adds that replica to `tried`. */
  #spareBesides(tried: ReplicaId[]): SpareSession | undefined {
    const n = this.#source.replicas();
    if (tried.length >= n || this.#isClosed) return undefined;
    const replica = ((tried.at(-1) ?? this.#source.coordinator() ?? 0) + 1) % n;
    tried.push(replica);
    const spare = this.#spares.get(replica) ?? this.#source.open(replica);
    this.#spares.delete(replica);
    this.#spares.set(replica, spare);
    for (const [oldest, session] of [...this.#spares].slice(0, -REPEAT_MILLIS.length)) {
      this.#spares.delete(oldest);
      session.close();
    }
    return spare;
  }
}

/** Executes calls through this client, and repeats late ones in further sessions of its key. */
export function spareSessionsOf(client: Client): SpareSessions {
  const source: SessionSource = {
    coordinator: () => client.coordinator,
    replicas: () => (rulesOf(client.cluster).clientSessions ? client.cluster.faults.n : 0),
    open(coordinator) {
      const spare = client.openSession(coordinator);
      return { execute: (...call) => spare.calls.execute(...call), close: () => void spare.close() };
    },
  };
  return new SpareSessions(client.calls, source, client.timing);
}
