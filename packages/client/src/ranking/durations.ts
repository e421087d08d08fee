import { type Durations, durationsOf } from "@destiny/core/kernel/durations";
import type { Micros } from "@destiny/core/kernel/ids";

/** The default of the option `retryMillis`. */
export const RETRY_MILLIS = 1000;
/** A client shares its processor with its program, which may delay any measurement by this time. */
export const BUSY_MILLIS = 50;
/** The last doubling makes a pause of a minute last about an hour. */
const DOUBLINGS_MAX = 6;

/** A replica's time scales, and two more. The examples are for the default `retryMillis`. */
export interface ClientDurations extends Durations {
  /** 0.5 s. A cluster without faults and queues answers a short request in this time. */
  readonly prompt: Micros;
  /** 8 s. The replicas notice a slow primary and replace it in this time. */
  readonly recovery: Micros;
}

/** A client's timeout is two retries. Retries that are quicker than the default make no replica slow. */
export function clientDurationsOf(retryMicros: Micros): ClientDurations {
  const timeout = 2 * Math.max(retryMicros, RETRY_MILLIS * 1000);
  return { ...durationsOf(timeout), prompt: timeout / 4, recovery: 4 * timeout };
}

/** The default time scales in milliseconds, for reads and probes, which have no option for retries. */
export const MILLIS = Object.fromEntries(
  Object.entries(clientDurationsOf(RETRY_MILLIS * 1000)).map(([name, micros]) => [name, micros / 1000]),
) as Readonly<Record<keyof ClientDurations, number>>;

/** The length of a pause that has doubled with each of the earlier `cases`. */
export function doubled(first: Micros, cases: number = DOUBLINGS_MAX): Micros {
  return first * 2 ** Math.min(cases, DOUBLINGS_MAX);
}
