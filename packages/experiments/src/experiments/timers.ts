import type { Micros } from "@destiny/core/kernel/ids";
import type { Scenario } from "../run/scenario.ts";
import { SECOND } from "./specification.ts";

// The exceptions from the common timers of `evaluation-parameters.ts`. All concern large clusters, in which a step of the
// protocol lasts longer than the common timer although nothing has failed.

const MILLI = SECOND / 1_000;
const COMMON = { pullDelay: SECOND, suspicionDelay: 10 * SECOND } as const;
/** Up to this size, RCC reaches its peak before replicas begin to pull. */
const RCC_COMMON_REPLICAS_MAX = 100;

/** What a protocol needs in place of the common settings of a search. */
export interface Timers extends Pick<Scenario, "parameters" | "loadFrom"> {
  /** The latency that is expected of the lowest load. */
  readonly firstLatencyMs?: number;
}

/** Returns the timers of one protocol at one size; empty if the common timers apply. */
export function timersOf(subject: Pick<Scenario, "protocol" | "replicas" | "loadFrom">): Timers {
  const { protocol, replicas, loadFrom = 0 } = subject;
  if (protocol === "dispel") return dispelTimers(replicas);
  if (protocol === "rcc") return rccTimers(replicas);
  return protocol === "chained-hotstuff" ? hotStuffTimers(replicas, loadFrom) : {};
}

/**
 * A replica of Dispel repeats all its votes of an epoch that lasts longer than the pull delay. The votes of the open epochs take about
 * 10 ms for each replica, so with the common delay a large cluster would mostly count repeated votes.
 */
function dispelTimers(replicas: number): Timers {
  const pullDelay = 20 * MILLI * replicas;
  return pullDelay > COMMON.pullDelay ? { parameters: { pullDelay } } : {};
}

/**
 * Near the peak of a large cluster, votes of RCC wait for the processor longer than the common pull delay. Replicas would pull decisions
 * that are already queued, and the answers would lengthen the queues further.
 */
function rccTimers(replicas: number): Timers {
  if (replicas <= RCC_COMMON_REPLICAS_MAX) return {};
  return { parameters: { pullDelay: 20 * MILLI * replicas }, firstLatencyMs: 5 * replicas };
}

/**
 * A request of Chained HotStuff waits for its leader's turn, about 150 ms for each replica. A client's time-outs are multiples of the
 * suspicion delay, so with the common delay clients would change leaders before their turn, and some would never be served. Clients that
 * wait until failed leaders are suspected begin correspondingly later.
 */
function hotStuffTimers(replicas: number, loadFrom: Micros): Timers {
  const suspicionDelay = 300 * MILLI * replicas;
  if (suspicionDelay <= COMMON.suspicionDelay) return {};
  return {
    parameters: { suspicionDelay },
    firstLatencyMs: 150 * replicas,
    ...(loadFrom > 0 && { loadFrom: loadFrom + suspicionDelay - COMMON.suspicionDelay }),
  };
}
