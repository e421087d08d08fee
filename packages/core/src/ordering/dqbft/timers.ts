import type { TimerId } from "../../kernel/ids.ts";

/**
 * The ids of the timers that the DQBFT orderer sets itself, as opposed to those of its agreement instances.
 */
export const Timer: Readonly<
  Record<"OrderBatch" | "Blame" | "Relay" | "Grace" | "Rejoin" | "Blocked" | "Grant", TimerId>
> = {
  OrderBatch: 1,
  Blame: 2,
  Relay: 3,
  Grace: 4,
  Rejoin: 5,
  Blocked: 7,
  /** Base id of the reinstatement back-off timers: the timer for replica j is this id plus j. */
  Grant: 16,
};
