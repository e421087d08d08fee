import { setMaxListeners } from "node:events";
import { setTimeout } from "node:timers/promises";
import { openClient } from "@destiny/client/calls/open-client";
import { encodeReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { isClientChange } from "@destiny/node/genesis/client-policy";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { ChangeError } from "./change-error.ts";
import { submitterSeed, updateClientFile } from "./cluster-folder.ts";
import { checkReachable, isPending } from "./plan.ts";
import { approvedChangeOf, type Proposal } from "./proposal.ts";
import { checkKeptOpen } from "./review/open-settings.ts";
import type { Survey } from "./survey.ts";
import { askPresentAndNextMembers, awaitEnd, awaitStable, type WatchOptions } from "./watch.ts";

const SUBMIT_TIMEOUT_MILLIS = 60_000;
/**
 * How long to keep watching the members' reports after a submission has failed. The reports may show that the
 * change was accepted anyway, or give a better reason for the failure.
 */
const EXPLANATION_MILLIS = 3_000;

/** Options of {@link carryOut}. */
export interface CarryOutOptions extends WatchOptions {
  /** The key that submits the change to a cluster that lists its clients; `client.key` if absent. */
  readonly clientSeed?: Uint8Array | undefined;
  /**
   * The administrators' keys. Without another client's key, one that the cluster lists as a client submits
   * the change.
   */
  readonly seeds?: readonly Uint8Array[] | undefined;
}

/** Throws {@link ChangeError} if the next epoch would lack a quorum, or no member could run it. */
export async function checkNextMembers(
  survey: Survey,
  proposal: Proposal,
  signal?: AbortSignal,
): Promise<void> {
  const { next } = proposal;
  if (next === null || isPending(survey, proposal)) return;
  const round = await askPresentAndNextMembers(survey.current, next, signal);
  checkReachable(next, round.next, isClientChange(survey.current, next) ? [] : proposal.required);
}

/**
 * Submits an approved proposal unless it is pending, waits until the next epoch has a stable checkpoint, and
 * updates `client.json`. Returns all epochs. An abort leaves an accepted change pending. Throws
 * {@link ChangeError}, or an error of the client library.
 */
export async function carryOut(
  survey: Survey,
  proposal: Proposal,
  options: CarryOutOptions,
): Promise<readonly Genesis[]> {
  if (!isPending(survey, proposal)) checkKeptOpen(survey, proposal);
  const seed = isPending(survey, proposal) ? null : submitterSeed(survey, options.clientSeed, options.seeds);
  const over = new AbortController();
  const signal = AbortSignal.any([over.signal, ...(options.signal ? [options.signal] : [])]);
  setMaxListeners(0, signal);
  let isAccepted = false;
  const onProgress: WatchOptions["onProgress"] = (progress) => {
    isAccepted = true;
    options.onProgress?.(progress);
  };
  // Success is judged by the members' reports, not by the reply to the submission: the epoch may end before
  // the reply gets its certificate.
  const submitted = (
    seed === null ? Promise.resolve() : submit(survey.current, proposal, seed, signal)
  ).catch(async (error: unknown) => {
    await setTimeout(EXPLANATION_MILLIS, undefined, { signal }).catch(() => undefined);
    if (!isAccepted) over.abort(error);
  });
  try {
    const next = await awaitEnd(survey.current, proposal, { ...options, onProgress, signal });
    if (next === null) return survey.epochs;
    const epochs = [...survey.epochs, next];
    const omitted = next.replicas.filter(({ hostKey }) => !proposal.required.includes(hostKey));
    await awaitStable(
      next,
      [...omitted.map(memberOf), ...(isClientChange(survey.current, next) ? survey.silent : [])],
      { onProgress, signal },
    );
    updateClientFile(survey.clientFile, epochs);
    return epochs;
  } finally {
    over.abort();
    await submitted;
  }
}

async function submit(
  current: Genesis,
  proposal: Proposal,
  seed: Uint8Array,
  signal: AbortSignal,
): Promise<void> {
  const cluster = describeCluster(current);
  const client = await openClient({ cluster, seed, coordinator: "assigned", awaitReplicas: false });
  try {
    const operation = encodeReconfiguration(approvedChangeOf(proposal));
    const { outcomes } = await client.submit(operation, { signal, deadlineMillis: SUBMIT_TIMEOUT_MILLIS });
    if (outcomes[0]?.ok !== true)
      throw new ChangeError("the cluster has not accepted the change: draft it again");
  } finally {
    await client.close();
  }
}
