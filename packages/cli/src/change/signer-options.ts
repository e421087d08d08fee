import { readSignerCard } from "@destiny/node/configuration/signer-card";
import type { SignerChoices } from "@destiny/operator/changes/signer-rules";
import { requiredEvidenceOf } from "@destiny/operator/signers/required-evidence";
import type { Command } from "commander";
import { UsageError } from "../output/failure.ts";
import { type EvidenceOptions, evidenceFilesOf, withEvidenceOptions } from "../signer/evidence-options.ts";

/** The options with which an administrator approves the new signer that a change names. */
export interface SignerOptions extends EvidenceOptions {
  readonly signer?: string;
  readonly allowEmbeddedSigner?: boolean | undefined;
}

/** Adds the options of a command that may sign a change with a new signer. */
export function withSignerOptions(command: Command): Command {
  command.option("--signer <file>", "the card of the new external signer, from the signer's machine");
  return withEvidenceOptions(command).option(
    "--allow-embedded-signer",
    "accept a member without an external signer in a cluster that has them",
  );
}

/** Reads the card that the options name, and verifies its evidence. */
export async function signerChoicesOf(options: SignerOptions): Promise<SignerChoices> {
  const { signer, allowEmbeddedSigner } = options;
  if (signer === undefined) {
    if ((options.evidence ?? options.policy ?? options.certificates) === undefined)
      return { allowEmbeddedSigner };
    throw new UsageError("evidence and policy are for an attested signer: name its card with --signer");
  }
  const signerCard = readSignerCard(signer);
  await requiredEvidenceOf(signerCard, evidenceFilesOf(options));
  return { signerCard, allowEmbeddedSigner };
}
