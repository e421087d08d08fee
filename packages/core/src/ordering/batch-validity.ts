import { type AgreementProtocol, type InstanceAddress, Verdict } from "../agreement/agreement.ts";
import type { Check } from "../wire/check.ts";
import { addRequestChecks, assignCheck } from "../wire/clients/client-checks.ts";
import { isWellFormedBatch, requestsOf } from "../wire/peers/batch.ts";
import { Body } from "../wire/peers/catch-up.ts";
import { type AssignRequest, type Message, Proposal } from "../wire/peers/messages.ts";
import type { Hash, Value } from "../wire/value.ts";

/**
 * Backups reject a fresh batch that is malformed or has an invalid client signature. If a view change decides
 * such a batch anyway, execution skips the invalid parts (dqbft.md 4.4, H8).
 */
export function judgeBatch(value: Value, hash: Hash): Verdict {
  if (!isWellFormedBatch(value, hash)) return Verdict.Fault;
  return requestsOf(value, hash).every((request) => request.valid === true) ? Verdict.Accept : Verdict.Fault;
}

/** A batch together with clients' requests for other coordinators, which execute after its commands. */
export interface BatchWithMoves {
  readonly value: Value;
  readonly assignments: readonly AssignRequest[];
}

/**
 * Whether the batch and its assignments are valid. Depends only on their bytes, so correct replicas agree.
 */
export function isValidWithMoves({ value, assignments }: BatchWithMoves, hash: Hash): boolean {
  return judgeBatch(value, hash) === Verdict.Accept && areValidMoves(assignments);
}

/** Whether the assignments are signed. */
export function areValidMoves(assignments: readonly AssignRequest[]): boolean {
  return assignments.every(({ valid }) => valid === true);
}

/** The checks of the client signatures in a batch and its assignments that are not verified yet. */
export function checksWithMoves({ value, assignments }: BatchWithMoves, hash: Hash): readonly Check[] {
  const found: Check[] = [];
  for (const request of requestsOf(value, hash)) addRequestChecks(request, found);
  for (const request of assignments) if (request.valid === null) found.push(assignCheck(request));
  return found;
}

/**
 * The checks that authenticate a message of an instance whose values are batches: those of the agreement
 * protocol, and the clients' signatures in the batch. Returns null if the message is invalid.
 */
export function batchChecks(
  protocol: AgreementProtocol,
  address: InstanceAddress,
  message: Message,
  hash: Hash,
): readonly Check[] | null {
  const checks = protocol.checks(address, message);
  const value = valueIn(message);
  if (checks === null || value === null) return checks;
  if (message instanceof Proposal && message.evidence.length > 0) return null;
  const all = [...checks];
  for (const request of requestsOf(value, hash)) addRequestChecks(request, all);
  return all;
}

/**
 * The value in a proposal or in a `Body` message; null for other messages. Values of both kinds may end up
 * executed, so the client signatures in both must be checked.
 */
export function valueIn(message: Message): Value | null {
  return message instanceof Proposal || message instanceof Body ? message.value : null;
}
