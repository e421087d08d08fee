import type { ReplicaId } from "@destiny/core/kernel/ids";

/**
 * Names of what must always hold, as in reliability.md: S for safety, E for epochs, L for liveness, W for
 * what is sent.
 */
export type OracleName =
  | "S1 agreement"
  | "S2 one certified value"
  | "S3 certificate soundness"
  | "S4 mapping"
  | "S5 execution gate"
  | "S6 client signature"
  | "S7 view monotonicity"
  | "S8 new-view completeness"
  | "S9 trusted counter"
  | "S10 checkpoint"
  | "S11 reply"
  | "S12 linearizability"
  | "S13 determinism"
  | "S14 bounded memory"
  | "S15 agreed time"
  | "S16 schedule"
  | "S17 event stream"
  | "S18 transactions"
  | "S19 call order"
  | "S20 restart"
  | "S21 own answer"
  | "S22 one state"
  | "S23 watch"
  | "S24 users"
  | "S25 jobs"
  | "S26 recurring"
  | "S27 messages"
  | "S28 answers"
  | "E1 one end"
  | "E2 authorised change"
  | "E3 votes in their epoch"
  | "E4 real handovers"
  | "E5 retired keys"
  | "L1 liveness"
  | "L2 convergence"
  | "L8 amplification"
  | "L10 re-admission"
  | "L11 schedule"
  | "L12 readers"
  | "L13 change"
  | "L14 burst"
  | "W1 wire"
  | "no crash";

/** An oracle saw what must never be. Thrown in the middle of the event that brought it about. */
export class Violation extends Error {
  override readonly name = "Violation";
  readonly oracle: OracleName;
  /** Whose trusted subsystem has broken its rules; null if it is not about that. */
  readonly untrusted: ReplicaId | null;

  constructor(oracle: OracleName, message: string, untrusted: ReplicaId | null = null) {
    super(message);
    this.oracle = oracle;
    this.untrusted = untrusted;
  }
}

export function demand(condition: boolean, oracle: OracleName, message: () => string): asserts condition {
  if (!condition) throw new Violation(oracle, message());
}
