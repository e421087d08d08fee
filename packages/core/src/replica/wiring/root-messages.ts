import type { FaultModel } from "../../kernel/fault-model.ts";
import type { ReplicaId } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import type { Check } from "../../wire/check.ts";
import { requestChecks } from "../../wire/clients/client-checks.ts";
import { ReadAsk, ReadFollow, ReadShare } from "../../wire/clients/read-messages.ts";
import { FetchAnchor, HandoverShare } from "../../wire/members/handover.ts";
import { Anchor, anchorCheck, checkpointCheck } from "../../wire/peers/anchor.ts";
import { ClockAnswer, ClockAsk } from "../../wire/peers/batch-reading.ts";
import { Forward, forwardChecks } from "../../wire/peers/forward.ts";
import { ExecProof, ExecSig, type Message } from "../../wire/peers/messages.ts";
import { Milestones } from "../../wire/peers/milestones.ts";
import { CheckpointProof, CheckpointSig, Status } from "../../wire/peers/progress.ts";
import { ResultsAnswer, ResultsAsk } from "../../wire/peers/result-messages.ts";
import { FetchNodes, StateDeclined, StatePages } from "../../wire/peers/state-transfer.ts";
import { isUnanimousMessage } from "../reads/unanimous/unanimous-reads.ts";
import type { ReplicaParts } from "./replica-parts.ts";

const UNCHECKED_KINDS: ReadonlySet<unknown> = new Set<unknown>([
  ...[ExecSig, ExecProof, CheckpointSig, Status, Milestones],
  ...[FetchNodes, StatePages, StateDeclined, ReadAsk, ReadFollow, ReadShare],
  ...[HandoverShare, FetchAnchor, ResultsAsk, ResultsAnswer, ClockAsk],
]);

/**
 * The checks that authenticate a message addressed to the replica itself; null for a message of any other
 * kind.
 */
export function rootChecks(faults: FaultModel, message: Message): readonly Check[] | null {
  if (message instanceof CheckpointProof) return [checkpointCheck(faults, message)];
  if (message instanceof Anchor) return [anchorCheck(faults, message)];
  if (message instanceof Forward) return forwardChecks(message);
  if (message instanceof ClockAnswer) return requestChecks(message.reading);
  // The messages in `UNCHECKED_KINDS` need no check on arrival. A share is verified when it is combined, a proof of
  // execution by the client, and a piece of a state against the certified root. For the rest, the
  // authenticated link suffices.
  return UNCHECKED_KINDS.has(message.constructor) || isUnanimousMessage(message) ? [] : null;
}

/** Passes a message to its handler. The caller handles checkpoints, state transfer and milestones itself. */
export function dispatchRoot(from: ReplicaId, message: Message, parts: ReplicaParts): void {
  if (message instanceof ExecSig) parts.proofs.onExecSig(from, message);
  else if (message instanceof ExecProof) parts.proofs.onExecProof(from, message);
  else if (message instanceof ClockAsk) parts.clock.witness.onAsk(from, message);
  else if (message instanceof ClockAnswer) parts.batches.timed.onAnswer(from, message);
  else if (message instanceof Forward) parts.handler.onForward(from, message);
  else if (message instanceof ResultsAsk) parts.proofs.comparison?.onAsk(from, message);
  else if (message instanceof ResultsAnswer) parts.proofs.comparison?.onAnswer(from, message);
  else if (!parts.reads.receive(from, message)) {
    invariant(message instanceof Status, "the checks must let only a Status message through to here");
    parts.status.onStatus(from, message);
    parts.reads.onStatus(from);
  }
}

/** Whether a message can give work only to its own handler. */
export function enablesNothingElse(message: Message): boolean {
  const isOfProof = message instanceof ExecSig || message instanceof ExecProof;
  if (isOfProof || message instanceof ResultsAsk || message instanceof ResultsAnswer) return true;
  return message instanceof ClockAsk || isUnanimousMessage(message);
}
