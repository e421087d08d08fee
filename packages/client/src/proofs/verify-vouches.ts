import type { Digest } from "@destiny/core/kernel/ids";
import { setRevision } from "@destiny/core/key-value/result-revisions";
import { isBefore } from "@destiny/core/replica/base/order-position";
import type { ReadReason } from "@destiny/core/replica/base/read-plan";
import { isSameState, latestState } from "@destiny/core/replica/reads/unanimous/latest-state";
import { decodeOutcome, type Outcome } from "@destiny/core/wire/clients/reply";
import type { ReplyTimes } from "@destiny/core/wire/clients/reply-times";
import {
  type BundleAnswer,
  ResultForm,
  resultsDigest,
  SIGNED_ALONE,
  type StateName,
  subjectOfDigest,
  type Vouch,
  vouchDigest,
} from "@destiny/core/wire/clients/unanimous-reads";
import { rootFromPath } from "@destiny/core/wire/merkle";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { BundleEvidence } from "./verified-reply.ts";
import type { VouchSignatures } from "./vouch-signatures.ts";

/** Where the members were when they vouched for a bundle. */
export interface VouchedStates {
  readonly states: readonly StateName[];
  readonly latest: StateName;
  /** Whether f + 1 members name `latest`. Otherwise a faulty member may have made it up. */
  readonly isConfirmed: boolean;
}

/** A verified answer. A query has no outcome unless all members vouch for the same one. */
export interface Vouched extends VouchedStates {
  readonly outcomes: readonly (Outcome | undefined)[];
  readonly evidence: BundleEvidence;
  /** What the collector says, unverified. */
  readonly times?: ReplyTimes | undefined;
}

/** A caller, and the digest of its encoded bundle. */
interface Asked {
  readonly caller: Digest;
  readonly bundle: Digest;
}

/** Returns null unless each member has signed for this bundle. Fills in the revisions of the answer's results. */
export function verifyVouches(
  answer: BundleAnswer,
  { caller, bundle }: Asked,
  signatures: VouchSignatures,
): Vouched | null {
  const { vouches, results } = answer;
  const { cluster } = signatures;
  if (vouches.length !== cluster.faults.n) return null;
  const subject = subjectOfDigest(caller, bundle, digestOf);
  const own = results.map((result) => digestOf(result));
  const roots = rootsOf(vouches, subject, resultsDigest(own, digestOf));
  const isSigned = ({ signature, path = SIGNED_ALONE }: Vouch, member: number): boolean => {
    const root = roots[member] ?? null;
    if (root === null) return false;
    return path.count === 1
      ? signatures.isSigned(member, root, signature)
      : signatures.isSharedRootSigned(member, root, signature);
  };
  if (!vouches.every(isSigned)) return null;

  const { state: latest, count } = latestState(vouches);
  const isConfirmed = count >= cluster.faults.oneCorrect;
  const differing = vouches.filter(({ digests }) => digests.length > 0);
  const outcomes = results.map((result, index) =>
    differing.every(({ digests }) => digests[index] === own[index])
      ? outcomeOf(result, isConfirmed ? latest.revisions : [])
      : undefined,
  );
  const states = vouches.map(({ state }) => state);
  const reached = states.toSorted((a, b) => b.seq - a.seq || b.entry - a.entry)[
    cluster.faults.f
  ] as StateName;
  const evidence = { bundle, vouches, digests: own, forms: results.map((result) => result[0]), reached };
  return { outcomes, latest, isConfirmed, states, evidence };
}

/** The root that each member must have signed, or null if its path does not fit. Most members have the same. */
function rootsOf(vouches: readonly Vouch[], subject: Digest, ownResults: Digest): (Digest | null)[] {
  let root: Digest | null = null;
  return vouches.map((vouch, member) => {
    if (hasSameRoot(vouch, vouches[member - 1])) return root;
    const { state, digests, path = SIGNED_ALONE } = vouch;
    const results = digests.length === 0 ? ownResults : resultsDigest(digests, digestOf);
    root = rootFromPath(vouchDigest(subject, state, results, digestOf), path, path.siblings, digestOf);
    return root;
  });
}

function hasSameRoot(vouch: Vouch, other: Vouch | undefined): boolean {
  if (other === undefined || vouch.digests.length + other.digests.length > 0) return false;
  return vouch.path === other.path && isSameState(vouch.state, other.state);
}

/** Whether the latest state of a correct member in `later` is certain to be no older than that in `earlier`. */
export function follows(later: VouchedStates, earlier: VouchedStates): boolean {
  if (later.isConfirmed && !isBefore(later.latest, earlier.latest)) return true;
  return later.states.every((state, member) => !isBefore(state, earlier.states[member] as StateName));
}

function outcomeOf(bytes: Uint8Array, revisions: readonly number[]): Outcome | undefined {
  const form = bytes[0];
  if (form === undefined) return undefined;
  const result = bytes.subarray(1);
  if (form === ResultForm.Failure) return decodeOutcome(result);
  if (form === ResultForm.Whole) return { ok: true, result };
  const revision = revisions[form];
  if (revision === undefined) return undefined;
  setRevision(result, form, revision);
  return { ok: true, result };
}

/** Why a query of a bundle has no outcome. The collector's result is empty if the query needs a slot. */
export function reasonAt(answer: Vouched | ReadReason, index: number): ReadReason {
  if (typeof answer === "string") return answer;
  return answer.evidence.digests[index] === digestOf(new Uint8Array(0)) ? "query" : "results-differ";
}
