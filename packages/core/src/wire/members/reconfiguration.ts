import { type Digest, REPLICAS_MAX } from "../../kernel/ids.ts";
import type { ClientCheck } from "../check.ts";
import { Control } from "../clients/control-operations.ts";
import type { Request } from "../clients/request.ts";
import { bytes, digest, encoded, type Field, list, record, u32 } from "../fields.ts";
import { LIMITS } from "../limits.ts";
import { Reader, unlessMalformed } from "../reader.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import {
  type Administrators,
  APPROVALS,
  type Approval,
  checksOfApprovals,
  hasEnoughApprovals,
} from "./approval.ts";

/**
 * A change of members, keys or versions, which administrators approve and which begins an epoch
 * (docs/design.md#epochs).
 */
export interface Reconfiguration {
  /** The epoch that the reconfiguration begins. */
  readonly epoch: number;
  /**
   * One more than the number of reconfigurations that the present epoch has accepted, so that a cancelled reconfiguration
   * cannot be replayed.
   */
  readonly serial: number;
  /**
   * The description of the next epoch, which the core does not read. An empty description cancels the pending
   * reconfiguration.
   */
  readonly description: Uint8Array;
  /** The host keys of the next members that must be ready before the present epoch ends. */
  readonly required: readonly Digest[];
}

/** A reconfiguration with its approvals. */
export interface ApprovedReconfiguration {
  readonly change: Reconfiguration;
  /** The digest that the approvals sign. {@link isApproved} compares it with the reconfiguration. */
  readonly digest: Digest;
  readonly approvals: readonly Approval[];
}

const CHANGE: Field<Reconfiguration> = record({
  epoch: u32,
  serial: u32,
  description: bytes(LIMITS.operationBytesMax),
  required: list(digest, REPLICAS_MAX, 32),
});

export const APPROVED_RECONFIGURATION: Field<ApprovedReconfiguration> = record({
  change: CHANGE,
  digest,
  approvals: APPROVALS,
});

/** The digest that administrators sign, in an `approvalStatement`. */
export function digestOfReconfiguration(change: Reconfiguration, hash: Hash): Digest {
  return hash(encoded(CHANGE, change));
}

/** Encodes a reconfiguration as an operation, which must be the only operation of its request. */
export function encodeReconfiguration(approved: ApprovedReconfiguration): Uint8Array {
  const out = new Writer(approved.change.description.length + 1_024).u8(Control.Propose);
  APPROVED_RECONFIGURATION.write(approved, out);
  return out.finish();
}

/** Reads a reconfiguration. Throws `DecodeError`. */
export function readReconfiguration(input: Reader): ApprovedReconfiguration {
  return APPROVED_RECONFIGURATION.read(input, NO_HASH);
}

/** A stand-in for the hash function that `Field.read` takes. Reading a reconfiguration computes no digest. */
const NO_HASH: Hash = () => "";

const changeCache = new WeakMap<Request, ApprovedReconfiguration | null>();

/** The reconfiguration that a request proposes, parsed once and cached; null for any other request. */
export function reconfigurationOf(request: Request): ApprovedReconfiguration | null {
  const operation = request.soleOperation;
  if (operation?.[0] !== Control.Propose) return null;
  const known = changeCache.get(request);
  if (known !== undefined) return known;
  const approved = unlessMalformed(() => {
    const input = new Reader(operation.subarray(1));
    const read = readReconfiguration(input);
    input.end();
    return read;
  });
  changeCache.set(request, approved);
  return approved;
}

/** The checks of the approvals that have not been verified yet. */
export function approvalChecks({ digest: change, approvals }: ApprovedReconfiguration): ClientCheck[] {
  return checksOfApprovals(approvals, { type: "approval", change });
}

/**
 * Whether enough different administrators have approved. The driver must have performed
 * {@link approvalChecks}.
 */
export function isApproved(
  approved: ApprovedReconfiguration,
  administrators: Administrators,
  hash: Hash,
): boolean {
  const isEnough = hasEnoughApprovals(approved.approvals, administrators);
  return isEnough && approved.digest === digestOfReconfiguration(approved.change, hash);
}
