import type { Genesis } from "@destiny/node/genesis/genesis";
import { intruderAdviceOf } from "@destiny/node/genesis/survival";

/**
 * The advice that `destiny up` prints after the faults that its cluster survives. No protocol separates
 * replicas that run under one user.
 */
export function localAdviceOf(genesis: Genesis): string {
  return (
    intruderAdviceOf(genesis) ??
    "The replicas on this machine share one user, so an intruder here gets the keys of them all."
  );
}
