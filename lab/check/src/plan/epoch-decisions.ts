import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";

/** `disjoint` replaces all members at once. `upgrade` converts the service's data. */
export const CHANGE_TYPES = [
  "replace",
  "rotate",
  "add",
  "remove",
  "disjoint",
  "administrators",
  "upgrade",
] as const;
/**
 * `clients` removes the first key of the client whose number is the change's position, or admits that key
 * again.
 */
export type ChangeType = (typeof CHANGE_TYPES)[number] | "clients";

/**
 * What the operator submits before a change. A competitor has the previous serial number, and a tie has the
 * same one.
 */
export const PRELUDES = [
  "competitor",
  "tie",
  "replayed cancellation",
  "too few approvals",
  "repeated approval",
  "failing conversion",
] as const;
export type Prelude = (typeof PRELUDES)[number];

/**
 * What a faulty machine does to a change. A machine that votes on, or claims `Ready` falsely, never enters
 * the next epoch.
 */
export const SABOTAGES = [
  "votes on",
  "replays old frames",
  "claims Ready falsely",
  "withholds state",
  "lies about the end",
  "replays Ready",
  "withholds Ready",
  "censors Ready",
] as const;
export type Sabotage = (typeof SABOTAGES)[number];

/** The moments of a change at which a machine can crash (docs/design.md#epochs, steps 3 to 7). */
export const STEPS = [
  "Ready sent",
  "final checkpoint",
  "share sent",
  "handover combined",
  "handover saved",
  "store in next epoch",
  "signer in next epoch",
  "state fetched",
  "first checkpoint",
] as const;
export type Step = (typeof STEPS)[number];

/** The operator makes a change: from `at` on, and after the changes before it in the plan. */
export interface ChangeDecision {
  readonly kind: "change";
  readonly at: Micros;
  readonly type: ChangeType;
  /** The position that the change is about, modulo the number of members. */
  readonly position: number;
  readonly prelude: Prelude | null;
  /** Whether all clients submit commands while the members say that they are ready. */
  readonly isLoaded: boolean;
  /** Whether the first proposal also requires the members that may never be ready. */
  readonly requiresAll: boolean;
  /** What the first new machine does, if there is room for it among the f. */
  readonly traitor: Sabotage | null;
}

/**
 * Machines crash at a step of the change that begins an epoch: the first to reach the step, each that does,
 * or all with the first.
 */
export interface StepCrashDecision {
  readonly kind: "step-crash";
  readonly epoch: number;
  readonly step: Step;
  readonly victims: "first" | "each" | "all";
  readonly downMicros: Micros;
  /** The number of writes that became durable without being acknowledged. */
  readonly kept: number;
}

export interface SabotageDecision {
  readonly kind: "sabotage";
  readonly replica: ReplicaId;
  readonly sabotage: Sabotage;
}

/** The decisions that only plans with changes have, beside sabotage. */
export type EpochDecision =
  | ChangeDecision
  | StepCrashDecision
  /**
   * A machine is down, or a client learns of no handover, until two more epochs have begun or all changes are
   * over.
   */
  | { readonly kind: "sleep"; readonly replica: ReplicaId; readonly at: Micros }
  | { readonly kind: "client-sleep"; readonly client: number; readonly at: Micros }
  /**
   * Whoever fetches handovers also gets forged ones. The forger has all keys of the members of ended epochs.
   */
  | { readonly kind: "forged-handovers"; readonly seed: number }
  /**
   * A thief with the keys of all former members asks the members for their state, and sends them the frames
   * of the previous epoch.
   */
  | { readonly kind: "retired-keys" };

export function describeEpochDecision(decision: EpochDecision | SabotageDecision): string {
  switch (decision.kind) {
    case "change":
      return describeChange(decision);
    case "step-crash": {
      const { epoch, step, victims, downMicros } = decision;
      return `on the way to epoch ${epoch}, at "${step}": crash of ${victims} for ${Math.round(downMicros / 1_000)} ms`;
    }
    case "sleep":
      return `replica ${decision.replica} sleeps through two epochs`;
    case "client-sleep":
      return `client ${decision.client} sleeps through two epochs`;
    case "forged-handovers":
      return "handovers are forged with retired keys";
    case "retired-keys":
      return "retired keys ask for the state";
    case "sabotage":
      return `replica ${decision.replica} ${decision.sabotage} (faulty)`;
  }
}

function describeChange({ type, position, prelude, isLoaded, requiresAll, traitor }: ChangeDecision): string {
  const details = [
    prelude !== null && `first: ${prelude}`,
    isLoaded && "under load",
    requiresAll && "all members required",
    traitor !== null && `a new machine ${traitor}`,
  ];
  return [`change: ${type} at position ${position}`, ...details.filter(Boolean)].join("; ");
}
