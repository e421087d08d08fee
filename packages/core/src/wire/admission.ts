import type { Digest, ReplicaId } from "../kernel/ids.ts";
import { Reader, unlessMalformed } from "./reader.ts";
import type { Request } from "./request.ts";
import { readIdentity, type SubsystemIdentity, writeIdentity } from "./subsystem-identity.ts";
import { Writer } from "./writer.ts";

/** First byte of an admission operation. It differs from the first bytes of the service's operations. */
const ADMIT = 2;

/**
 * `Admit` of hybster.md 10.1: asks the cluster to replace a replica's trusted subsystem, which has lost its
 * memory, by a new one. The operation is sent in a request signed with the replica's host key, so that no
 * other party can replace a healthy subsystem.
 */
export class Admission {
  readonly replica: ReplicaId;
  /** Boot epoch of the identity to be replaced. It prevents the replay of an earlier admission. */
  readonly predecessor: number;
  readonly subsystem: SubsystemIdentity;
  /** Whether the attestation and the proof of the share key are valid; null until they are verified. */
  valid: boolean | null = null;

  constructor(replica: ReplicaId, predecessor: number, subsystem: SubsystemIdentity) {
    this.replica = replica;
    this.predecessor = predecessor;
    this.subsystem = subsystem;
  }
}

/** Encodes an admission as an operation. */
export function encodeAdmission({ replica, predecessor, subsystem }: Admission): Uint8Array {
  const out = new Writer(512).u8(ADMIT).u16(replica).u48(predecessor);
  writeIdentity(subsystem, out);
  return out.finish();
}

const found = new WeakMap<Request, Admission | null>();

/**
 * The admission in a request, parsed once and cached; null if the request is not a well-formed admission. An
 * admission must be the only operation of its request.
 */
export function admissionOf(request: Request): Admission | null {
  const [operation] = request.operations;
  if (request.operations.length !== 1 || operation?.[0] !== ADMIT) return null;
  const known = found.get(request);
  if (known !== undefined) return known;
  const admission = parse(operation);
  found.set(request, admission);
  return admission;
}

function parse(operation: Uint8Array): Admission | null {
  return unlessMalformed(() => {
    const input = new Reader(operation);
    input.u8();
    const [replica, predecessor] = [input.u16(), input.u48()];
    const admission = new Admission(replica, predecessor, readIdentity(input));
    input.end();
    return admission;
  });
}

/** The part of a replica's entry in the genesis that admissions need. */
export interface GenesisMember {
  /** Ed25519 public key of the replica itself, which signs its admissions. */
  readonly hostKey: Digest;
  readonly bootEpoch: number;
  readonly identityKey: Uint8Array;
  readonly shareKey: Uint8Array;
}
