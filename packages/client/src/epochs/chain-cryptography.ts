import type { Check, ClientCheck } from "@destiny/core/wire/check";
import { statementOf } from "@destiny/core/wire/claim";
import { fromDigest } from "@destiny/core/wire/reader";
import { approvalStatement, type Preamble } from "@destiny/core/wire/statement";
import type { Verdicts } from "@destiny/core/wire/verdicts";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { ClusterDescription } from "../cluster-description.ts";
import { isValidCertificate } from "../verify-certificate.ts";

/**
 * Returns the verdicts on a handover's certificate and approvals, under the keys of the epoch that has
 * `ended`.
 */
export async function verifyHandoverChecks(
  checks: readonly Check[],
  ended: ClusterDescription,
): Promise<Verdicts> {
  const verdicts: boolean[] = [];
  for (const check of checks) {
    const holds = check.type === "client" ? isValidApproval(check, ended) : await isCertified(check, ended);
    if (!holds && check.type !== "client") return checks.map(() => false);
    verdicts.push(holds);
  }
  return verdicts;
}

async function isCertified(check: Check, ended: ClusterDescription): Promise<boolean> {
  const keys = ended.replyScheme.kind === "plain" ? ended.handoverScheme : ended.replyScheme;
  if (check.type !== "certificate" || keys === undefined) return false;
  const statement = statementOf(check.claim, ended, digestOf);
  return isValidCertificate(keys, { statement, certificate: check.aggregate });
}

function isValidApproval({ client, statement, signature }: ClientCheck, preamble: Preamble): boolean {
  if (statement.type !== "approval") return false;
  const message = approvalStatement(preamble, statement.change);
  return openEd25519().verify({ publicKey: fromDigest(client), message, signature });
}
