import type { AgreementProtocol, InstanceAddress } from "@destiny/core/agreement/agreement";
import type { InstanceId } from "@destiny/core/kernel/ids";
import { checksWithMoves, valueIn } from "@destiny/core/ordering/batch-validity";
import { COMPOSITION } from "@destiny/core/ordering/orderer";
import type { Check } from "@destiny/core/wire/check";
import { Contradiction, contradictionChecks } from "@destiny/core/wire/peers/contradiction";
import { type Message, Proposal } from "@destiny/core/wire/peers/messages";
import { Complaint, complaintChecks } from "@destiny/core/wire/peers/suspicion";
import { matrixOf } from "./matrix.ts";
import {
  PrimeAcks,
  PrimeBatch,
  PrimePace,
  PrimeProbe,
  PrimePull,
  PrimeSummary,
  summaryClaim,
} from "./messages.ts";
import type { Summaries } from "./summaries.ts";

export interface CheckContext {
  readonly protocol: AgreementProtocol;
  /** Address of the instance that agrees on matrices. */
  readonly address: InstanceAddress;
  readonly summaries: Summaries;
}

/** The classes of unsigned messages. The authenticated channel on which they arrive is sufficient. */
const UNSIGNED_CLASSES = [PrimeAcks, PrimePull, PrimeProbe, PrimePace];

/** The signature checks that a message must pass; null if the message is not valid for this instance. */
export function checks(
  context: CheckContext,
  instance: InstanceId,
  message: Message,
): readonly Check[] | null {
  const { address } = context;
  if (instance === address.instance) return agreementChecks(context, message);
  if (message instanceof PrimeBatch) {
    return message.coordinator === instance ? checksWithMoves(message, address.hash) : null;
  }
  if (instance !== COMPOSITION) return null;
  if (message instanceof PrimeSummary) return summaryChecks(context, message);
  if (message instanceof Complaint || message instanceof Contradiction) return blameChecks(context, message);
  return UNSIGNED_CLASSES.some((kind) => message instanceof kind) ? [] : null;
}

function blameChecks(
  { protocol, address }: CheckContext,
  message: Complaint | Contradiction,
): readonly Check[] | null {
  const { instance, faults } = address;
  if (message.instance !== instance) return null;
  if (message instanceof Complaint) return complaintChecks(message, { n: faults.n, instances: instance + 1 });
  return contradictionChecks(message, (header) => protocol.checks(address, header));
}

/** The agreement's own checks, plus the signature of each matrix row, so the primary cannot forge a row. */
function agreementChecks(context: CheckContext, message: Message): readonly Check[] | null {
  const { protocol, address } = context;
  const found = protocol.checks(address, message);
  const value = valueIn(message);
  if (found === null || value === null) return found;
  if (message instanceof Proposal && message.evidence.length > 0) return null;
  const rows = matrixOf(value, address.faults)?.rows ?? [];
  return [...found, ...rows.flatMap((row) => summaryChecks(context, row) ?? [])];
}

/**
 * The signature check of a summary. A summary that is already stored, as most rows of a matrix are, was
 * verified before and needs no check. Returns null if the summary is malformed.
 */
function summaryChecks({ address, summaries }: CheckContext, summary: PrimeSummary): readonly Check[] | null {
  const { signer, reached, signature } = summary;
  const { faults, hash } = address;
  if (signer >= faults.n || reached.length !== faults.n) return null;
  if (summaries.has(summary)) return [];
  const claim = summaryClaim(summary, hash);
  return [{ type: "identity", signer, claim, certificate: signature }];
}
