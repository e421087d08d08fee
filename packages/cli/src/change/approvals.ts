import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { keyBeside } from "@destiny/node/configuration/key-beside";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { administratorsOf } from "@destiny/node/genesis/epoch";
import { readChangeFile, writeChangeFile } from "@destiny/operator/changes/change-file";
import { updateClientFile } from "@destiny/operator/changes/cluster-folder";
import { digestOfProposal, missingApprovals, type Proposal } from "@destiny/operator/changes/proposal";
import type { Survey } from "@destiny/operator/changes/survey";
import { isThere } from "@destiny/system/files/read-text";
import { clusterWords } from "../cluster/find-cluster.ts";
import { shellWord } from "../output/command-name.ts";
import { EXIT, UsageError } from "../output/failure.ts";
import { invocation } from "../output/invocation.ts";
import type { ChangeOptions } from "./change-options.ts";
import type { ChangeOutput } from "./change-output.ts";

const CHANGE_FILE = "change.json";

interface Scene {
  readonly survey: Survey;
  readonly options: ChangeOptions;
  readonly output: ChangeOutput;
}

/** Reads administrators' private keys from these files. Throws if a key is not an administrator's. */
export function readSeeds({ current }: Survey, files: readonly string[]): Uint8Array[] {
  const { keys } = administratorsOf(current);
  return files.map((file) => {
    if (!isThere(file)) throw new UsageError(`${file} is missing: name an administrator's key`);
    const seed = readClientKey(file);
    if (keys.includes(publicKeyOf(seed))) return seed;
    throw new UsageError(
      current.administrators === undefined
        ? "this cluster has no administrators yet, so its hosts approve: give --config with a replica's folder"
        : `${file} is not the key of an administrator of epoch ${current.epoch ?? 0}`,
    );
  });
}

/** Says how many administrators or hosts have approved a proposal. */
export function describeApprovals({ current }: Survey, { approvals }: Proposal): string {
  const { keys, threshold } = administratorsOf(current);
  const who = current.administrators === undefined ? "hosts" : "administrators";
  const needed = approvals.length < threshold ? `, and ${threshold} must approve` : "";
  return `approved by ${approvals.length} of ${keys.length} ${who}${needed}`;
}

/**
 * Adds the approvals from the change file to a proposal, if an earlier run has saved the same proposal there.
 */
export function withSavedApprovals(proposal: Proposal, { out = CHANGE_FILE }: ChangeOptions): Proposal {
  const saved = savedIn(out);
  if (saved === null || digestOfProposal(saved) !== digestOfProposal(proposal)) return proposal;
  return { ...proposal, approvals: [...proposal.approvals, ...saved.approvals] };
}

/**
 * Writes a proposal for further approvals. Without `--out` the exit status is 1, so that no script takes the
 * change for done.
 */
export function leaveForApproval(scene: Scene, proposal: Proposal): void {
  const { out, out: file = CHANGE_FILE } = scene.options;
  if (isThere(file)) checkReplaceable(file, proposal, out !== undefined);
  saveProposal(scene, proposal, file);
  if (out === undefined) invocation().exitCode = EXIT.failed;
}

/** Writes a proposal to a file, and prints the commands that approve and submit it. */
export function saveProposal({ survey, options, output }: Scene, proposal: Proposal, file: string): void {
  writeChangeFile(file, proposal);
  refreshClientFile(survey);
  const missing = missingApprovals(proposal, survey.current);
  const name = shellWord(file);
  const where = clusterWords(options);
  const how = survey.current.administrators === undefined ? "--config REPLICA" : `--key FILE ${where}`;
  output.line(`the change is in ${file}, and is not submitted`);
  const signer = options.signer === undefined ? "" : " --signer CARD";
  const embedded = options.allowEmbeddedSigner ? " --allow-embedded-signer" : "";
  if (missing > 0) output.line(`Approve it:  destiny approve ${name} ${how}${signer}${embedded}`);
  const hasKey =
    survey.current.admission.type === "anyone" || keyBeside(survey.clientFile, "clientKey") !== undefined;
  const client = hasKey ? "" : " --client-key FILE";
  output.line(`Submit it:   destiny change ${name} ${where}${client}`);
  output.end("written", survey.epochs.length - 1, { file, missingApprovals: missing });
}

/**
 * Updates `client.json`. Otherwise, for an administrator who only approves, the file would one day list no
 * present member.
 */
function refreshClientFile({ clientFile, epochs }: Survey): void {
  try {
    if (isThere(clientFile)) updateClientFile(clientFile, epochs);
  } catch {
    // The file is read-only. It still reaches the cluster for now.
  }
}

/**
 * Throws unless the file holds a change. Without `--out`, also throws if that is a different change that is
 * still open.
 */
function checkReplaceable(file: string, proposal: Proposal, isNamed: boolean): void {
  const saved = savedIn(file);
  if (saved === null)
    throw new UsageError(`${file} exists and is not a change.json: name another file with --out`);
  const isOutdated =
    saved.cluster === proposal.cluster &&
    (saved.epoch !== proposal.epoch || saved.serial !== proposal.serial);
  if (isNamed || isOutdated || digestOfProposal(saved) === digestOfProposal(proposal)) return;
  throw new UsageError(`${file} holds another change: delete that file, or name another with --out`);
}

function savedIn(file: string): Proposal | null {
  try {
    const saved = readChangeFile(file);
    digestOfProposal(saved);
    return saved;
  } catch {
    return null;
  }
}
