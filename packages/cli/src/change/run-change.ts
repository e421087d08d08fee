import { isDeepStrictEqual } from "node:util";
import { rulesOf } from "@destiny/core/kernel/rules";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { readName } from "@destiny/node/genesis/client-names";
import { memberOf } from "@destiny/node/genesis/epoch";
import { carryOut, checkNextMembers } from "@destiny/operator/changes/carry-out";
import { settle } from "@destiny/operator/changes/change-cluster";
import { nameReplicas } from "@destiny/operator/changes/change-error";
import { firstAdministrator, readSubmitterKey, seedsAtHand } from "@destiny/operator/changes/cluster-folder";
import { draftNext } from "@destiny/operator/changes/draft";
import { type Intent, isInForce } from "@destiny/operator/changes/intent";
import { isPending, propose } from "@destiny/operator/changes/plan";
import { approve, missingApprovals, type Proposal } from "@destiny/operator/changes/proposal";
import { describeDifference } from "@destiny/operator/changes/review/difference";
import { withUsableStandbyKeys } from "@destiny/operator/changes/standby-keys";
import { type Survey, surveyCluster } from "@destiny/operator/changes/survey";
import { clusterWords, descriptionPath } from "../cluster/find-cluster.ts";
import { Failure } from "../output/failure.ts";
import { interruption } from "../output/interruption.ts";
import { note } from "../output/print.ts";
import { printable } from "../output/user-text.ts";
import { describeApprovals, leaveForApproval, readSeeds, withSavedApprovals } from "./approvals.ts";
import type { ChangeOptions } from "./change-options.ts";
import { ChangeOutput } from "./change-output.ts";
import { describeChangedModules } from "./changed-modules.ts";
import { checkDecided, describeOpenAtRaise } from "./keep-open.ts";
import { signerChoicesOf } from "./signer-options.ts";
import { describeUpgradeEffects, UnfitEntries } from "./upgrade-effects.ts";

/** The state that the steps of one change command share. */
export interface ChangeRun {
  readonly survey: Survey;
  readonly options: ChangeOptions;
  readonly output: ChangeOutput;
}

/** Finds the present epoch of the cluster that the options name. */
export async function beginRun(options: ChangeOptions): Promise<ChangeRun> {
  const survey = await surveyCluster(descriptionPath(options), interruption());
  return { survey, options, output: new ChangeOutput(options) };
}

/**
 * Drafts a change and shows the difference. Submits the change if the available keys suffice, and otherwise
 * saves it.
 */
export async function runChange(
  options: ChangeOptions,
  intentOf: (survey: Survey) => Intent | Promise<Intent>,
): Promise<void> {
  const choices = { ...options, ...(await signerChoicesOf(options)) };
  const run = await beginRun(options);
  const { survey, output } = run;
  const intent = { ...(await intentOf(survey)), owner: ownerIn(options) };
  if (isInForce(survey.epochs, survey.current, intent)) return confirmInForce(run);

  // Without administrators the hosts approve, and --key names the administrator that the cluster gets.
  const hasNone = survey.current.administrators === undefined;
  const first =
    hasNone && intent.type !== "admins" ? firstAdministrator(survey, options.key?.[0]) : undefined;
  const seeds = hasNone || options.key === undefined ? seedsAtHand(survey) : readSeeds(survey, options.key);
  const basis = await withUsableStandbyKeys(survey, intent, options.without);
  const proposal = {
    ...propose(survey, draftNext(basis, intent, first?.administrators), choices),
    modules: modulesIn(intent),
  };
  await checkNextMembers(survey, proposal, interruption());
  showDifference(run, proposal, await describeChangedModules(run, proposal));
  if (first !== undefined) {
    if (!options.dryRun) first.save();
    const is = options.dryRun ? "would be" : "is";
    output.line(`the administrator's key ${is} ${first.path}: keep it safe, every later change needs it`);
  }
  await finish(run, approve(withSavedApprovals(proposal, options), survey.current, seeds));
}

function ownerIn({ owner }: ChangeOptions): string | undefined {
  return owner === undefined ? undefined : readName(owner, "--owner");
}

function modulesIn(intent: Intent): Proposal["modules"] {
  return intent.type === "upgrade" ? intent.modules : undefined;
}

/** Prints what a proposal changes in the present epoch. */
export function showDifference(
  { survey, options, output }: ChangeRun,
  proposal: Proposal,
  modules: readonly string[] = [],
): void {
  const replaces = survey.pending !== null && proposal.next !== null && !isPending(survey, proposal);
  const more = replaces ? ["  takes the place of the pending change"] : [];
  output.difference([
    ...describeDifference(survey.current, proposal, survey.addressConflicts, survey.epochs),
    ...modules,
    ...describeUpgradeEffects(survey, proposal),
    ...describeOpenAtRaise(survey, proposal, options),
    ...more,
  ]);
}

/** Submits and watches a proposal that has its approvals, and otherwise writes it to a file. */
export async function finish(run: ChangeRun, proposal: Proposal): Promise<void> {
  const { survey, options, output } = run;
  checkDecided(survey, proposal, options);
  const isAccepted = isPending(survey, proposal);
  const approvals = `${options.dryRun ? "would be " : ""}${describeApprovals(survey, proposal)}`;
  output.line(isAccepted ? "the cluster has accepted this change" : approvals);
  if (options.dryRun) return output.end("dry-run", survey.epochs.length - 1);
  if (!isAccepted && (missingApprovals(proposal, survey.current) > 0 || options.out !== undefined))
    return leaveForApproval(run, proposal);

  const clientSeed = options.clientKey === undefined ? undefined : readSubmitterKey(options.clientKey);
  const seeds = options.key?.map(readClientKey);
  const unfit = new UnfitEntries(survey, options);
  const watching = {
    ...unfit.watch(output),
    signal: interruption(),
    clientSeed,
    seeds,
  };
  const epochs = await carryOut(survey, proposal, watching).catch(async (error) =>
    explain(await unfit.withCause(error), options),
  );
  if (proposal.next === null) {
    output.line("the change is cancelled");
    return output.end("cancelled", epochs.length - 1);
  }
  const { replicas } = proposal.next;
  const gone = survey.current.replicas.filter((old) =>
    replicas.every(
      ({ hostKey, client }) => hostKey !== old.hostKey && !isDeepStrictEqual(client, old.client),
    ),
  );
  if (gone.length > 0) output.line(`the old ${nameReplicas(gone.map(memberOf))} may be switched off`);
  output.line(`epoch ${epochs.length - 1} is in force; ${survey.clientFile} is updated`);
  if (rulesOf(proposal.next.parameters).oneTree && !rulesOf(survey.current.parameters).oneTree)
    output.line(
      "the data now moves into the form of the new level, while the cluster serves: see destiny status",
    );
  output.end("done", epochs.length - 1);
}

/** Ends a command whose change is already in force. */
export async function confirmInForce(run: ChangeRun): Promise<void> {
  await settleRun(run);
  if (run.options.owner !== undefined)
    note("--owner applies only to what a change adds: for present keys, run destiny organisations record");
  const epoch = run.survey.epochs.length - 1;
  run.output.line(`nothing to change: epoch ${epoch} is already as this command would make it`);
  run.output.end("in-force", epoch);
}

/** Completes the steps after the end of an epoch that an interrupted command has left undone. */
export async function settleRun({ survey, options, output }: ChangeRun): Promise<void> {
  if (options.dryRun) return;
  const watching = { onProgress: output.onProgress, signal: interruption() };
  await settle(survey, watching).catch((error) => explain(error, options));
}

function explain(error: unknown, options: ChangeOptions): never {
  if (error instanceof Error) error.message = printable(error.message);
  if (!interruption().aborted) throw error;
  const where = clusterWords(options);
  throw new Failure(
    `interrupted, and a change that the cluster has accepted goes on. Watch it with destiny change ${where}, ` +
      `or cancel it with destiny change --cancel ${where}`,
  );
}
