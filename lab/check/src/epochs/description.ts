import type { Digest } from "@destiny/core/kernel/ids";
import type { Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import type { MemberKeys } from "@destiny/simulator/trust/signers";

export interface Member extends MemberKeys {
  /** The number of the machine that has these keys. */
  readonly machine: number;
}

/** The description of a simulated epoch. */
export interface Description {
  /** The members, by position. */
  readonly members: readonly Member[];
  /** The names of the administrators' keys, or of the members if their hosts approve changes. */
  readonly administrators: readonly MemberKeys["name"][];
  readonly threshold: number;
  /** The clients' keys that the epoch does not admit. */
  readonly removed?: readonly Digest[];
  /** What becomes of the service's data at the end of the previous epoch. */
  readonly conversion: "none" | "succeeds" | "fails";
}

export function encodeDescription(description: Description): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(description));
}

const DECODED = new WeakMap<Reconfiguration, Description>();

/** The description of a change that is no cancellation. */
export function descriptionOf(change: Reconfiguration): Description {
  const known =
    DECODED.get(change) ?? (JSON.parse(new TextDecoder().decode(change.description)) as Description);
  DECODED.set(change, known);
  return known;
}

/**
 * The entry of a machine in the description of a change; undefined if the change does not name the machine.
 */
export function memberIn(change: Reconfiguration, machine: number): Member | undefined {
  return descriptionOf(change).members.find((member) => member.machine === machine);
}
