import { existsSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import type { ReadmissionApprovals } from "@destiny/core/wire/members/readmission";
import { isValidHexSignature } from "@destiny/crypto/signatures/hex-keys";
import type { SubsystemDescription } from "@destiny/signer/connection/subsystem";
import {
  type ApprovalFile,
  type ApprovedSigner,
  approvedStatementOf,
  readApprovalFile,
  readmissionApprovalsOf,
} from "../../configuration/approval-file.ts";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { administratorsOf, digestOfHex } from "../../genesis/epoch.ts";

const REMEDY =
  "collect approvals with destiny signer approve, run destiny signer use, and restart the replica";

/** The approvals of a replica's external signer, as its folder had them when the epoch's run began. */
export class OwnApprovals {
  /**
   * The approvals in the form that a readmission command carries; undefined unless enough administrators of
   * the epoch have approved.
   */
  readonly approved: ReadmissionApprovals | undefined;
  /** The file with its valid approvals only, or the reason why it is of no use. */
  readonly #approvalsOrReason: ApprovalFile | string;
  readonly #bootEpoch: number;

  /**
   * `signer` describes the signer that is connected. The card in the folder is not used, because `destiny
   * signer use` may have replaced it since the connection was made.
   */
  constructor(configuration: ReplicaConfiguration, signer: SubsystemDescription) {
    const { tier, bootEpoch, identityKey, shareKey } = signer;
    const card = { tier, bootEpoch, identityKey: toHex(identityKey), shareKey: toHex(shareKey) };
    const found = readValidApprovals(configuration, card);
    this.#approvalsOrReason = found;
    this.#bootEpoch = card.bootEpoch;
    this.approved = typeof found === "string" ? undefined : readmissionApprovalsOf(found, card);
  }

  /**
   * Why these approvals do not admit this signer while the signer of boot epoch `inForce` is in force, as a
   * sentence for operators; null if they do, or this signer is in force.
   */
  lack(inForce: number): string | null {
    const found = this.#approvalsOrReason;
    if (inForce === this.#bootEpoch) return null;
    if (typeof found === "string") return `${found}: ${REMEDY}`;
    if (found.replaces === inForce) return null;
    return `the approvals replace the signer of boot epoch ${found.replaces}, and that of boot epoch ${inForce} is in force: ${REMEDY}`;
  }
}

function readValidApprovals(
  configuration: ReplicaConfiguration,
  card: ApprovedSigner,
): ApprovalFile | string {
  const { externalSigner, genesis, preamble, self } = configuration;
  const { approvalsPath } = present(externalSigner, "an external signer");
  const file = readOrExplain(approvalsPath);
  if (typeof file === "string") return file;
  const isOwn = digestOfHex(file.cluster) === preamble.cluster && file.hostKey === self.hostKey;
  if (!isOwn || file.bootEpoch !== card.bootEpoch)
    return `${approvalsPath} is for another cluster, replica or signer`;
  const { keys, threshold } = administratorsOf(genesis);
  const message = approvedStatementOf(file, card);
  const approvals = keys.flatMap(
    (key) => file.approvals.find((each) => each.key === key && isValidHexSignature(each, message)) ?? [],
  );
  if (approvals.length >= threshold) return { ...file, approvals };
  return `${approvalsPath} has ${approvals.length} of the ${threshold} approvals that it needs from the present administrators`;
}

/**
 * Reads the approvals, or returns why they cannot be read. A damaged file must not stop a replica whose
 * signer was admitted long ago.
 */
function readOrExplain(path: string): ApprovalFile | string {
  if (!existsSync(path)) return `${path} is missing`;
  try {
    return readApprovalFile(path);
  } catch (error) {
    if (error instanceof ConfigurationError) return error.message;
    throw error;
  }
}
