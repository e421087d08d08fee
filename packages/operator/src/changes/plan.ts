import { isDeepStrictEqual } from "node:util";
import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { checkGenesis, faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { memberOf } from "@destiny/node/genesis/epoch";
import { type Genesis, type GenesisReplica, parametersOf } from "@destiny/node/genesis/genesis";
import { causesForBridge } from "@destiny/node/genesis/older-data";
import { checkConfirmed, conflictsIn } from "./agreed-addresses.ts";
import { ChangeError, lateCancellationError, nameReplicas } from "./change-error.ts";
import { checkMigrated, positionOf } from "./draft.ts";
import { digestOfProposal, type Proposal } from "./proposal.ts";
import type { OpenName } from "./review/open-settings.ts";
import { seatsOf, withSeats } from "./seats.ts";
import { checkKeptSigners, checkNewSigners, type SignerChoices } from "./signer-rules.ts";
import type { Survey } from "./survey.ts";

/** The operator's explicit permissions for changes that are otherwise refused as risky. */
export interface Choices extends SignerChoices {
  /** The member numbers of next members that need not be ready. */
  readonly without?: readonly number[] | undefined;
  /** Whether the next epoch may tolerate fewer faults. */
  readonly lowerF?: boolean | undefined;
  /** Whether the change may take the place of another pending change. */
  readonly replacePending?: boolean | undefined;
  /** The settings that a raise may leave open. */
  readonly keepOpen?: readonly OpenName[] | undefined;
}

/**
 * The proposal for the drafted description `next`: the pending proposal if it has the same description, and
 * otherwise a new one without approvals. Throws if the change needs a permission that `choices` does not
 * give.
 */
export function propose(survey: Survey, next: Genesis, choices: Choices): Proposal {
  const { cluster, current, serial, pending } = survey;
  const omitted = (choices.without ?? []).map((member) => positionOf(next, member));
  const isRequired = ({ id }: GenesisReplica): boolean => !omitted.includes(id);
  const required = next.replicas.filter(isRequired).map(({ hostKey }) => hostKey);
  const isSame = isDeepStrictEqual(pending?.next, next);
  if (pending !== null && isSame && pending.required.every((key) => required.includes(key))) return pending;

  const before = faultsOfGenesis(current);
  const after = faultsOfGenesis(next);
  if (after.f < before.f && choices.lowerF !== true) {
    throw new ConfigurationError(
      `${after.n} replicas tolerate ${after.f} faulty, and the present ${before.n} tolerate ${before.f}: give --lower-f if you want that`,
    );
  }
  if (pending?.next && !differOnlyInSigners(pending.next, next) && choices.replacePending !== true) {
    throw new ChangeError(
      "another change is pending: watch it with destiny change, cancel it with destiny change --cancel, or give --replace-pending",
    );
  }
  const proposal = { cluster, epoch: epochAfter(current), serial: serial + 1, next, required, approvals: [] };
  checkProposal(survey, proposal);
  checkNewSigners(survey, next, choices);
  return withKeptOpen(proposal, choices);
}

/** The proposal with the further settings that an administrator leaves open. */
export function withKeptOpen(proposal: Proposal, { keepOpen }: Pick<Choices, "keepOpen">): Proposal {
  if (keepOpen === undefined) return proposal;
  return { ...proposal, keptOpen: [...new Set([...(proposal.keptOpen ?? []), ...keepOpen])] };
}

/** The proposal that cancels the pending change, without approvals. */
export function proposeCancellation({ cluster, current, serial }: Survey): Proposal {
  return { cluster, epoch: epochAfter(current), serial: serial + 1, next: null, required: [], approvals: [] };
}

/** Whether the cluster has accepted this proposal, and has not completed it yet. */
export function isPending({ pending }: Survey, proposal: Proposal): boolean {
  return pending !== null && digestOfProposal(pending) === digestOfProposal(proposal);
}

/** Whether the epoch that this proposal describes has begun. */
export function isCarriedOut({ epochs }: Survey, { epoch, next }: Proposal): boolean {
  const { start: _, ...begun } = epochs[epoch] ?? { start: undefined };
  return isDeepStrictEqual(begun, next);
}

function checkUpToDate(survey: Survey, proposal: Proposal): void {
  const { epoch, serial, next } = proposal;
  if (next === null && epoch < epochAfter(survey.current)) throw lateCancellationError(epoch);
  if (isCarriedOut(survey, proposal))
    throw new ChangeError(`this change has already begun epoch ${epoch}, and needs no further approval`);
  if (epoch !== epochAfter(survey.current) || (serial !== survey.serial + 1 && !isPending(survey, proposal)))
    throw new ChangeError(
      "the cluster has accepted another change since this one was drafted: draft it again",
    );
}

/**
 * Throws unless the cluster would accept the proposal now, or has accepted it, and its members could become
 * ready for it.
 */
export function checkProposal(survey: Survey, proposal: Proposal): void {
  const { cluster, epoch, next, required } = proposal;
  if (cluster !== survey.cluster) throw new ConfigurationError("the change is for another cluster");
  checkUpToDate(survey, proposal);
  if (next === null) return;

  checkMigrated(survey.current);
  checkGenesis(next);
  const isFitting =
    next.identity === cluster &&
    next.epoch === epoch &&
    next.start === undefined &&
    causesForBridge({ epoch: next }).length === 0;
  const members = next.replicas.filter(({ hostKey }) => required.includes(hostKey));
  if (!isFitting || members.length !== required.length)
    throw new ConfigurationError("the change contradicts the description in it: draft it again");
  if (!isPending(survey, proposal)) {
    checkKeptSigners(survey, next);
    checkConfirmed(conflictsIn(survey.current, next, survey.addressConflicts));
  }
  const { available, n } = faultsOfGenesis(next);
  if (required.length >= available) return;
  throw new ConfigurationError(
    `${available} of the ${n} next members must be ready, and --without leaves ${required.length}`,
  );
}

/**
 * Throws {@link ChangeError} unless n − f next members answer, and one of them has the next epoch's service
 * and feature level. `reports` are those of the next members, by position. `required` are the host keys of
 * the members that must be ready.
 */
export function checkReachable(
  next: Genesis,
  reports: readonly (MachineReport | null)[],
  required: readonly string[] = next.replicas.map(({ hostKey }) => hostKey),
): void {
  const { available, n } = faultsOfGenesis(next);
  const answering = reports.filter((report) => report !== null);
  if (answering.length < available) {
    const silent = next.replicas.filter(({ id }) => reports[id] === null).map(memberOf);
    throw new ChangeError(
      `the next epoch needs ${available} of its ${n} members, and ${answering.length} answer at the addresses that it names: ` +
        `start ${nameReplicas(silent)}`,
    );
  }
  const { service } = next;
  if (
    service !== undefined &&
    !answering.some(({ services }) =>
      services.some((each) => each.name === service.name && each.version === service.version),
    )
  ) {
    throw new ChangeError(
      `no replica has version ${service.version} of the service "${service.name}": restart the replicas one at a time with a program that has it`,
    );
  }
  if (service === undefined)
    checkOneService(
      next.replicas.flatMap(({ id, hostKey }) => (required.includes(hostKey) && reports[id]) || []),
    );
  const { featureLevel } = parametersOf(next);
  if (answering.some(({ engine }) => engine.featureLevel >= featureLevel)) return;
  throw new ChangeError(
    `no replica has feature level ${featureLevel}: restart the replicas one at a time with this version of Destiny`,
  );
}

/**
 * Throws {@link ChangeError} unless all reports name the same service. Needed if the description names no
 * service, because a new machine then cannot tell by itself that it was started with the wrong program.
 */
function checkOneService(reports: readonly MachineReport[]): void {
  const names = new Set(reports.map(({ services }) => JSON.stringify(services[0]?.name ?? "without an id")));
  if (names.size <= 1) return;
  throw new ChangeError(
    `the next members run different services (${[...names].join(", ")}): start each with the cluster's --program, or all without one. To go on without a faulty replica, give --without N`,
  );
}

function epochAfter({ epoch = 0 }: Genesis): number {
  return epoch + 1;
}

/** Whether two descriptions differ at most in signers, as they do after a readmission. */
function differOnlyInSigners(one: Genesis, other: Genesis): boolean {
  const theirs = seatsOf(other);
  if (one.replicas.length !== theirs.length) return false;
  const seats = seatsOf(one).map((seat, position) => {
    const { signer, commitKey } = theirs[position] ?? seat;
    return { ...seat, signer, commitKey };
  });
  return isDeepStrictEqual(withSeats(one, seats), other);
}
