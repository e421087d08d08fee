import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { clientStatementOf } from "@destiny/core/wire/clients/client-checks";
import { toHex } from "@destiny/core/wire/hex";
import {
  type ApprovedReconfiguration,
  approvalChecks,
  isApproved,
  readReconfiguration,
} from "@destiny/core/wire/members/reconfiguration";
import { fromDigest, Reader, unlessMalformed } from "@destiny/core/wire/reader";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import { decodeDescription } from "../../genesis/description.ts";
import { epochOf } from "../../genesis/epoch.ts";
import { type Genesis, preambleOf } from "../../genesis/genesis.ts";

/** An approved change with its description. */
export interface DescribedChange {
  readonly approved: ApprovedReconfiguration;
  /** The description of the next epoch, or the reason why this version cannot read it. */
  readonly next: Genesis | ConfigurationError;
}

/** Reads the description of a change. */
export function describeChange(approved: ApprovedReconfiguration): DescribedChange {
  try {
    return { approved, next: decodeDescription(approved.change.description) };
  } catch (error) {
    if (error instanceof ConfigurationError) return { approved, next: error };
    throw error;
  }
}

/** The description of a change; undefined if there is no change, or its description cannot be read. */
export function nextOf(change: DescribedChange | null): Genesis | undefined {
  return change === null || change.next instanceof ConfigurationError ? undefined : change.next;
}

/**
 * Finds the pending change of one epoch in the members' reports, for a machine that does not execute. A
 * change with valid approvals counts once f + 1 members report it, and until f + 1 members report that it is
 * gone. Approvals alone do not suffice: a faulty member may hold an approved change that the cluster never
 * accepted.
 */
export class ChangeFinder {
  readonly epoch: Genesis;
  /**
   * By a member's certificate fingerprint: the highest serial number of a change that the member reports as
   * no longer pending.
   */
  readonly #endedSerials = new Map<string, number>();
  /**
   * By a member's certificate fingerprint: the digest of the pending change that the member last reported.
   */
  readonly #reportedDigests = new Map<string, string | undefined>();
  #newestChange: DescribedChange | null = null;

  constructor(epoch: Genesis) {
    this.epoch = epoch;
  }

  /**
   * Whether {@link pending} is reliable: f + 1 members have reported an approved change, or that none is
   * pending.
   */
  get hasFound(): boolean {
    return this.#newestChange !== null || this.#hasChangeEnded();
  }

  get pending(): DescribedChange | null {
    return this.#hasChangeEnded() ? null : this.#newestChange;
  }

  #hasChangeEnded(): boolean {
    const serial = this.#newestChange?.approved.change.serial ?? 0;
    const denials = [...this.#endedSerials.values()].filter((gone) => gone >= serial).length;
    return denials >= faultsOfGenesis(this.epoch).oneCorrect;
  }

  /**
   * Records the report of the machine that has this certificate. Reports of other machines than this epoch's
   * members are ignored.
   */
  note(fingerprint: string | undefined, { epoch, role, serial, pending }: MachineReport): void {
    const member = this.epoch.replicas.find(({ certificate }) => certificate.fingerprint === fingerprint);
    if (member === undefined || role !== "member" || epoch !== epochOf(this.epoch).number) return;
    this.#endedSerials.set(member.certificate.fingerprint, pending === null ? serial : serial - 1);
    const known = this.#newestChange?.approved.change.serial ?? 0;
    this.#reportedDigests.set(member.certificate.fingerprint, pending?.digest);
    if (pending === null || serial <= known) return;
    const reporters = [...this.#reportedDigests.values()].filter((digest) => digest === pending.digest);
    if (reporters.length < faultsOfGenesis(this.epoch).oneCorrect) return;
    const approved = unlessMalformed(() =>
      readReconfiguration(new Reader(Uint8Array.from(Buffer.from(pending.change, "base64").subarray(1)))),
    );
    if (approved === null || toHex(approved.digest) !== pending.digest) return;
    if (approved.change.serial > known && this.#hasValidApprovals(approved))
      this.#newestChange = describeChange(approved);
  }

  #hasValidApprovals(approved: ApprovedReconfiguration): boolean {
    const { number, administrators } = epochOf(this.epoch);
    const preamble = preambleOf(this.epoch);
    const checks = approvalChecks(approved);
    const verdicts = checks.map(({ client, statement, signature }) => {
      const message = clientStatementOf(statement, preamble);
      return openEd25519().verify({ publicKey: fromDigest(client), message, signature });
    });
    applyVerdicts(checks, verdicts);
    return approved.change.epoch === number + 1 && isApproved(approved, administrators, digestOf);
  }
}
