import { setTimeout } from "node:timers/promises";
import { EpochChain } from "@destiny/client/epochs/epoch-chain";
import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { toHex } from "@destiny/core/wire/hex";
import type { Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { genesisAfter } from "@destiny/node/genesis/description";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis, GenesisReplica } from "@destiny/node/genesis/genesis";
import { type Answer, askMachine, extendChain, type Machine } from "./ask-machine.ts";
import { ChangeError, lateCancellationError } from "./change-error.ts";
import type { ChangeProgress, Obstacle } from "./progress.ts";
import { digestOfProposal, type Proposal } from "./proposal.ts";

const POLL_PAUSE_MILLIS = { first: 100, last: 1_000 } as const;
/** How long to wait for the remaining members once the new epoch has a stable checkpoint. */
const STRAGGLER_MILLIS = 5_000;

/** A callback for the progress of a change, and a signal that ends the wait. */
export interface WatchOptions {
  readonly onProgress?: ((progress: ChangeProgress) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Awaited before each round of questions about the end of the epoch. */
  readonly beforeRound?: (() => Promise<void>) | undefined;
}

/** The reports of one round of questions, by position in the present and in the next epoch. */
export interface Round {
  readonly present: readonly (MachineReport | null)[];
  readonly next: readonly (MachineReport | null)[];
}

/**
 * Waits until a submitted proposal has had its effect, and returns the epoch that has begun; null after a
 * cancellation. Throws {@link ChangeError} if the change has been cancelled or replaced, or its conversion
 * has failed.
 */
export async function awaitEnd(
  current: Genesis,
  proposal: Proposal,
  { onProgress, signal, beforeRound }: WatchOptions,
): Promise<Genesis | null> {
  const { epoch = 0 } = current;
  const chain = new EpochChain(describeCluster(current));
  const digest = digestOfProposal(proposal);
  for (let count = 0; ; count += 1) {
    await beforeRound?.();
    const { answers, ...round } = await askPresentAndNextMembers(current, proposal.next, signal);
    await extendChain(chain, answers);
    const [handover] = chain.decoded;
    if (handover !== undefined) {
      if (toHex(handover.approved.digest) !== digest) throw tooLateError(proposal, handover.approved.change);
      onProgress?.({ type: "ended", epoch, slot: handover.slot });
      return genesisAfter(handover);
    }
    const judged = judgeRound(current, { ...proposal, digest }, round);
    if (judged === "cancelled") return null;
    if (judged !== "unseen") onProgress?.(judged);
    await pause(count, signal);
  }
}

/** The error for a proposal whose epoch has begun with the change `begun` instead. */
function tooLateError({ next, serial }: Proposal, begun: Reconfiguration): ChangeError {
  if (next === null && begun.serial < serial) return lateCancellationError(begun.epoch);
  return new ChangeError(`too late: another change has begun epoch ${begun.epoch}`);
}

/**
 * Waits until f + 1 members report a stable checkpoint of the epoch, after which former members are no longer
 * needed. The other members get a few seconds more, except those that are known to be `down`.
 */
export async function awaitStable(
  genesis: Genesis,
  down: readonly number[],
  { onProgress, signal }: WatchOptions,
): Promise<void> {
  const { epoch = 0, replicas } = genesis;
  let stableAt = Number.POSITIVE_INFINITY;
  for (let count = 0; ; count += 1) {
    const answers = await Promise.all(replicas.map((replica) => askMachine(replica, epoch, signal)));
    const reports = answers.map(({ report }) => report);
    const isIn = (report: MachineReport | null | undefined): report is MachineReport =>
      !!report && (report.epoch > epoch || (report.epoch === epoch && report.role === "member"));
    const stable = reports.filter(isIn).filter((report) => report.isStable || report.epoch > epoch);
    if (stable.length >= faultsOfGenesis(genesis).oneCorrect)
      stableAt = Math.min(stableAt, performance.now());
    const late = replicas.filter(({ id }) => !isIn(reports[id]));
    const absent = late.map(memberOf);
    if (
      performance.now() - stableAt >=
      (absent.every((member) => down.includes(member)) ? 0 : STRAGGLER_MILLIS)
    )
      return onProgress?.({ type: "stable", epoch, absent });
    const obstacles = late.map((replica) =>
      obstacleOf(replica, reports[replica.id] ?? null, "has not entered the epoch yet"),
    );
    onProgress?.({ type: "entering", obstacles });
    await pause(count, signal);
  }
}

/**
 * Asks every present and next member once. A member that gets new keys or a new address still answers as the
 * present epoch names it. `answers` begins with those of the present members, by position.
 */
export async function askPresentAndNextMembers(
  current: Genesis,
  next: Genesis | null,
  signal: AbortSignal | undefined,
): Promise<Round & { readonly answers: readonly Answer[] }> {
  const asked = new Map<string, Promise<Answer>>();
  const ask = (machine: Machine): Promise<Answer> => {
    const name = `${machine.client.host} ${machine.client.port} ${machine.certificate.fingerprint}`;
    const answer = asked.get(name) ?? askMachine(machine, current.epoch ?? 0, signal);
    asked.set(name, answer);
    return answer;
  };
  const reportsOf = async (replicas: readonly Machine[]): Promise<(MachineReport | null)[]> =>
    (await Promise.all(replicas.map(ask))).map(({ report }) => report);
  const [present, later] = await Promise.all([reportsOf(current.replicas), reportsOf(next?.replicas ?? [])]);
  const rotating = ({ client }: GenesisReplica): MachineReport | null =>
    present[
      current.replicas.findIndex(
        (each) => each.client.host === client.host && each.client.port === client.port,
      )
    ] ?? null;
  return {
    present,
    next: (next?.replicas ?? []).map((replica) => later[replica.id] ?? rotating(replica)),
    answers: await Promise.all(asked.values()),
  };
}

/**
 * What one round of reports says about a proposal whose epoch has not ended: its progress, "unseen" if no
 * member reports it as pending yet, or "cancelled" if it is a cancellation that has had its effect. Throws
 * like {@link awaitEnd}.
 */
export function judgeRound(
  current: Genesis,
  { serial, next, required, digest }: Proposal & { readonly digest: string },
  round: Round,
): ChangeProgress | "unseen" | "cancelled" {
  const { oneCorrect } = faultsOfGenesis(current);
  const informed = round.present.flatMap((report) =>
    report?.role === "member" && report.epoch === (current.epoch ?? 0) && report.serial >= serial
      ? report
      : [],
  );
  const without = informed.filter(({ pending }) => pending?.digest !== digest);
  if (without.length >= oneCorrect) {
    if (next === null && without.filter(({ pending }) => pending === null).length >= oneCorrect)
      return "cancelled";
    throw new ChangeError(reasonNotPending(without, serial));
  }
  const pendings = informed.flatMap(({ pending }) => (pending?.digest === digest ? pending : []));
  if (next === null || pendings.length === 0) return "unseen";

  // One member's statement must not hide the member that everybody waits for.
  const isAgreed = (list: "ready" | "readmitted", key: string): boolean =>
    pendings.filter((pending) => pending[list].includes(key)).length >= oneCorrect;
  const ready = required.filter((key) => isAgreed("ready", key));
  const awaited = next.replicas.filter(
    ({ hostKey }) => required.includes(hostKey) && !ready.includes(hostKey),
  );
  const obstacles = awaited.map((replica) => {
    const moving = round.present[current.replicas.findIndex(({ hostKey }) => hostKey === replica.hostKey)];
    if (isAgreed("readmitted", replica.hostKey))
      return createObstacle(replica, "readmitted", "has got a new signer since the change was drafted");
    return obstacleOf(replica, round.next[replica.id] ?? moving ?? null, "has not said yet that it is ready");
  });
  if (awaited.length === 0) obstacles.push(...preparationIn(current, round));
  return { type: "waiting", ready: ready.length, required: required.length, obstacles };
}

/** All members prepare the same data, so one obstacle stands for f + 1 equal reports. */
function preparationIn(current: Genesis, { present }: Round): Obstacle[] {
  const reasons = present.map((report) => report?.unready);
  const { oneCorrect } = faultsOfGenesis(current);
  const replica = current.replicas.find(
    ({ id }) => reasons[id] && reasons.filter((each) => each === reasons[id]).length >= oneCorrect,
  );
  if (replica === undefined) return [];
  const text = `the cluster still runs the old version, because ${reasons[replica.id]}`;
  return [{ member: memberOf(replica), kind: "preparing", text }];
}

function reasonNotPending(reports: readonly MachineReport[], serial: number): string {
  const failed = reports.filter((report) => report.serial === serial && report.pending === null);
  const [failure] = failed.flatMap((report) => report.failure ?? []);
  if (failure !== undefined) return `the change is cancelled, and the data is unchanged: ${failure}`;
  if (reports.some(({ pending }) => pending !== null))
    return "another change has taken the place of this one: watch it with destiny change";
  return "the change has been cancelled";
}

function obstacleOf(replica: GenesisReplica, report: MachineReport | null, otherwise: string): Obstacle {
  const { host, port } = replica.client;
  if (report === null) return createObstacle(replica, "silent", `does not answer at ${host}:${port}`);
  const { fetched, unready, role } = report;
  if (fetched !== null)
    return createObstacle(replica, "fetching", `is fetching the state: ${Math.floor(100 * fetched)} %`);
  if (unready !== null) return createObstacle(replica, "unready", `is not ready: ${unready}`);
  return createObstacle(
    replica,
    "unready",
    role === "waiting" ? "has not heard of the change yet" : otherwise,
  );
}

function createObstacle(replica: GenesisReplica, kind: Obstacle["kind"], predicate: string): Obstacle {
  const member = memberOf(replica);
  return { member, kind, text: `replica ${member} ${predicate}` };
}

async function pause(count: number, signal: AbortSignal | undefined): Promise<void> {
  const millis = Math.min(POLL_PAUSE_MILLIS.last, POLL_PAUSE_MILLIS.first * (1 + count / 4));
  await setTimeout(millis, undefined, signal && { signal }).catch(() => signal?.throwIfAborted());
}
