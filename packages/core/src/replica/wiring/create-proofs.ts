import type { Orderer } from "../../ordering/orderer.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { Responder } from "../intake/responder.ts";
import { ExecutionProofs, type ExecutionProofsOptions, entriesMaxOf } from "../replies/execution-proofs.ts";
import { LateProofs } from "../replies/late-proofs.ts";
import { ResultComparison } from "../replies/result-comparison.ts";
import type { ReplicaContext } from "./replica-context.ts";

/**
 * Connects a replica's proofs of execution with its orderer, and with the responder that answers its clients.
 */
export function createProofs(
  context: ReplicaContext,
  { epoch: { slotsBefore } }: ExecutionState,
  orderer: Pick<Orderer, "executed" | "proofWait">,
  responder: () => Responder,
): ExecutionProofs {
  const { self, faults, port, jobs, ordering, parameters, observer, lastCalls } = context;
  const relay: ExecutionProofsOptions["relay"] = (proof, waiting) => responder().onProven(proof, waiting);
  const executed = (): number => slotsBefore + orderer.executed;
  const hasProofs = context.replies === "proven";
  return new ExecutionProofs({
    self,
    faults,
    port,
    jobs,
    window: parameters.orderWindow,
    entriesMax: entriesMaxOf(ordering, faults.n, parameters),
    executed,
    comparison:
      lastCalls && new ResultComparison({ faults, port, hasProofs, slotsBefore, executed, lastCalls }),
    proven: (proof, answered) => {
      observer?.onProven(proof.seq, proof.entry);
      // Figure 6 of the DQBFT paper: each client gets one reply, with its results and the proof.
      responder().onProven(proof, answered);
      responder().sendProofToCoordinators(proof, answered);
    },
    relay,
    ownWait: orderer.proofWait,
    late: hasProofs ? new LateProofs({ ...context, answer: relay }) : undefined,
  });
}
