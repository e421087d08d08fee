import type { Digest } from "../../kernel/ids.ts";
import type { Delivery } from "../../ordering/orderer.ts";
import type { AttachmentTable } from "../state/attachments/attachment-table.ts";
import type { KeyTable } from "../state/idempotency/key-table.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import type { UserTable } from "../state/users/user-table.ts";
import { jobTasks } from "./job-tasks.ts";
import { runDueCommands, runQueuesBehind, runSteps, type ScheduledParts } from "./run-scheduled.ts";
import { Ending } from "./time/agreed-time.ts";
import type { RoundTask } from "./time/rounds.ts";

interface Delivered {
  readonly delivery: Delivery;
}

/** The parts of a replica on which the tasks work. */
export interface TaskParts extends ScheduledParts {
  readonly keys: KeyTable;
  readonly users: UserTable;
  readonly attachments: AttachmentTable;
  readonly epoch: Pick<EpochState, "hasEnded" | "isPreparing" | "trySwitch">;
  /** Counts a step, which brings the next checkpoint nearer. */
  readonly onStep: () => void;
}

/** Continues deferred requests. */
interface Requests<Entry> {
  resumeAll(entry: Entry): void;
  runTurn(identity: Digest, entry: Entry): void;
}

/**
 * All work of rounds, in the order in which it runs. That order is replicated behaviour. Requests follow the
 * scheduled commands, so a request sees the effects of all commands that were due at its time; only checks
 * of leases and queues that are behind may be left for later rounds.
 */
export function roundTasks<Entry extends Delivered>(
  parts: TaskParts,
  requests: Requests<Entry>,
): RoundTask<Entry>[] {
  return [
    keyExpiry(parts),
    userExpiry(parts),
    uploadExpiry(parts),
    dataMove(parts),
    conversions(parts),
    commandSteps(parts),
    recurringCommands(parts),
    scheduledCommands(parts),
    deferredRequests(parts, requests),
    workTurns(parts, requests),
    queuesBehind(parts),
    ...jobTasks(parts),
    budgetStart(parts),
    trimming(parts),
    ...preparation(parts),
  ];
}

function keyExpiry({ keys, time }: TaskParts): RoundTask<unknown> {
  return {
    hasWork: () => !keys.isEmpty,
    // Only rounds date keys, because the time of a batch may be older than its execution.
    due: (reading) => time.millisUntil(keys.dueTime(time.roundServiceTime), reading),
    needsClocks: () => true,
    after: Ending.RoundWithTime,
    step: () => keys.advance(time.serviceTime),
  };
}

/** Certificates expire by the agreed time, even if the service reads the elapsed time. */
function userExpiry({ users }: TaskParts): RoundTask<unknown> {
  return {
    hasWork: () => users.keys.size > 0,
    due: ({ clock }) => users.keys.firstDue - clock,
    needsClocks: () => true,
    after: Ending.RoundWithTime,
    step: () => users.advance(),
  };
}

function uploadExpiry({ attachments, time }: TaskParts): RoundTask<unknown> {
  return {
    hasWork: () => attachments.totals.uploads > 0,
    due: ({ clock }) => attachments.dueTime - clock,
    needsClocks: () => true,
    after: Ending.RoundWithTime,
    step: () => attachments.expire(time.now),
  };
}

/**
 * Moves the entries that feature level 9 has stored into the tree of level 10 (packages/core/src/state-tree/README.md),
 * and then the store's index (packages/core/src/key-value/README.md).
 */
function dataMove({ epoch, quota, onStep }: TaskParts): RoundTask<unknown> {
  const pending = () => (epoch.hasEnded ? null : (quota.sizes.move ?? quota.sizes.oldRecords()));
  return {
    hasWork: () => pending() !== null,
    due: "paced",
    after: Ending.Round,
    step() {
      const move = pending();
      if (move === null) return;
      move.step();
      onStep();
    },
  };
}

/** Converts and indexes the entries of collections (docs/design.md#conversions). */
function conversions({ service, epoch, quota, onStep }: TaskParts): RoundTask<unknown> {
  // After the end of an epoch, the service's state may be that of the next version.
  const hasWork = (): boolean => !epoch.hasEnded && service.state.background?.isPending() === true;
  return {
    hasWork,
    due: "paced",
    after: Ending.Round,
    step() {
      const converts = hasWork();
      if (converts) service.state.background?.step();
      // A round counts one step for conversions and trimming together.
      if (converts || quota.needsTrim) onStep();
    },
  };
}

function commandSteps(parts: TaskParts): RoundTask<Delivered> {
  const { unfinished, operations, onStep } = parts;
  return {
    hasWork: () => unfinished.isPending,
    due: () => 0,
    pausesLeases: () => unfinished.isBetweenSteps,
    after: Ending.Round,
    step({ delivery }) {
      // The work of these steps also counts against the round's limit for scheduled commands.
      operations.work.units = 0;
      parts.quota.sequences?.begin();
      if (runSteps(parts, delivery)) onStep();
    },
  };
}

/** Gets a time for the series that a new cluster or a new version begins, changes or ends. */
function recurringCommands({ time }: TaskParts): RoundTask<unknown> {
  const { recurring } = time.commands;
  return {
    hasWork: () => recurring.isOutdated,
    due: () => 0,
    needsClocks: () => true,
    after: Ending.RoundWithTime,
    step: () => recurring.follow(time.now),
  };
}

function scheduledCommands(parts: TaskParts): RoundTask<Delivered> {
  const { time } = parts;
  const { commands, leaseTime } = time;
  return {
    hasWork: () => time.scheduled > 0 || commands.workInBatches > 0,
    due(reading) {
      if (commands.workInBatches > 0) return 0;
      const { dueTime } = commands;
      if (leaseTime === undefined) return time.millisUntil(dueTime, reading);
      return commands.hasDue ? 0 : time.millisUntil(Math.min(dueTime, leaseTime.nextRound(dueTime)), reading);
    },
    needsClocks: () => true,
    isBehind: () => commands.hasDue,
    holdsTime: () => commands.holdsTime,
    after: Ending.Round,
    step({ delivery }) {
      commands.workInBatches = 0;
      runDueCommands(parts, delivery);
    },
  };
}

function deferredRequests<Entry>(
  { time, workLimiter, unfinished }: TaskParts,
  requests: Requests<Entry>,
): RoundTask<Entry> {
  return {
    hasWork: () => time.deferred.size > 0,
    due: () => 0,
    needsClocks() {
      const hasOtherCause = workLimiter.waiting.size > 0 || unfinished.isPending;
      return !hasOtherCause || [...time.deferred.all()].some(({ needsTime }) => needsTime);
    },
    holdsTime() {
      const oldest = time.deferred.oldestExcept(workLimiter.waiting);
      return oldest !== undefined && oldest.round <= time.agreedRound;
    },
    after: Ending.Round,
    step(entry) {
      if (!time.commands.holdsTime) requests.resumeAll(entry);
    },
  };
}

/** A request that waits for a turn is deferred, and so asks for rounds. A high deficit asks for one earlier. */
function workTurns<Entry>({ time, workLimiter }: TaskParts, requests: Requests<Entry>): RoundTask<Entry> {
  return {
    hasWork: () => workLimiter.waiting.size > 0 || workLimiter.wantsEarlyRound,
    isBehind: () => workLimiter.hasBacklog,
    due: () => (workLimiter.wantsEarlyRound ? 0 : Number.POSITIVE_INFINITY),
    after: Ending.Entry,
    step(entry) {
      if (workLimiter.waiting.size > 0)
        workLimiter.serveRoundRobin((identity) => requests.runTurn(identity, entry));
      // Replicas read their clocks only after a change.
      if (workLimiter.wantsEarlyRound) time.onChange();
    },
  };
}

/** Follows the turns, so that commands that keep scheduling themselves leave their account's calls a turn. */
function queuesBehind(parts: TaskParts): RoundTask<Delivered> {
  const { commands } = parts.time;
  return {
    hasWork: () => commands.isAnyBehind,
    due: () => 0,
    after: Ending.Round,
    step({ delivery }) {
      if (commands.isAnyBehind && !commands.hasDue) runQueuesBehind(parts, delivery);
    },
  };
}

/** Gets a time after a call without one has filled the schedule. Other work does not wait for that time. */
function budgetStart({ time }: TaskParts): RoundTask<unknown> {
  return {
    hasWork: () => time.commands.budgets?.awaitsTime === true,
    due: () => 0,
    needsClocks: () => false,
    after: Ending.Round,
    step: () => undefined,
  };
}

/** Frees events and history beyond their retentions. */
function trimming({ epoch, quota }: TaskParts): RoundTask<unknown> {
  return {
    hasWork: () => !epoch.hasEnded && quota.needsTrim,
    due: "paced",
    after: Ending.Entry,
    step: () => quota.trim(),
  };
}

/** Prepares the collections for the next version. These tasks are the last, because a step may end the epoch. */
function preparation({ service, epoch, time, onStep }: TaskParts): RoundTask<Delivered>[] {
  const work = service.state.background?.preparation;
  if (work === undefined) return [];
  const hasWork = (): boolean => epoch.isPreparing && work.phase() !== "settled";
  const isLeftOver = (): boolean => !(epoch.hasEnded || epoch.isPreparing) && work.phase() !== "none";
  const afterEntry = (): void => {
    if (isLeftOver()) work.abandon();
    else if (!hasWork()) return;
    // Replicas read their clocks only after a change.
    time.onChange();
  };
  const afterRound = ({ delivery }: Delivered): void => {
    if (!hasWork()) return;
    onStep();
    epoch.trySwitch(delivery.seq);
  };
  return [
    { hasWork, due: "paced", after: Ending.Round, step: afterRound },
    { hasWork: () => false, due: "never", after: Ending.Entry, step: afterEntry },
  ];
}
