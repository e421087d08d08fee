// The option by which administrators say which settings stay open at a raise, and the list that they see.
import { isPending } from "@destiny/operator/changes/plan";
import type { Proposal } from "@destiny/operator/changes/proposal";
import {
  checkKeptOpen,
  describeOpen,
  missingDecisionOf,
  OPEN_NAMES,
  type OpenName,
  openAtRaise,
} from "@destiny/operator/changes/review/open-settings";
import type { Survey } from "@destiny/operator/changes/survey";
import { InvalidArgumentError, Option } from "commander";
import { clusterWords } from "../cluster/find-cluster.ts";
import { note } from "../output/print.ts";
import type { ChangeOptions } from "./change-options.ts";

/** `--keep-open`: the settings that a raise may leave open. */
export function keepOpenOption(): Option {
  return new Option(
    "--keep-open <settings>",
    `for a raise: which of ${OPEN_NAMES.join(", ")} stay open, separated by commas; may be repeated`,
  ).argParser((text, others: readonly OpenName[] = []) => [...others, ...text.split(",").map(openName)]);
}

function openName(text: string): OpenName {
  const name = OPEN_NAMES.find((each) => each === text.trim().toLowerCase());
  if (name === undefined) throw new InvalidArgumentError(`Give some of ${OPEN_NAMES.join()}.`);
  return name;
}

/** The lines of a difference that list what a raise leaves open, as the running cluster shows it. */
export function describeOpenAtRaise(survey: Survey, proposal: Proposal, options: ChangeOptions): string[] {
  const open = openAtRaise(survey, proposal, clusterWords(options));
  const kept = isPending(survey, proposal) ? OPEN_NAMES : proposal.keptOpen;
  if (open.length === 0) return [];
  const heading = "These settings are open, and a new cluster has them closed:";
  return [heading, ...describeOpen(open, kept)].map((line) => `  ${line}`);
}

/** Refuses a raise that leaves a setting open without a decision. A dry run only says so. */
export function checkDecided(
  survey: Survey,
  proposal: Proposal,
  { dryRun }: Pick<ChangeOptions, "dryRun">,
): void {
  if (isPending(survey, proposal)) return;
  if (!dryRun) return checkKeptOpen(survey, proposal);
  const missing = missingDecisionOf(survey, proposal);
  if (missing !== undefined) note(missing);
}
