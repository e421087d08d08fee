import { readSignerCard } from "@destiny/node/signers/signer-card";
import { fingerprintOfSigner } from "@destiny/signer/card";
import { Command } from "commander";
import { jsonOption } from "../commands/options.ts";
import { formatPairs, printJson, printLine } from "../output/print.ts";

const EXAMPLES = `
Examples:
  destiny signer check signer-card.json --evidence evidence.json --policy policy.json
  destiny signer check signer-card.json --evidence evidence.json --policy policy.json --certificates vcek.der --certificates chain.pem

A policy file:
  { "measurements": ["96 hex digits"],
    "roots": [{ "sha256": "64 hex digits", "minimumFirmware": { "bootloader": 4, "tee": 0, "snp": 24, "microcode": 219 } }] }

The command uses no network, and does not check whether AMD has revoked a certificate. The exit status is 0 only if the policy accepts
the evidence.`;

interface CheckOptions {
  readonly evidence: string;
  readonly policy: string;
  readonly certificates?: readonly string[];
  readonly json?: true;
}

/** `destiny signer check`: verifies an attested signer's evidence, and approves nothing. */
export function checkCommand(): Command {
  return new Command("check")
    .description("experimental: verify an attested signer's AMD SEV-SNP report against a policy")
    .argument("<card>", "the signer's signer-card.json")
    .requiredOption("--evidence <file>", "the signer's evidence.json")
    .requiredOption("--policy <file>", "the accepted measurements, roots and firmware")
    .option(
      "--certificates <file>",
      "AMD's certificates in PEM or DER, if the evidence lacks them; repeatable",
      (file: string, earlier: readonly string[] = []) => [...earlier, file],
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(check);
}

async function check(cardPath: string, options: CheckOptions): Promise<void> {
  // The other signer commands do without the certificate library.
  const { examineEvidence } = await import("@destiny/node/signers/snp/verify-evidence");
  const card = readSignerCard(cardPath);
  const files = { evidencePath: options.evidence, policyPath: options.policy };
  const report = examineEvidence({ card, ...files, certificatePaths: options.certificates, now: new Date() });
  const fingerprint = fingerprintOfSigner(card);
  if (options.json) return printJson({ fingerprint, bootEpoch: card.bootEpoch, ...report });
  const parts = Object.entries(report.firmware).map(([part, version]) => `${part} ${version}`);
  printLine(`The policy accepts the evidence of the signer ${fingerprint}. Revocation was not checked.`);
  printLine(
    formatPairs([
      ["Measurement:", report.measurement],
      ["Firmware:", parts.join(", ")],
      ["Root certificate:", report.root],
      ["Digest of the report:", report.digest],
      ["Next:", "destiny accept for a new cluster, or destiny signer approve for a lost signer"],
    ]),
  );
}
