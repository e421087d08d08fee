import type { AdmissionReport } from "@destiny/core/replica/intake/admission-control/admission-report";
import { organisationIdOf } from "@destiny/core/wire/clients/user-id";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";

/** An organisation or a key whose calls wait for a credit, or were refused in the last one to two minutes. */
export interface GateAccount {
  readonly organisation?: string;
  /** Anybody may read a status, so a client's name is left to those who have the genesis. */
  readonly key?: string;
  readonly waiting: number;
  readonly refused: number;
}

/** A replica's admission control, which status reports and metrics call `gate`. */
export interface GateStatus extends Omit<AdmissionReport, "accounts"> {
  readonly accounts: readonly GateAccount[];
}

export function gateStatusOf(
  report: AdmissionReport,
  issuers: readonly { readonly organisation: string }[] = [],
): GateStatus {
  const names = new Map(
    issuers.map(({ organisation }) => [organisationIdOf(organisation, digestOf), organisation]),
  );
  const accounts = report.accounts.map(({ account, ...counts }) => {
    const organisation = names.get(account);
    return organisation === undefined ? { key: toHex(account), ...counts } : { organisation, ...counts };
  });
  return { ...report, accounts };
}
