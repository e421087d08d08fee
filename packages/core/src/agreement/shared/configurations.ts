import { configurationOf, sameViewIn } from "../../kernel/configurations.ts";
import type { Digest, View } from "../../kernel/ids.ts";
import { type InstanceAddress, primaryOf } from "../agreement.ts";

/** The parts of an instance's address from which a view's configuration is found. */
type Address = Pick<InstanceAddress, "faults" | "members">;

/**
 * Whether a view belongs to a configuration that is not known here, so its messages cannot be verified yet.
 */
export function isOfLaterConfiguration({ faults, members }: Address, view: View): boolean {
  return configurationOf(view, faults.n) > members.configuration;
}

/** Digest of the key table of a view's configuration. */
export function tableOf({ faults, members }: Address, view: View): Digest | null {
  return members.table(configurationOf(view, faults.n));
}

/**
 * The view to change to after a newer configuration has executed; null if `view` is already in the newest
 * one. Normally this is the corresponding view of the new configuration, which has the same primary. If that
 * primary's identity was just admitted, the next view is used: a new identity cannot certify a ViewChange
 * about earlier views, and so cannot build a NewView.
 */
export function successorOf(address: Address & Pick<InstanceAddress, "home">, view: View): View | null {
  const { faults, members } = address;
  const { executed } = members;
  if (configurationOf(view, faults.n) >= executed) return null;
  const same = sameViewIn(view, executed, faults.n);
  for (let to = same; to < same + faults.n; to += 1) {
    if (members.since(primaryOf(address, to), executed) < executed) return to;
  }
  return same;
}
