import { join } from "node:path";
import { readEpochs } from "@destiny/node/configuration/chain-files";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { describeEpochs } from "@destiny/node/genesis/describe-cluster";
import { readChangeFile } from "@destiny/operator/changes/change-file";
import { hostSeedOf, seedsAtHand } from "@destiny/operator/changes/cluster-folder";
import { checkProposal, withKeptOpen } from "@destiny/operator/changes/plan";
import { approve } from "@destiny/operator/changes/proposal";
import { checkNewSigners } from "@destiny/operator/changes/signer-rules";
import { type Survey, surveyCluster } from "@destiny/operator/changes/survey";
import { Command } from "commander";
import { describeApprovals, readSeeds, saveProposal } from "../../change/approvals.ts";
import { withApprovalOptions } from "../../change/change-options.ts";
import { ChangeOutput } from "../../change/change-output.ts";
import { describeChangedModules } from "../../change/changed-modules.ts";
import { checkProgram } from "../../change/check-program.ts";
import { checkDecided, keepOpenOption } from "../../change/keep-open.ts";
import { beginRun, type ChangeRun, showDifference } from "../../change/run-change.ts";
import { signerChoicesOf, withSignerOptions } from "../../change/signer-options.ts";
import { checkWork, type ForecastOptions, overLimitOption } from "../../change/work-forecast.ts";
import { UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";

const EXAMPLES = `
Examples:
  destiny approve change.json --connect client.json --dry-run
  destiny approve change.json --connect client.json --key ada.key
  destiny approve change.json --connect client.json --key ada.key --signer signer-card.json
  destiny approve change.json --connect client.json --key ada.key --program shop-2.json
  destiny approve change.json --config replica-2        in a cluster that has no administrators yet

The difference is computed from the running cluster, and the approval is added to the file.`;

interface ApproveOptions extends ForecastOptions {
  readonly config?: string;
  readonly program?: string;
  readonly load?: boolean;
}

/** `destiny approve`: adds an approval to a `change.json`. */
export function approveCommand(): Command {
  const command = new Command("approve")
    .description("show what a change.json changes, and sign it")
    .argument("<file>", "the change.json")
    .option(
      "--program <file>",
      "refuse unless the change names this version file or module, which is not run",
    )
    .option("--load", "run the modules of --program to find all that they load; only for code that you trust")
    .addOption(overLimitOption())
    .option(
      "--config <folder>",
      "sign with the host key of this replica, if the cluster has no administrators",
    );
  return withSignerOptions(withApprovalOptions(command))
    .addOption(keepOpenOption())
    .addHelpText("after", EXAMPLES)
    .action(approveFile);
}

async function approveFile(file: string, options: ApproveOptions): Promise<void> {
  if (options.load && options.program === undefined) throw new UsageError("--load needs --program FILE");
  const proposal = withKeptOpen(readChangeFile(file), options);
  const run = await begin(options);
  const { survey, output } = run;
  checkProposal(survey, proposal);
  const seeds = options.dryRun ? [] : seedsOf(survey, options);
  const choices = await signerChoicesOf(options);
  const { program, load } = options;
  const { modules, refusal } =
    program === undefined ? {} : checkProgram(program, survey.current, proposal, load);
  // The difference is shown first, because it contains the fingerprint that a refusal may mention.
  showDifference(run, proposal, await describeChangedModules(run, proposal, modules));
  if (refusal !== undefined) throw refusal;
  if (program !== undefined) output.line(`${program} is the program that the change names`);
  if (!options.dryRun || choices.signerCard !== undefined) checkNewSigners(survey, proposal.next, choices);
  checkDecided(survey, proposal, options);
  await checkWork(survey, proposal.next, options);
  const approved = approve(proposal, survey.current, seeds);
  output.line(describeApprovals(survey, approved));
  if (options.dryRun) output.end("dry-run", survey.epochs.length - 1);
  else saveProposal(run, approved, file);
}

/**
 * With `--config`, reads the known epochs from the replica's folder, because that machine has no
 * `client.json`.
 */
async function begin(options: ApproveOptions): Promise<ChangeRun> {
  const { config } = options;
  if (config === undefined) return beginRun(options);
  const known = describeEpochs(readEpochs(config));
  const survey = await surveyCluster(join(config, CLUSTER_FILES.client), interruption(), known);
  return { survey, options, output: new ChangeOutput(options) };
}

function seedsOf(survey: Survey, { config, key }: ApproveOptions): Uint8Array[] {
  const hasNone = survey.current.administrators === undefined;
  if (config !== undefined && hasNone) return [hostSeedOf(config)];
  const seeds = key === undefined ? seedsAtHand(survey) : readSeeds(survey, key);
  if (seeds.length > 0) return seeds;
  throw new UsageError(
    hasNone
      ? "this cluster has no administrators yet, so its hosts approve: give --config with a replica's folder"
      : "only administrators approve changes of this cluster: name an administrator's key with --key",
  );
}
