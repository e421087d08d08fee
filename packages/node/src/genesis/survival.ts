import { faultsOfGenesis, protocolOf } from "./check-genesis.ts";
import { memberOf } from "./epoch.ts";
import type { Genesis } from "./genesis.ts";

/**
 * One sentence on what the cluster of this genesis survives. A genesis does not show who has seen the keys,
 * or how well an external signer is protected, so the sentence names both as conditions.
 */
export function describeSurvival(genesis: Genesis): string {
  const { kind, n, f } = faultsOfGenesis(genesis);
  const some = `${f === 1 ? "1" : `up to ${f}`} of its ${n} replicas`;
  const exposed = exposedMembersOf(genesis);
  if (exposed.length > 0)
    return `This cluster survives crashes and faults of ${some}, but no intruder, because ${describeEmbedded(exposed, n)}.`;
  const intruders = f === 1 ? "an intruder" : "intruders";
  if (kind === "hybrid")
    return `This cluster survives crashes, faults and ${intruders} on ${some}, as long as no signer is compromised and all other keys stay secret.`;
  return `This cluster survives any behaviour of ${some}, even with ${intruders} there, as long as all other keys stay secret.`;
}

/** One sentence on how to get a cluster that survives an intruder; null if this cluster survives one. */
export function intruderAdviceOf(genesis: Genesis): string | null {
  if (exposedMembersOf(genesis).length === 0) return null;
  const { f } = faultsOfGenesis(genesis);
  const dqpbft = protocolOf("dqpbft");
  let replicas = 1;
  while (dqpbft.faults(replicas).f < f) replicas += 1;
  const intruders = f === 1 ? "an intruder" : `intruders on ${f} replicas`;
  return `To survive ${intruders}, give every replica an external signer, or found a cluster of ${replicas} replicas with the protocol dqpbft, which trusts no signer.`;
}

/** The members at which an intruder can read the keys of a signer that the protocol trusts. */
function exposedMembersOf(genesis: Genesis): number[] {
  if (faultsOfGenesis(genesis).kind !== "hybrid") return [];
  const exposed = genesis.replicas.filter(({ signer }) => !signer.external);
  return exposed.map(memberOf).sort((a, b) => a - b);
}

function describeEmbedded(members: readonly number[], n: number): string {
  if (members.length === n) return "each signer is embedded in its replica's process";
  if (members.length === 1)
    return `the signer of replica ${members[0]} is embedded in that replica's process`;
  return `the signers of replicas ${members.slice(0, -1).join(", ")} and ${members.at(-1)} are embedded in their replicas' processes`;
}
