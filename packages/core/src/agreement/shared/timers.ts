import type { TimerId } from "../../kernel/ids.ts";

// The timers of the built-in agreement instances, and the names under which recordings of simulations show them.

/** Expires when an instance should pull the decisions that the replica lacks. */
export const PULL_TIMER: TimerId = 1;
/** The timers of a view change in Hybster and Linear Hybster. */
export const TrustedTimer = { Resend: 2, ViewChange: 3 } as const;
/** The timers of a view change in PBFT and SBFT, and SBFT's wait for its fast path. */
export const UntrustedTimer = { ViewChange: 2, Resend: 3, FastPath: 4 } as const;

export const TRUSTED_TIMER_NAMES: Readonly<Record<TimerId, string>> = {
  [PULL_TIMER]: "pull",
  [TrustedTimer.Resend]: "resend",
  [TrustedTimer.ViewChange]: "view change",
};

export const UNTRUSTED_TIMER_NAMES: Readonly<Record<TimerId, string>> = {
  [PULL_TIMER]: "pull",
  [UntrustedTimer.ViewChange]: "view change",
  [UntrustedTimer.Resend]: "resend",
  [UntrustedTimer.FastPath]: "fast path",
};
