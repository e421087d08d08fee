import { join } from "node:path";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { type CarryOutOptions, carryOut, checkNextMembers } from "./carry-out.ts";
import { ChangeError } from "./change-error.ts";
import { firstAdministrator, seedsAtHand, updateClientFile } from "./cluster-folder.ts";
import { draftNext } from "./draft.ts";
import { type Intent, isInForce } from "./intent.ts";
import { type Choices, propose } from "./plan.ts";
import { approve, missingApprovals, type Proposal } from "./proposal.ts";
import { describeDifference } from "./review/difference.ts";
import { withUsableStandbyKeys } from "./standby-keys.ts";
import { type Survey, surveyCluster } from "./survey.ts";
import { awaitStable, type WatchOptions } from "./watch.ts";

/** Options of {@link changeCluster}. */
export interface ChangeOptions extends Choices, CarryOutOptions {
  /**
   * The administrators' keys. If absent: `admin.key`, or the replicas' host keys if the cluster has no
   * administrators.
   */
  readonly seeds?: readonly Uint8Array[] | undefined;
}

/**
 * Takes the running cluster of a folder through one change, with the keys in that folder, and updates its
 * `client.json`. Resolves with all epochs when the last one has a stable checkpoint. Waits without a limit
 * for members that are not ready. The same call resumes a change that was aborted. Rejects with
 * `ConfigurationError` or {@link ChangeError}.
 *
 * The whole way of a change:
 * 1. `surveyCluster` asks the members for the present epoch, and `draftNext` describes the next one.
 * 2. The administrators sign the proposal, and `carryOut` submits it as a command. Once that command has
 *    executed, the change is pending.
 * 3. On each machine that the change requires, `Readiness` checks keys, addresses and program, and then
 *    submits a `Ready` request. A new machine fetches the state first.
 * 4. When all these requests have executed, the epoch ends, and f + 1 members sign the handover.
 * 5. Each machine's `RunningNode` saves the handover and starts the next epoch. `carryOut` waits until that
 *    epoch has a stable checkpoint.
 */
export async function changeCluster(
  directory: string,
  intent: Intent,
  options: ChangeOptions = {},
): Promise<readonly Genesis[]> {
  const survey = await surveyCluster(join(directory, CLUSTER_FILES.client), options.signal);
  if (isInForce(survey.epochs, survey.current, intent)) return settle(survey, options);
  const needsOne = survey.current.administrators === undefined && intent.type !== "admins";
  const first = needsOne ? firstAdministrator(survey) : undefined;
  const next = draftNext(
    await withUsableStandbyKeys(survey, intent, options.without),
    intent,
    first?.administrators,
  );
  const proposal = propose(survey, next, options);
  await checkNextMembers(survey, proposal, options.signal);
  options.onProgress?.({
    type: "drafted",
    difference: describeDifference(survey.current, proposal, survey.addressConflicts, survey.epochs),
  });
  first?.save();
  return carryOut(survey, approveFully(survey, proposal, options), options);
}

/**
 * Completes the change that has begun the present epoch: waits for a stable checkpoint, and updates
 * `client.json`.
 */
export async function settle(survey: Survey, options: WatchOptions): Promise<readonly Genesis[]> {
  if (survey.current.epoch !== undefined) await awaitStable(survey.current, survey.silent, options);
  updateClientFile(survey.clientFile, survey.epochs);
  return survey.epochs;
}

/** Approves a proposal with the given keys, or those in the folder. Throws {@link ChangeError} if too few. */
export function approveFully(survey: Survey, proposal: Proposal, { seeds }: ChangeOptions): Proposal {
  const approved = approve(proposal, survey.current, seeds ?? seedsAtHand(survey));
  const missing = missingApprovals(approved, survey.current);
  if (missing === 0) return approved;
  throw new ChangeError(
    `the change lacks ${missing} of the administrators' approvals: make it on the command line`,
  );
}
