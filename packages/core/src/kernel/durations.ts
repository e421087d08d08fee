import type { Micros } from "./ids.ts";

/** Each time scale is this many times the next shorter one. */
const SCALE = 10;
/** The longest time scale, in timeouts. */
export const HORIZON_TIMEOUTS = 32;
/** A timeout lasts at least this many round trips. It is counted in as many ticks. */
export const TICKS_PER_DELAY = 8;

/** The time scales on which slowness is judged. The examples are for a timeout of 2 s. */
export interface Durations {
  /** 20 ms. A busy machine causes such a delay too, so it is nobody's fault. */
  readonly noise: Micros;
  /** 0.2 s. A delay that justifies a remedy which is harmless if the peer is correct. */
  readonly patience: Micros;
  /** 2 s. A delay that justifies replacing the peer. */
  readonly timeout: Micros;
  /** 20 s. How long a verdict on a peer lasts. */
  readonly memory: Micros;
  /** 64 s. No excuse and no pause lasts longer. */
  readonly horizon: Micros;
}

/** Derives all time scales from one setting, which is `suspicionDelay` on a replica. */
export function durationsOf(timeout: Micros): Durations {
  const patience = Math.ceil(timeout / SCALE);
  const noise = Math.ceil(patience / SCALE);
  return { noise, patience, timeout, memory: SCALE * timeout, horizon: HORIZON_TIMEOUTS * timeout };
}
