import { createHash } from "node:crypto";
import { openAsBlob, statSync } from "node:fs";
import {
  looksLikeAttachmentDisclosure,
  openAttachmentDisclosure,
} from "@destiny/client/attachments/attachment-disclosure";
import { saveAs } from "@destiny/client/attachments/local-files";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { type AnyProof, proofHolds } from "@destiny/client/evidence/proof";
import { checkReceipt, InvalidReceiptError, looksLikeReceipt } from "@destiny/client/evidence/receipt";
import { replyFromJson } from "@destiny/client/proofs/reply-json";
import { checkDisclosure, looksLikeDisclosure } from "@destiny/client/sealed/disclosure";
import { voucherOfReply } from "@destiny/client/verify-reply";
import { ExportError } from "@destiny/node/host/export/format";
import { looksLikeExport, readExportFile } from "@destiny/operator/export/export-file";
import { parseJson } from "@destiny/system/files/read-json";
import { readInput, readText } from "@destiny/system/files/read-text";
import { Command } from "commander";
import { unlessUnwritable } from "../../client/transfer-progress.ts";
import { type ClientOptions, findCluster, withClusterOptions } from "../../cluster/find-cluster.ts";
import { factsOfExport, rowsOfExport, withProgress } from "../../export/describe-export.ts";
import { jsonOption } from "../../options/options.ts";
import { EXIT, Failure, UsageError } from "../../output/failure.ts";
import { invocation } from "../../output/invocation.ts";
import { formatPairs, inMegabytes, printJson, printLine } from "../../output/print.ts";
import {
  DISCLOSURE_LIMIT,
  describeDisclosure,
  describeProof,
  describeReceipt,
  factsOfProof,
  printableJson,
} from "../../output/verdict.ts";

const EXAMPLES = `
Examples:
  destiny verify receipt.json --connect client.json
  destiny get greeting --proof --dir cluster | destiny verify - --dir cluster
  destiny verify backup.destiny --connect client.json

The file holds the JSON of call.withReceipt() or db.disclose(), of a proof from call.withProof(), or of destiny get --proof, or is an export. No replica is asked:
only the cluster's client.json is trusted. Exit status 0 if the file is valid, also for the receipt of a refused call; 1 if it is not
valid; 2 if the file or the cluster's description cannot be read.`;

interface VerifyOptions extends Pick<ClientOptions, "dir" | "connect"> {
  readonly json?: true;
  readonly out?: string;
}

type Verdict =
  | { readonly valid: true; readonly facts: object; readonly words: string }
  | { readonly valid: false; readonly reason: string };

/** `destiny verify`: checks a receipt, a proof or an export offline, and says what it proves. */
export function verifyCommand(): Command {
  const command = new Command("verify")
    .description("check a receipt, a proof or an export offline, and say what it proves")
    .argument(
      "[file]",
      "the receipt, the proof or the export; - or none for a receipt or a proof on standard input",
    )
    .option(
      "--out <file>",
      "for the result of db.discloseAttachment(): write the proven content to this file",
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES);
  return withClusterOptions(command).action(verify);
}

async function verify(file: string | undefined, options: VerifyOptions): Promise<void> {
  const cluster = findCluster(options);
  const attachment = await attachmentDisclosureIn(file).catch(() => undefined);
  if (attachment === undefined && options.out !== undefined)
    throw new UsageError("--out needs a file that db.discloseAttachment() has saved");
  if (file !== undefined && looksLikeExport(file)) return verifyExport(file, cluster, options.json === true);
  const json = attachment ?? (await read(file));
  const verdict = await judge(json, cluster, options.out);
  if (options.json) {
    const printed = verdict.valid ? { valid: true, ...verdict.facts } : verdict;
    invocation().stdout.write(`${printableJson(printed, 2)}\n`);
    if (!verdict.valid) invocation().exitCode = EXIT.failed;
  } else if (verdict.valid) {
    // `printLine` is not used, because it would rewrite command names in the receipt's text.
    invocation().stdout.write(`${verdict.words}\n`);
  } else throw new Failure(`not valid: ${verdict.reason}`);
}

async function read(file: string | undefined): Promise<unknown> {
  if (file !== undefined && file !== "-")
    return parseJson(readText(file, "name the file of a receipt"), file);
  if (file === undefined && invocation().stdin.isTTY)
    throw new UsageError("which receipt? Name its file, or send it to standard input");
  return parseJson(await readInput(invocation().stdin, "standard input"), "standard input");
}

async function judge(json: unknown, cluster: ClusterDescription, out?: string): Promise<Verdict> {
  try {
    if (json instanceof Blob) return await judgeAttachment(json, cluster, out);
    if (looksLikeDisclosure(json)) return await judgeDisclosure(json, cluster);
    return await (looksLikeReceipt(json) ? judgeReceipt(json, cluster) : judgeProof(json, cluster));
  } catch (error) {
    if (error instanceof InvalidReceiptError) return { valid: false, reason: error.message };
    throw error;
  }
}

async function judgeReceipt(json: unknown, cluster: ClusterDescription): Promise<Verdict> {
  const receipt = await checkReceipt(json, cluster);
  const words = describeReceipt(receipt, await signersOf(json, cluster));
  return { valid: true, facts: { type: "receipt", ...receipt }, words };
}

async function judgeDisclosure(json: unknown, cluster: ClusterDescription): Promise<Verdict> {
  const disclosure = await checkDisclosure(json, cluster);
  const words = describeDisclosure(disclosure, await signersOf(Object(json).receipt, cluster));
  return { valid: true, facts: { type: "disclosure", ...disclosure }, words };
}

async function attachmentDisclosureIn(path: string | undefined): Promise<Blob | undefined> {
  if (path === undefined || !statSync(path).isFile()) return undefined;
  const file = await openAsBlob(path);
  return (await looksLikeAttachmentDisclosure(file)) ? file : undefined;
}

async function judgeAttachment(file: Blob, cluster: ClusterDescription, out?: string): Promise<Verdict> {
  const { given, receipt, reference, content } = await openAttachmentDisclosure(file, cluster);
  const hash = createHash("sha256");
  for await (const part of content()) hash.update(part);
  if (out !== undefined) await unlessUnwritable(out, saveAs(out, content()));
  const sha256 = hash.digest("hex");
  const words = `${describeReceipt(receipt, await signersOf(given, cluster))}

The content of the call's attachment ${reference.attachment}
has the SHA-256 ${sha256}.${"label" in reference ? `\n${DISCLOSURE_LIMIT}` : ""}`;
  return { valid: true, facts: { type: "attachment", reference, sha256, receipt }, words };
}

async function judgeProof(json: unknown, cluster: ClusterDescription): Promise<Verdict> {
  // `withProof()` returns the proof beside a copy of the value. That copy is neither checked nor shown.
  const inner: unknown = Object(json).proof;
  const proof = ("reply" in Object(inner) ? inner : json) as AnyProof;
  if (!(await proofHolds(proof, cluster)))
    return { valid: false, reason: "this is no receipt, and no unchanged proof of this cluster" };
  const facts = factsOfProof(proof);
  return {
    valid: true,
    facts: { type: "proof", ...facts },
    words: describeProof(facts, await signersOf(proof, cluster)),
  };
}

/** The cluster's description, with the fault model of the epoch that signed a valid receipt or proof. */
async function signersOf(valid: unknown, cluster: ClusterDescription): Promise<ClusterDescription> {
  const voucher = await voucherOfReply(replyFromJson(Object(valid).reply ?? valid), cluster);
  return { ...cluster, faults: voucher?.faults ?? cluster.faults };
}

/** `destiny verify` for an export: reads the whole file, and says what it proves. */
async function verifyExport(file: string, cluster: ClusterDescription, json: boolean): Promise<void> {
  try {
    const facts = await withProgress("verifying", ({ onProgress }) =>
      readExportFile(file, { cluster, onProgress }),
    );
    if (json) return printJson({ valid: true, type: "export", ...factsOfExport(facts), bytes: facts.bytes });
    const kind = facts.attachments?.absent ? "an incomplete" : "a whole, unchanged";
    printLine(`valid: ${kind} export of this cluster, of ${inMegabytes(facts.bytes)}`);
    printLine(formatPairs(rowsOfExport(facts)));
  } catch (error) {
    if (!(json && error instanceof ExportError)) throw error;
    printJson({ valid: false, reason: error.message });
    invocation().exitCode = EXIT.failed;
  }
}
