import { configurationOf, sameViewIn } from "../../kernel/configurations.ts";
import type { Digest, View } from "../../kernel/ids.ts";
import { type InstanceAddress, primaryOf } from "../agreement.ts";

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
 * The view to change to after a newer configuration was executed, or null if there is none. This is the
 * corresponding view of the new configuration, with the same primary, unless that primary was just admitted:
 * it cannot send a ViewChange on an older base and so cannot build a NewView. Then the next view is used.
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
