import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import { Control } from "../clients/control-operations.ts";
import type { Request } from "../clients/request.ts";
import { Reader, unlessMalformed } from "../reader.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import { APPROVALS, type Approval } from "./approval.ts";
import { readIdentity, type SubsystemIdentity, writeIdentity } from "./subsystem-identity.ts";

/**
 * The replacement of a replica's external trusted subsystem, which administrators approve
 * (docs/design.md#readmission).
 */
export interface Replacement {
  /**
   * The replica's public host key. A replica id would not do, because ids change from one epoch to the next.
   */
  readonly hostKey: Digest;
  /** Boot epoch of the identity to be replaced. */
  readonly predecessor: number;
  readonly subsystem: Pick<SubsystemIdentity, "bootEpoch" | "tier" | "identityKey" | "shareKey">;
  /** The digest of the hardware's report that the administrators have verified; zeroes if there is none. */
  readonly evidence: Digest;
}

/** The administrators' approvals of one {@link Replacement}. */
export interface ReadmissionApprovals extends Pick<Replacement, "evidence"> {
  /**
   * The digest of the {@link Replacement} that the approvals sign. Execution checks that it matches the
   * readmission.
   */
  readonly digest: Digest;
  readonly approvals: readonly Approval[];
}

/** The digest that administrators sign, in a `signerApprovalStatement`. */
export function digestOfReplacement(replacement: Replacement, hash: Hash): Digest {
  const { bootEpoch, tier, identityKey, shareKey } = replacement.subsystem;
  const out = new Writer(256).digest(replacement.hostKey).u48(replacement.predecessor);
  out.u48(bootEpoch).u8(tier).bytes(identityKey).bytes(shareKey).digest(replacement.evidence);
  return hash(out.finish());
}

/**
 * `Admit` of hybster.md 10.1: asks the cluster to replace a replica's trusted subsystem, which has lost its
 * memory, by a new one. The operation is sent in a request signed with the replica's host key, so that no
 * other party can replace a healthy subsystem. An external subsystem is replaced only with the approvals of
 * the administrators, so that the host cannot present keys that it knows.
 */
export class Readmission {
  readonly replica: ReplicaId;
  /** Boot epoch of the identity to be replaced. It prevents the replay of an earlier readmission. */
  readonly predecessor: number;
  readonly subsystem: SubsystemIdentity;
  /**
   * The administrators' approvals for an external subsystem; null for a subsystem that the replica's host
   * starts.
   */
  readonly approved: ReadmissionApprovals | null;
  /** Whether the attestation and the proof of the share key are valid; null until they are verified. */
  valid: boolean | null = null;

  constructor(
    replica: ReplicaId,
    predecessor: number,
    subsystem: SubsystemIdentity,
    approved: ReadmissionApprovals | null = null,
  ) {
    this.replica = replica;
    this.predecessor = predecessor;
    this.subsystem = subsystem;
    this.approved = approved;
  }
}

/** Encodes a readmission as an operation. */
export function encodeReadmission({ replica, predecessor, subsystem, approved }: Readmission): Uint8Array {
  const out = new Writer(512).u8(Control.Admit).u16(replica).u48(predecessor);
  writeIdentity(subsystem, out);
  if (approved !== null)
    APPROVALS.write(approved.approvals, out.digest(approved.evidence).digest(approved.digest));
  return out.finish();
}

const admissionCache = new WeakMap<Request, Readmission | null>();

/**
 * The readmission in a request, parsed once and cached; null if the request is not a well-formed readmission. An
 * readmission must be the only operation of its request.
 */
export function readmissionOf(request: Request): Readmission | null {
  const operation = request.soleOperation;
  if (operation?.[0] !== Control.Admit) return null;
  const known = admissionCache.get(request);
  if (known !== undefined) return known;
  const readmission = parse(operation);
  admissionCache.set(request, readmission);
  return readmission;
}

function parse(operation: Uint8Array): Readmission | null {
  return unlessMalformed(() => {
    const input = new Reader(operation);
    input.u8();
    const replica = input.u16();
    const predecessor = input.u48();
    const subsystem = readIdentity(input);
    const approved = input.remaining === 0 ? null : readApprovals(input);
    input.end();
    return new Readmission(replica, predecessor, subsystem, approved);
  });
}

function readApprovals(input: Reader): ReadmissionApprovals {
  return { evidence: input.digest(), digest: input.digest(), approvals: APPROVALS.read(input, () => "") };
}

/** The part of a replica's entry in the genesis that readmissions need. */
export interface GenesisMember {
  /** Ed25519 public key of the replica itself, which signs its readmissions. */
  readonly hostKey: Digest;
  readonly bootEpoch: number;
  readonly identityKey: Uint8Array;
  readonly shareKey: Uint8Array;
  /**
   * Whether the subsystem is out of the host's reach, so that a new one needs the administrators' approval.
   */
  readonly isExternal?: boolean | undefined;
}
