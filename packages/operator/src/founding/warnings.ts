import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { isLoopback } from "@destiny/system/network/loopback";
import { nameReplicas } from "../changes/change-error.ts";

/**
 * Warnings about settings of a genesis that are valid but probably unintended. Each warning is a sentence or
 * two.
 */
export function warningsOf(genesis: Genesis): string[] {
  const { replicas, administrators } = genesis;
  const { f } = faultsOfGenesis(genesis);
  const local = replicas.filter(({ mesh }) => isLoopback(mesh.host)).map(({ id }) => id);
  const warnings: string[] = [];
  if (local.length > 0 && local.length < replicas.length)
    warnings.push(`Other machines cannot reach the loopback address of ${nameReplicas(local)}.`);
  if (administrators !== undefined && administrators.threshold <= f) {
    const { threshold } = administrators;
    warnings.push(
      `${threshold === 1 ? "One administrator" : `${threshold} administrators`} can replace every member and signer. ` +
        `Organisations that do not trust each other need an administrator each, and a threshold above ${f}.`,
    );
  }
  return warnings;
}
