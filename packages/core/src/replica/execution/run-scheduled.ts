import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { rulesOf } from "../../kernel/rules.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import { encodeOperation, OperationKind } from "../../service/interface/operation.ts";
import type { Outcome } from "../../wire/clients/reply.ts";
import { accountOf } from "../../wire/clients/user-id.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import { Writer } from "../../wire/writer.ts";
import type { StateQuota } from "../state/quota/state-quota.ts";
import { type ScheduledCommand, scheduledBytesOf } from "./invocation/schedule-changes.ts";
import type { OperationRunner, OperationRunnerOptions } from "./operation-runner.ts";
import type { AgreedTime } from "./time/agreed-time.ts";
import { TIME_LIMITS } from "./time/limits.ts";
import { accountOfQueue, type QueuedPlace } from "./time/schedule-order.ts";
import type { UnfinishedCommand } from "./time/unfinished-command.ts";
import type { WorkLimiter } from "./time/work-limiter.ts";
import { QUEUE_LIMITS, WORK_LIMITS } from "./time/work-limits.ts";

const SCHEDULED_PREFIX = encodeUtf8("destiny scheduled");

/** What runs the commands that come with no request: scheduled commands, and steps. */
export interface ScheduledParts extends OperationRunnerOptions {
  readonly operations: OperationRunner;
  readonly time: AgreedTime;
  readonly unfinished: UnfinishedCommand;
  readonly workLimiter: WorkLimiter;
  readonly quota: StateQuota;
  /** Is given the units of work of each scheduled command. */
  readonly onWork: (units: number) => void;
  /** Called when a scheduled command has failed. No client learns of the failure. */
  readonly onScheduledFailure?: ((scheduled: ScheduledCommand, outcome: Outcome) => void) | undefined;
  /** Called with the first command of a queue for which other accounts have ceased to wait. */
  readonly onQueueBehind?: ((scheduled: ScheduledCommand) => void) | undefined;
}

/** Runs a round's steps of the unfinished command. Returns whether they count towards a checkpoint. */
export function runSteps(parts: ScheduledParts, { seq, entry }: Delivery): boolean {
  const {
    operations,
    unfinished,
    time: { now, serviceTime },
  } = parts;
  const {
    work,
    traits: { steps },
  } = operations;
  const { caller } = unfinished;
  if (caller === null || steps === undefined) return false;

  const occasion = { caller, origin: caller, isScheduled: true, seq, entry, time: now, serviceTime };
  const operation = encodeOperation(OperationKind.Command, steps.command);
  const { smallState } = steps;
  const isSmall =
    smallState !== undefined && (parts.quota.size?.countedBytes ?? Infinity) <= smallState.bytesMax;
  const { roundWork } = isSmall ? smallState : steps;
  let outcome: Outcome | null;
  do {
    unfinished.caller = null;
    outcome = operations.runOne(operation, occasion, 0);
  } while (unfinished.isPending && work.units < roundWork);
  if (outcome?.ok !== true) {
    // A service refuses none of its steps, but a program that wraps the service may.
    unfinished.caller = caller;
    if (outcome) parts.onScheduledFailure?.({ at: now, caller, command: steps.command }, outcome);
  }
  parts.quota.sequences?.charge(caller);
  unfinished.isBetweenSteps = unfinished.isPending;
  parts.workLimiter.spend(caller, Math.min(work.units, WORK_LIMITS.deletionStepMax));
  return !(isSmall && unfinished.isPending);
}

/**
 * Runs the due commands of the common order, up to the limits of a round. Returns their number. A queue that has
 * used up its budget needs turns of its account, and leaves that order if it would make another account wait
 * for a turn (docs/design.md#scheduled-work).
 */
export function runDueCommands(parts: ScheduledParts, delivery: Delivery): number {
  const { commands, deferred } = parts.time;
  const { pending, budgets } = commands;
  let count = 0;
  // A run of an earlier version's series must not reach this version before the series are brought up to date.
  if (commands.hasDue) commands.recurring.follow(parts.time.now);
  while (pending !== null && commands.hasDue && hasRoom(parts, count)) {
    const first = present(pending.order.first, "a due command");
    const account = accountOfQueue(first.queue);
    if (budgets?.isUsedUp(first) && parts.workLimiter.isAtLimit(bucketOwnerOf(parts, account))) {
      if (!(deferred.hasOtherThan(account) || pending.hasOtherThan(account))) break;
      pending.order.setBehind(first.queue);
      parts.onQueueBehind?.(present(pending.find(first.number), "a due command"));
      continue;
    }
    commands.runningAt = first.at;
    runCommand(parts, first, delivery);
    commands.runningAt = null;
    count += 1;
  }
  return count;
}

/**
 * Runs due commands of the queues that are behind, one of each queue in turn, as far as the deficits of their
 * accounts allow. A queue without a due command returns to the common order.
 */
export function runQueuesBehind(parts: ScheduledParts, delivery: Delivery): void {
  const { time, workLimiter, operations, quota } = parts;
  const { order } = present(time.commands.pending, "the schedule must exist");
  if ([...order.behind].some((queue) => order.dueIn(queue, time.now)))
    time.commands.recurring.follow(time.now);
  operations.work.units = 0;
  quota.sequences?.begin();
  let count = 0;
  for (const queue of order.behind) {
    const first = order.dueIn(queue, time.now);
    if (first === undefined) order.rejoin(queue);
    else if (hasRoom(parts, count) && !workLimiter.isAtLimit(bucketOwnerOf(parts, accountOfQueue(queue)))) {
      runCommand(parts, first, delivery);
      count += 1;
      // The queue moves to the end, where this loop meets it again.
      order.setBehind(queue);
    }
  }
}

/**
 * The identity that takes turns for a caller's scheduled commands. They run before the calls of their round, so with
 * one bucket for both, a chain of costly commands would leave its account no turn. The store limits that work instead.
 */
function bucketOwnerOf({ parameters, time }: ScheduledParts, caller: Digest): Digest {
  if (!rulesOf(parameters).scheduledBuckets || time.leaseTime !== undefined) return caller;
  const account = accountOf(caller);
  return account.slice(0, -1) + String.fromCharCode(account.charCodeAt(DIGEST_BYTES - 1) ^ 1);
}

/** Whether a further command may begin after `count` others. */
function hasRoom({ operations }: ScheduledParts, count: number): boolean {
  return count < TIME_LIMITS.scheduledPerEntryMax && operations.work.units < WORK_LIMITS.scheduledMax;
}

function runCommand(parts: ScheduledParts, place: QueuedPlace, { seq, entry }: Delivery): void {
  const { time, workLimiter, operations, hash, onScheduledFailure } = parts;
  const { budgets } = time.commands;
  const scheduled = time.commands.take(place.number);
  // These bytes are shorter than any request, so no request has this digest.
  const origin = hash(new Writer(32).raw(SCHEDULED_PREFIX).u48(scheduled.number).finish());
  const occasion = {
    caller: scheduled.caller,
    origin,
    isScheduled: true,
    scheduledBytes: time.commands.freesRoom(scheduled.number) ? scheduledBytesOf(scheduled) : undefined,
    seq,
    entry,
    time: time.now,
    serviceTime: time.serviceTime,
    user: scheduled.user,
  };
  const operation = encodeOperation(OperationKind.Command, scheduled.command);
  const before = operations.work.units;
  const outcome = operations.runOne(operation, occasion, 0);
  const { units } = operations.work;
  parts.onWork(units - before);
  parts.quota.sequences?.charge(scheduled.caller);
  const charged = time.leaseTime === undefined ? units : Math.min(units, WORK_LIMITS.expiryDeficitMax);
  const deficit = Math.max(charged - before, budgets?.isUsedUp(place) ? QUEUE_LIMITS.commandMin : 0);
  if (deficit > 0) workLimiter.spend(bucketOwnerOf(parts, scheduled.caller), deficit);
  budgets?.spend(place, units - before);
  if (outcome !== null && time.commands.end(scheduled, outcome)) onScheduledFailure?.(scheduled, outcome);
}
