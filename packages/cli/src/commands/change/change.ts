import { checkNextMembers } from "@destiny/operator/changes/carry-out";
import { readChangeFile } from "@destiny/operator/changes/change-file";
import { seedsAtHand } from "@destiny/operator/changes/cluster-folder";
import {
  checkProposal,
  isCarriedOut,
  proposeCancellation,
  withKeptOpen,
} from "@destiny/operator/changes/plan";
import { approve, missingApprovals } from "@destiny/operator/changes/proposal";
import { checkNewSigners } from "@destiny/operator/changes/signer-rules";
import { Command } from "commander";
import { describeApprovals, readSeeds, withSavedApprovals } from "../../change/approvals.ts";
import { type ChangeOptions, withSubmitOptions } from "../../change/change-options.ts";
import { keepOpenOption } from "../../change/keep-open.ts";
import {
  beginRun,
  type ChangeRun,
  confirmInForce,
  finish,
  settleRun,
  showDifference,
} from "../../change/run-change.ts";
import { signerChoicesOf, withSignerOptions } from "../../change/signer-options.ts";
import { shellWord } from "../../output/command-name.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";

const EXAMPLES = `
Examples:
  destiny change change.json --dir cluster     submits a change that has its approvals
  destiny change --dir cluster                 watches the pending change
  destiny change --cancel --dir cluster        needs as many approvals as a change

A change can be cancelled until its last member is ready.`;

interface Options extends ChangeOptions {
  readonly cancel?: true;
}

/** `destiny change`: submits, watches or cancels a change. */
export function changeCommand(): Command {
  const command = new Command("change")
    .description("submit a change.json, or watch or cancel the pending change")
    .argument("[file]", "a change.json")
    .option("--cancel", "cancel the pending change");
  return withSignerOptions(withSubmitOptions(command))
    .addOption(keepOpenOption())
    .addHelpText("after", EXAMPLES)
    .action(change);
}

async function change(file: string | undefined, options: Options): Promise<void> {
  if (file !== undefined && options.cancel)
    throw new UsageError("--cancel cancels the change that is pending, and takes no file");
  if (file !== undefined) return submitFile(file, options);
  const run = await beginRun(options);
  const { survey } = run;
  if (survey.pending === null) return reportNothingPending(run);
  showDifference(run, survey.pending);
  if (!options.cancel) return finish(run, survey.pending);

  run.output.line("this pending change is to be cancelled");
  const seeds = options.key === undefined ? seedsAtHand(survey) : readSeeds(survey, options.key);
  await finish(run, approve(withSavedApprovals(proposeCancellation(survey), options), survey.current, seeds));
}

/** Only keys that `--key` names sign here, so that submitting a file approves nothing by accident. */
async function submitFile(file: string, options: Options): Promise<void> {
  const read = withKeptOpen(readChangeFile(file), options);
  const run = await beginRun(options);
  const { survey } = run;
  if (isCarriedOut(survey, read)) return confirmInForce(run);
  checkProposal(survey, read);
  const choices = await signerChoicesOf(options);
  if (options.key !== undefined || choices.signerCard !== undefined)
    checkNewSigners(survey, read.next, choices);
  const proposal = approve(read, survey.current, readSeeds(survey, options.key ?? []));
  if (missingApprovals(proposal, survey.current) > 0)
    throw new Failure(
      `${file} is ${describeApprovals(survey, proposal)}: add approvals with destiny approve ${shellWord(file)}`,
    );
  await checkNextMembers(survey, proposal, interruption());
  showDifference(run, proposal);
  await finish(run, proposal);
}

async function reportNothingPending(run: ChangeRun): Promise<void> {
  const { survey, output } = run;
  const { failure } = survey;
  await settleRun(run);
  output.line(`no change is pending in epoch ${survey.epochs.length - 1}`);
  if (failure !== null) output.line(`the last change was cancelled: ${failure}`);
  output.end("nothing-pending", survey.epochs.length - 1, { failure });
}
