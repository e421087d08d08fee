import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Charge, CostProfile } from "@destiny/simulator/machine/cost-profile";

const SOURCE = "lists of Ed25519 signatures, at the profile's prices of one signature";
const SIGNATURE_BYTES = 64;

/** The profile `modern` for a cluster whose certificates are lists of signatures: a share is a signature, and a certificate one for each signer. */
export function withListCertificates(profile: CostProfile, faults: FaultModel): CostProfile {
  const { receive, certify, other, sizes } = profile;
  const { n, quorum, oneCorrect } = faults;
  const { sign, verify, certificate } = cryptographyOf(profile);
  const checked = (kind: string, signers: number): readonly [string, Charge] => {
    const before = { ...receive[kind]?.before, micros: signers * verify };
    return [kind, { ...receive[kind], before, source: SOURCE }];
  };
  const byQuorum = ["Commit", "CheckpointProof", "SbftPrepare", "SbftSlow", "HotStuffBlock"];
  const byHost: Charge = { before: { micros: sign }, source: SOURCE };
  const alone = certify["statement"];
  const bySigner = { ...alone, before: { micros: (alone?.before?.micros ?? 0) + sign }, source: SOURCE };
  const proof = (other["verify"]?.beside?.micros ?? 0) - certificate + oneCorrect * verify;
  return {
    ...profile,
    sizes: {
      ...{ ...sizes, share: SIGNATURE_BYTES, aggregate: quorum * SIGNATURE_BYTES },
      ...{ resultShare: SIGNATURE_BYTES, resultAggregate: oneCorrect * SIGNATURE_BYTES },
    },
    receive: {
      ...receive,
      ...Object.fromEntries(
        [...byQuorum.map((kind) => checked(kind, quorum)), checked("SbftFast", n)].filter(
          ([kind]) => kind in receive,
        ),
      ),
    },
    certify: {
      ...certify,
      default: bySigner,
      vote: bySigner,
      execution: byHost,
      checkpoint: byHost,
      fast: byHost,
    },
    combine: { default: { before: { microsPerShare: verify }, source: SOURCE } },
    other: { ...other, verify: { beside: { micros: proof }, source: SOURCE } },
  };
}

/** Takes the prices of Ed25519 and of a BLS certificate out of the sums in which `modern-profile.ts` has them. */
function cryptographyOf({
  receive,
  send,
  other,
}: CostProfile): Record<"sign" | "verify" | "certificate", number> {
  const sending = (send["default"]?.loop?.micros ?? 0) + (other["flush"]?.loop?.micros ?? 0);
  return {
    sign: (other["sign"]?.beside?.micros ?? 0) - sending,
    verify: other["request"]?.before?.micros ?? 0,
    certificate: receive["Commit"]?.before?.micros ?? 0,
  };
}
