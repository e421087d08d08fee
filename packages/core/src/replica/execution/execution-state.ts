import type { Effect } from "../../effects/effects.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { Digest } from "../../kernel/ids.ts";
import { type Rules, rulesOf } from "../../kernel/rules.ts";
import type { FindTimeZone } from "../../kernel/time-zones.ts";
import type { Parameters } from "../../parameters.ts";
import type { BackgroundWork } from "../../service/interface/background-work.ts";
import type { PendingCommands } from "../../service/interface/pending-commands.ts";
import type { PagedState } from "../../service/interface/service.ts";
import type { ServiceTraits } from "../../service/interface/service-traits.ts";
import type { Entries } from "../../state-tree/entries.ts";
import { traitsOf } from "../../traits/traits-of.ts";
import type { Reconfiguration } from "../../wire/members/reconfiguration.ts";
import type { ReadSource } from "../base/read-source.ts";
import { AttachmentTable } from "../state/attachments/attachment-table.ts";
import { namesOf, ownerOf } from "../state/clients/client-policy.ts";
import { ClientTable } from "../state/clients/client-table.ts";
import { ChangeSource, type ChangeSourceParts } from "../state/events/change-source.ts";
import { EventLog } from "../state/events/event-log.ts";
import { EventSource } from "../state/events/event-source.ts";
import { restrictHistory } from "../state/events/restricted-reads.ts";
import { KeyTable } from "../state/idempotency/key-table.ts";
import { type Conversion, EpochState, type EpochStateOptions } from "../state/members/epoch-state.ts";
import { type Identities, Membership } from "../state/members/membership.ts";
import { MessageTable } from "../state/messages/message-table.ts";
import { Parties } from "../state/quota/parties.ts";
import { StateQuota } from "../state/quota/state-quota.ts";
import { KeptReplies } from "../state/retention/kept-replies.ts";
import { StorageShares } from "../state/retention/storage-shares.ts";
import type { DirectPart } from "../state/tree/tree-parts.ts";
import { UserRunner } from "../state/users/user-runner.ts";
import { UserTable } from "../state/users/user-table.ts";
import { Executor, type ExecutorOptions } from "./executor.ts";
import { FailureRunner } from "./failure-runner.ts";
import { awaitedAnswersIn } from "./invocation/message-operations.ts";
import { KeyedRunner } from "./keyed-runner.ts";
import { numberAtRestore } from "./restore-numbers.ts";
import { AgreedTime } from "./time/agreed-time.ts";
import { UnfinishedCommand } from "./time/unfinished-command.ts";
import { WorkLimiter } from "./time/work-limiter.ts";

type RequiredOption = "self" | "clientPolicy" | "replies" | "hash" | "service";
type OptionalOption =
  | "explainsFailures"
  | "onCall"
  | "onUserCall"
  | "onResults"
  | "observer"
  | "requestObserver"
  | "evicted"
  | "taken"
  | "onScheduledFailure"
  | "onQueueBehind";

export interface ExecutionStateOptions
  extends Pick<ExecutorOptions, RequiredOption | OptionalOption>,
    Pick<EpochStateOptions, "epoch" | "clientChangeOf"> {
  /**
   * As in {@link EpochStateOptions}. The function also gets the scheduled commands, which the next version
   * must be able to run, and the entries of the tree into which a state of pages can move.
   */
  readonly convert?:
    | ((change: Reconfiguration, scheduled?: PendingCommands, entries?: Entries) => Conversion)
    | undefined;
  readonly faults: FaultModel;
  readonly parameters: Parameters;
  /**
   * Whether each client has its own coordinator (`Routing.partitioned`). This is a function, first called
   * during execution, because a replica makes its orderer after this state.
   */
  readonly isPartitioned: () => boolean;
  /** The identities of the replicas; absent if the cluster does not support readmission. */
  readonly identities?: Identities | undefined;
  /**
   * The host key of each replica, under which the replica signs readings of its clock. Without them there is
   * no agreed time.
   */
  readonly hostKeys?: readonly Digest[] | undefined;
  /**
   * Lowers the limit on the kept replies of all clients, so that simulations reach it. It must be the same at
   * every replica.
   */
  readonly keptBytesMax?: number | undefined;
  /** Lowers the share of the room for idempotency keys in the same way. */
  readonly keyShareBytes?: number | undefined;
  /** The pinned rules of time zones. A service with recurring commands needs them. */
  readonly findTimeZone?: FindTimeZone | undefined;
  /** The driver's sources of certified reads. */
  readonly readSources?: readonly ReadSource[] | undefined;
  /** Emits the effects that follow when a replica's new trusted subsystem is admitted. */
  readonly push: (effect: Effect) => void;
}

/** The callbacks by which the execution state reaches the replica that owns it. */
export type StateHooks = Pick<ExecutionStateOptions, "isPartitioned" | "push" | "evicted" | "taken">;

/** The parts of the replicated state other than the orderer's part. */
export interface StateParts {
  readonly clients: ClientTable;
  /** The page with the roster and the pending change. */
  readonly epoch: PagedState;
  readonly service: PagedState;
  readonly direct?: readonly DirectPart[] | undefined;
  readonly quota?: StateQuota | undefined;
  readonly traits?: ServiceTraits;
  /** Those of the epoch; the newest if absent. */
  readonly rules?: Rules | undefined;
}

/** All parts of the replicated state except the orderer's part, and the executor that changes them. */
export interface ExecutionState extends StateParts {
  readonly epoch: EpochState;
  readonly members: Membership;
  readonly traits: ServiceTraits;
  readonly time: AgreedTime;
  readonly workLimiter: WorkLimiter;
  readonly unfinished: UnfinishedCommand;
  readonly events: EventLog;
  readonly keys: KeyTable;
  readonly quota: StateQuota;
  readonly users: UserTable;
  readonly userRunner: UserRunner;
  readonly attachments: AttachmentTable;
  /** Undefined before feature level 10. */
  readonly messages: MessageTable | undefined;
  readonly executor: Executor;
  /** The sources of certified reads that answer from this state, and the driver's. */
  readonly sources: readonly ReadSource[];
  /**
   * The background work of the service's collections; undefined for other states, and after the end of the
   * epoch.
   */
  background(): BackgroundWork | undefined;
  /** Begins an epoch. `restore` must load the final state of the previous epoch into the parts. */
  enterEpoch(restore: () => void): void;
}

/**
 * Makes the state of a cluster before its first slot. A replica and an audit of the history execute entries
 * on the same state.
 */
export function createExecutionState(options: ExecutionStateOptions): ExecutionState {
  const { self, faults, parameters, hash, service, push, identities = null, hostKeys = [] } = options;
  const { clients, keys, events, shares } = retainedPartsOf(options, () => quota);
  const administrators = options.epoch?.administrators;
  const members = new Membership({ self, hash, identities, administrators, push });
  const epoch: EpochState = epochStateOf(options, members, () => ({ time, quota }));
  // After the end of an epoch, the service's state may be that of the next version.
  const background = (): BackgroundWork | undefined =>
    epoch.hasEnded ? undefined : service.state.background;
  const traits = traitsOf(service);
  const unfinished = new UnfinishedCommand();
  const workLimiter = new WorkLimiter(unfinished);
  const callerOf = (key: Digest): Digest => users.callerOf(key);
  const time = new AgreedTime({
    faults,
    parameters,
    hash,
    hostKeys,
    epoch: options.epoch,
    traits,
    unfinished,
    callerOf,
    clientPolicy: options.clientPolicy,
  });
  time.commands.serve(service, options.findTimeZone);
  const { users, userRunner } = userPartsOf(options, clients, time);
  const sources = readSourcesOf(options, { events, unfinished, users, traits }, () => quota);
  const attachments = attachmentTableOf(options, epoch, time);
  const messages = messageTableOf(options, events);
  time.commands.awaited = () => awaitedAnswersIn(messages);
  const schedule = time.commands;
  const quota: StateQuota = new StateQuota({
    faults,
    parameters,
    hash,
    hostKeys,
    service,
    traits,
    clientPolicy: options.clientPolicy,
    clients,
    attachments,
    messages,
    keys,
    events,
    shares,
    schedule,
  });
  const { clientPolicy } = options;
  const executor = new Executor({
    ...options,
    quota,
    traits,
    keys,
    unfinished,
    users,
    userRunner,
    workLimiter,
    n: faults.n,
    clients,
    members,
    epoch,
    time,
    events,
    attachments,
    messages,
    schedule,
    failures: schedule.failures,
    failureRunner: new FailureRunner(schedule.failures, administrators),
    keyed: new KeyedRunner(keys, time, { hash, traits, clientPolicy, rules: rulesOf(options.parameters) }),
  });
  const enterEpoch = (restore: () => void): void => {
    epoch.enter(restore);
    enterParts({ time, quota, events, users, attachments }, options.epoch?.restoredAt);
  };
  return {
    clients,
    members,
    epoch,
    service: service.state,
    attachments,
    messages,
    // Each part that keeps its entries directly in the state tree must be listed here.
    direct: [users, events, time, keys, workLimiter, attachments, ...(messages ? [messages] : [])],
    quota,
    rules: rulesOf(options.parameters),
    traits,
    workLimiter,
    unfinished,
    users,
    userRunner,
    time,
    events,
    keys,
    executor,
    sources,
    enterEpoch,
    background,
  };
}

function epochStateOf(
  { epoch, hostKeys, hash, clientChangeOf, convert, service }: ExecutionStateOptions,
  members: Membership,
  partsOf: () => Pick<ExecutionState, "time" | "quota">,
): EpochState {
  return new EpochState({
    epoch,
    hostKeys,
    hash,
    members,
    clientChangeOf,
    convert(change: Reconfiguration): Conversion {
      const { time, quota } = partsOf();
      return convert?.(change, time.pendingCommands, quota.sizes.serviceEntries) ?? true;
    },
    abandonPreparation: () => service.state.background?.preparation.abandon(),
  });
}

/** Adapts the final state of an epoch to the next one. `restoredAt` is present if the state is from an export. */
function enterParts(
  {
    time,
    quota,
    events,
    users,
    attachments,
  }: Pick<ExecutionState, "attachments" | "time" | "quota" | "events" | "users">,
  restoredAt: number | undefined,
): void {
  time.enterEpoch();
  quota.enterEpoch();
  attachments.enterEpoch();
  users.enterEpoch(restoredAt !== undefined);
  if (restoredAt === undefined) return;
  events.renumberAfter(numberAtRestore(restoredAt, events.count));
  time.commands.skipNumbers(events.restoreMark);
  time.forgetAgreedTime();
  attachments.expireAll();
}

function attachmentTableOf(
  { self, faults, hash, clientPolicy, hostKeys = [] }: ExecutionStateOptions,
  epoch: EpochState,
  time: AgreedTime,
): AttachmentTable {
  return new AttachmentTable({
    self,
    faults,
    hostKeys,
    hash,
    ownerOf: (caller) => ownerOf(clientPolicy, caller, hash),
    required: () => epoch.pending?.change.required,
    onDue: () => time.onChange(),
  });
}

function messageTableOf(
  { parameters, clientPolicy, hash }: ExecutionStateOptions,
  events: EventLog,
): MessageTable | undefined {
  if (!rulesOf(parameters).outgoingMessages) return undefined;
  const names = namesOf(clientPolicy);
  return new MessageTable({
    knows: (name) => names.has(name),
    partyOf: new Parties(clientPolicy, hash).of,
    restoreMark: () => events.restoreMark,
  });
}

function userPartsOf({ clientPolicy, hash }: ExecutionStateOptions, clients: ClientTable, time: AgreedTime) {
  const isWaiting = (key: Digest): boolean => time.deferred.hasKey(key);
  const options = {
    clientPolicy,
    hash,
    clients,
    isWaiting,
    now: () => time.now,
    onChange: () => time.onChange(),
  };
  const users = new UserTable(options);
  return { users, userRunner: new UserRunner(users, options) };
}

/** The parts whose size the quota's account limits. */
function retainedPartsOf(options: ExecutionStateOptions, quotaOf: () => StateQuota) {
  const { faults, parameters } = options;
  const shares = new StorageShares(parameters);
  const replies = new KeptReplies(options.keptBytesMax, shares);
  return {
    shares,
    clients: new ClientTable(faults.n, parameters.pipeline, replies, parameters.clientsMax),
    keys: new KeyTable(
      options.keyShareBytes,
      shares,
      {
        totalBytesMax: () => quotaOf().account.limits.idempotency,
        spareBytesMax: () => quotaOf().account.spareKeyBytesMax,
      },
      parameters.retention?.idempotency,
    ),
    events: new EventLog(parameters),
  };
}

function readSourcesOf(
  options: ExecutionStateOptions,
  { events, unfinished, users, traits }: Pick<ExecutionState, "traits" | "events" | "unfinished" | "users">,
  quotaOf: () => StateQuota,
): ReadSource[] {
  const { parameters, service, epoch, clientPolicy: policy, readSources = [] } = options;
  const ofDriver = readSources.map((source) =>
    restrictHistory(source, events, policy, epoch?.administrators?.keys),
  );
  const { changesIn } = traits;
  const suitsOldLibrary = rulesOf(parameters).uniformReads ? undefined : traits.suitsOldLibrary;
  const mayAskOrigin = rulesOf(parameters).eventOrigin;
  const clients = { epoch: epoch?.number ?? 0, policy, suitsOldLibrary, mayAskOrigin, users };
  const sources = [new EventSource(events, service, unfinished, clients), ...ofDriver];
  if (changesIn === undefined) return sources;
  const open: ChangeSourceParts["open"] = (work) =>
    changesIn(quotaOf().sizes.serviceEntries, { work, restoreMark: events.restoreMark });
  return [...sources, new ChangeSource({ events, service, open })];
}
