import { type PlantedBug, plant } from "../planted-bug.ts";

const MEMBERSHIP = "packages/core/src/replica/state/members/membership.ts";
const ADMISSION = "packages/core/src/wire/members/readmission.ts";
const APPROVAL = "packages/core/src/wire/members/approval.ts";
const CLIENT_CHECKS = "packages/core/src/wire/clients/client-checks.ts";
const CHECK_GENESIS = "packages/node/src/genesis/check-genesis.ts";
const SUBSYSTEMS = "packages/node/src/host/setup/subsystems.ts";
const RULES = "packages/node/src/host/signer/signer-readmission.test.ts";
const INTRUDER = "lab/check/src/byzantine/intruder.slow.test.ts";
const source = "docs/design.md#readmission";

/** A bug in which the digest that administrators sign leaves out one field. */
function leavesOut(field: string, find: string) {
  const title = `an approval of a signer does not name the ${field}`;
  return { title, source, file: ADMISSION, find, test: [RULES, field] } as const;
}

/** The approval of external signers. */
export const APPROVAL_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "signer-needs-no-approval": {
    title: "admits an external signer at its host's word",
    source,
    file: MEMBERSHIP,
    find: " && this.#hasApproval(readmission, key);",
    replace: ";",
    test: [INTRUDER, "with approvals, the intruder's signer is refused"],
  },
  "signer-approvals-not-sent": {
    title: "a replica asks for the readmission of its new signer without the approvals",
    source,
    file: "packages/core/src/replica/epochs/readmission.ts",
    find: ", identities.approved);",
    replace: ");",
    test: [INTRUDER, "a lost external signer is replaced"],
  },
  "signer-approvals-optional": {
    title: "admits an external signer whose readmission has no approvals at all",
    source,
    file: MEMBERSHIP,
    find: "if (approved === null || administrators === undefined) return false;",
    replace: "if (approved === null || administrators === undefined) return true;",
    test: [RULES, "no approvals"],
  },
  "signer-approval-any-digest": {
    title: "does not compare the approved digest with the readmission",
    source,
    file: MEMBERSHIP,
    find: "approved.digest === digest && ",
    test: [RULES, "identity key"],
  },
  "signer-approver-twice": {
    title: "counts one administrator's approval twice",
    source,
    file: APPROVAL,
    find: "return approvers.size >= threshold;",
    replace: "return approvers.size > 0 && valid.length >= threshold;",
    test: [RULES, "one approver twice"],
  },
  "signer-approver-anybody": {
    title: "counts the approval of a key that is no administrator's",
    source,
    file: APPROVAL,
    find: ".filter((key) => keys.includes(key))",
    test: [RULES, "a host's key"],
  },
  "signer-approval-unsigned": {
    title: "counts an approval with a false signature",
    source,
    file: APPROVAL,
    find: "approval.valid === true",
    replace: "approval.valid !== null",
    test: [RULES, "a false signature"],
  },
  "signer-approval-of-a-change": {
    title: "takes the approval of a change for that of a signer",
    source,
    file: CLIENT_CHECKS,
    find: "return signerApprovalStatement(",
    replace: "return approvalStatement(",
    test: [RULES, "approvals of a change"],
  },
  "signer-approvals-unchecked": {
    title: "verifies no approvals once the attestation has a verdict",
    source,
    file: CLIENT_CHECKS,
    find: "if (approved === null) return;",
    replace: "if (approved === null || readmission.valid !== null) return;",
    test: ["packages/core/src/wire/members/readmission.test.ts", "every approval is checked once"],
  },
  "signer-approval-any-replica": leavesOut("replica", ".digest(replacement.hostKey)"),
  "signer-approval-any-predecessor": leavesOut("predecessor", ".u48(replacement.predecessor)"),
  "signer-approval-any-identity-key": leavesOut("identity key", ".bytes(identityKey)"),
  "signer-approval-any-share-key": leavesOut("share key", ".bytes(shareKey)"),
  "signer-approval-any-boot-epoch": leavesOut("boot epoch", ".u48(bootEpoch)"),
  "signer-approval-any-tier": leavesOut("tier", ".u8(tier)"),
  "signer-approval-any-report": leavesOut("report", ".digest(replacement.evidence)"),
  "signer-approvals-known-everywhere": {
    title: "without external signers, executes a readmission with approvals otherwise than released versions",
    source,
    file: MEMBERSHIP,
    find: "some(({ isExternal }) => isExternal)",
    replace: "some(() => true)",
    test: [RULES, "without external signers, a readmission with approvals"],
  },
  "signer-embedded-with-approvals": {
    title: "admits an embedded signer whose readmission has approvals",
    source,
    file: MEMBERSHIP,
    find: "!== true) return approved === null;",
    replace: "!== true) return true;",
    test: [RULES, "an embedded signer beside external ones"],
  },
  "signer-of-any-tier": {
    title: "admits a signer whose tier does not fit its replica",
    source,
    file: SUBSYSTEMS,
    find: 'if (isExternal !== (tier === "T2" || tier === "T3")) return false;',
    test: [RULES, "an external signer has the tier"],
  },
  "signer-approved-by-hosts": {
    title: "accepts external signers although a replica holds an administrator's key",
    source,
    file: CHECK_GENESIS,
    find: "keys.every((key) => !held.has(key))",
    replace: "keys.some((key) => !held.has(key))",
    test: [RULES, "external signers need administrators"],
  },
  "signer-with-dealt-share": {
    title: "accepts external signers whose shares a dealer knows",
    source,
    file: CHECK_GENESIS,
    find: 'if (schemes.commits.kind === "threshold")',
    replace: "if (false)",
    test: [RULES, "external signers have no threshold key"],
  },
});
