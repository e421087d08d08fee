import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import {
  APPROVALS_FILE,
  type ApprovalFile,
  readApprovalFile,
} from "@destiny/node/configuration/approval-file";
import { NEXT_FOLDER } from "@destiny/node/configuration/machine-keys";
import { CARD_FILE, readMemberCard } from "@destiny/node/configuration/member-card";
import { readSignerCard } from "@destiny/node/configuration/signer-card";
import { fingerprintOfSigner, SIGNER_CARD_FILE, type SignerCard } from "@destiny/signer/card";
import { replaceJsonFile } from "../changes/change-file.ts";
import { hostSeedOf } from "../changes/cluster-folder.ts";
import { checkReplacement, type KnownSigners, namesSigner, presentSeats } from "../changes/known-signers.ts";
import type { Seat } from "../changes/seats.ts";
import { flawOfApprovals, mergeApprovals, type NamedApprovals } from "./merge-approvals.ts";

/** What {@link useSigner} has done. */
export interface UsedSigner {
  /** Where the card is now. */
  readonly cardPath: string;
  /** The replica's number; null if the card belongs to keys that are not in force yet. */
  readonly member: number | null;
  /** The merged approvals that were stored beside the card; null if the signer needs no readmission. */
  readonly approvals: ApprovalFile | null;
}

/**
 * Gives the replica in a folder the card of its external signer, with the approvals in `approvalPaths` if the
 * signer has yet to be admitted. Throws {@link ConfigurationError}, and changes nothing then. After a crash
 * the same call completes the work.
 */
export function useSigner(
  directory: string,
  known: KnownSigners,
  card: SignerCard,
  approvalPaths: readonly string[],
): UsedSigner {
  const hostKey = publicKeyOf(hostSeedOf(directory));
  const seat = presentSeats(known).find((each) => each.hostKey === hostKey);
  const next = join(directory, NEXT_FOLDER);
  if (isNamedIn(next, card)) return { cardPath: writeCard(next, card), member: null, approvals: null };
  if (seat === undefined) {
    if (isNamedIn(directory, card))
      return { cardPath: writeCard(directory, card), member: null, approvals: null };
    throw new ConfigurationError(
      `the machine in ${directory} is no member, and its ${CARD_FILE} does not name the signer ${fingerprintOfSigner(card)}: ` +
        "run destiny keys with a new folder and --signer",
    );
  }
  const approvalsPath = join(directory, APPROVALS_FILE);
  if (namesSigner(seat, card)) {
    const cardPath = writeCard(directory, card);
    // Keep the approvals if they are for this signer: a replica that is behind needs them until it has
    // executed the signer's readmission.
    if (readIfValid(approvalsPath, readApprovalFile)?.bootEpoch !== card.bootEpoch)
      rmSync(approvalsPath, { force: true });
    return { cardPath, member: seat.member, approvals: null };
  }

  checkReplacement(known, seat, card);
  const kept = readIfValid(approvalsPath, readApprovalFile);
  const predecessors =
    known.signers === null ? knownBootEpochs(directory, seat, kept) : [seat.signer.bootEpoch];
  const expected = {
    known,
    seat,
    card,
    predecessors: predecessors.filter((epoch) => epoch !== card.bootEpoch),
  };
  const files: NamedApprovals[] = approvalPaths.map((name) => ({ name, file: readApprovalFile(name) }));
  if (files.length === 0 && kept !== null && flawOfApprovals(expected, kept) === null)
    files.push({ name: approvalsPath, file: kept });
  const approvals = mergeApprovals(expected, files);
  // The card comes last, so that a replica never finds the new card without its approvals.
  replaceJsonFile(approvalsPath, approvals);
  return { cardPath: writeCard(directory, card), member: seat.member, approvals };
}

/**
 * The boot epochs of all signers that the replica's folder mentions. Only the replicated state says which of
 * them the cluster has admitted last.
 */
function knownBootEpochs(directory: string, { signer }: Seat, kept: ApprovalFile | null): number[] {
  const card = readIfValid(join(directory, SIGNER_CARD_FILE), readSignerCard);
  const epochs = [signer.bootEpoch, kept?.replaces, kept?.bootEpoch, card?.bootEpoch];
  return [...new Set(epochs.filter((epoch) => epoch !== undefined))];
}

function isNamedIn(folder: string, card: SignerCard): boolean {
  const member = readIfValid(join(folder, CARD_FILE), readMemberCard);
  return member !== null && namesSigner(member, card);
}

function writeCard(folder: string, card: SignerCard): string {
  const path = join(folder, SIGNER_CARD_FILE);
  replaceJsonFile(path, card);
  return path;
}

/**
 * Reads a file with `read`. Returns null if the file is missing or damaged, so that the caller can replace
 * it.
 */
function readIfValid<T>(path: string, read: (path: string) => T): T | null {
  try {
    return existsSync(path) ? read(path) : null;
  } catch (error) {
    if (error instanceof ConfigurationError) return null;
    throw error;
  }
}
