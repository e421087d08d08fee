// What each part of a replica receives. A function takes the context, the replicated state, and the other parts that its part calls.
import type { SequenceNumber } from "../../kernel/ids.ts";
import type { Orderer, OrdererSuperior } from "../../ordering/orderer.ts";
import { MemoryNodes, type NodeStore } from "../../state-tree/node-store.ts";
import type { HistoryObserver } from "../base/history-observer.ts";
import { MemoryCheck } from "../base/memory-check.ts";
import { TAKING_TIMER, TRANSFER_TIMER } from "../base/root-timers.ts";
import { Checkpointer } from "../checkpoints/checkpointer.ts";
import { ClockReader } from "../clock/clock-reader.ts";
import { Epochs } from "../epochs/epochs.ts";
import { Readmission } from "../epochs/readmission.ts";
import { observerInEpoch } from "../epochs/slot-offset.ts";
import { createExecutionState, type ExecutionState, type StateHooks } from "../execution/execution-state.ts";
import { BatchSource } from "../intake/batch-source.ts";
import type { ClientNotices } from "../intake/client-notices.ts";
import { RequestHandler } from "../intake/request-handler.ts";
import { ClientBalancer } from "../peers/client-balancer.ts";
import type { Silence } from "../peers/silence.ts";
import { StatusExchange } from "../peers/status-exchange.ts";
import type { ExecutionProofs } from "../replies/execution-proofs.ts";
import type { ReplicaContext } from "./replica-context.ts";
import type { ReplicaOptions } from "./replica-options.ts";

/** What one part can need of the others. */
interface Parts {
  readonly silence: Silence;
  readonly superior: OrdererSuperior;
  readonly orderer: Orderer;
  readonly history: HistoryObserver | undefined;
  readonly proofs: ExecutionProofs;
  readonly checkpointer: Checkpointer;
  readonly handler: RequestHandler;
  readonly clock: ClockReader;
  readonly notices: ClientNotices;
  readonly status: StatusExchange;
}

/** Null if the driver cannot start from an old copy of its data. The check uses the driver's own outbox. */
export function createMemoryCheck(options: ReplicaOptions): MemoryCheck | null {
  const { self, faults, outbox, memory: origin } = options;
  return origin === undefined ? null : new MemoryCheck({ self, faults, outbox, origin });
}

/** The state takes all of `ExecutionStateOptions` from the driver, except for the hooks. */
export function createState(context: ReplicaContext, hooks: StateHooks): ExecutionState {
  return createExecutionState({ ...context, ...hooks });
}

export function createOrderer(
  context: ReplicaContext,
  { members, epoch }: ExecutionState,
  { silence, superior }: Pick<Parts, "silence" | "superior">,
): Orderer {
  const { self, faults, outbox, hash, parameters, transit, monotonicClock } = context;
  return context.ordering.create({
    self,
    faults,
    outbox,
    hash,
    parameters,
    transit,
    monotonicClock,
    members,
    superior,
    silent: silence.silent,
    unheard: silence.unheard,
    observer: observerInEpoch(context.observer, epoch),
  });
}

export function createReadmission(
  context: ReplicaContext,
  { clients, members }: ExecutionState,
): Readmission {
  const { self, hash, port, jobs, identities = null } = context;
  return new Readmission({ self, hash, port, jobs, identities, clients, members });
}

interface CheckpointerParts extends Pick<Parts, "silence" | "orderer" | "history" | "proofs"> {
  /** The driver's store for the state's tree, if it has one. */
  readonly nodes: NodeStore | undefined;
  /** Called after a state transfer, with its slot counted from the genesis. */
  readonly installed: (seq: SequenceNumber) => void;
}

export function createCheckpointer(
  context: ReplicaContext,
  state: ExecutionState,
  { silence, orderer, history, proofs, nodes, installed }: CheckpointerParts,
): Checkpointer {
  const { self, faults, hash, parameters, outbox, port, jobs, transit } = context;
  const { clients, epoch, service, direct, quota, traits } = state;
  return new Checkpointer({
    self,
    faults,
    hash,
    parameters,
    port,
    jobs,
    transit,
    clients,
    epoch,
    service,
    direct,
    quota,
    traits,
    history,
    unheard: silence.unheard,
    nodes: nodes ?? new MemoryNodes(),
    timer: TRANSFER_TIMER,
    takingTimer: TAKING_TIMER,
    orderer: () => orderer,
    finalSeq: () => (epoch.finalSlot ?? Number.POSITIVE_INFINITY) - epoch.slotsBefore,
    push: (effect) => outbox.push(effect),
    covered: (seq) => proofs.retire(epoch.slotsBefore + seq, parameters.checkpointPeriod),
    installed: (seq) => installed(epoch.slotsBefore + seq),
  });
}

/** The notices are made after the handler. */
export function createHandler(
  { self, parameters, outbox, port, links, callerOf, requestObserver }: ReplicaContext,
  { clients, executor, time, turns, epoch, users }: ExecutionState,
  { orderer, proofs }: Pick<Parts, "orderer" | "proofs">,
  notices: () => ClientNotices,
): RequestHandler {
  return new RequestHandler({
    self,
    parameters,
    port,
    links,
    callerOf,
    clients,
    executor,
    time,
    turns,
    epoch,
    users,
    orderer,
    proofs,
    requestObserver,
    tell: (client, uploadWait) => notices().send(client, uploadWait === undefined ? {} : { uploadWait }),
    reply: (reply) => outbox.push({ type: "reply", reply }),
  });
}

export function createClock(
  context: ReplicaContext,
  { time, executor, unfinished, attachments, quota, epoch }: ExecutionState,
  { orderer, handler, checkpointer }: Pick<Parts, "orderer" | "handler" | "checkpointer">,
): ClockReader {
  const { self, faults, hash, parameters, port, jobs, hostKeys } = context;
  const { clock, monotonicClock, diskRoom, onTimeStatus, onLeasesExtended, onClocksDisagree } = context;
  return new ClockReader({
    self,
    faults,
    hash,
    parameters,
    port,
    jobs,
    hostKeys,
    clock,
    monotonicClock,
    diskRoom,
    onTimeStatus,
    onLeasesExtended,
    onClocksDisagree,
    time,
    unfinished,
    attachments,
    quota,
    epoch,
    orderer,
    handler,
    rounds: executor.rounds,
    isBehind: () => checkpointer.behind,
  });
}

export function createBatchSource(
  { self, hash, parameters, port, transit }: ReplicaContext,
  { time, epoch }: ExecutionState,
  { orderer, handler, checkpointer, clock }: Pick<Parts, "orderer" | "handler" | "checkpointer" | "clock">,
): BatchSource {
  return new BatchSource({
    self,
    hash,
    parameters,
    port,
    transit,
    time,
    epoch,
    orderer,
    handler,
    checkpointer,
    witness: clock.witness,
  });
}

export function createStatusExchange(
  { faults, port, ordering: { messages } }: ReplicaContext,
  { orderer, silence, checkpointer: { anchors } }: Pick<Parts, "orderer" | "silence" | "checkpointer">,
): StatusExchange {
  return new StatusExchange({ faults, port, messages, orderer, silence, anchors });
}

export function createEpochs(
  { self, faults, hash, outbox, port, jobs, hostKeys, leavers }: ReplicaContext,
  { epoch }: ExecutionState,
  { checkpointer, handler, proofs }: Pick<Parts, "checkpointer" | "handler" | "proofs">,
): Epochs {
  return new Epochs({
    self,
    faults,
    hash,
    port,
    jobs,
    hostKeys,
    leavers,
    epoch,
    checkpointer,
    handler,
    awaitsProofs: () => proofs.waiting,
    tell: (news) => outbox.push({ type: "epoch", news }),
  });
}

/** Undefined if the driver does not measure its links, or if one replica proposes all commands. */
export function createBalancer(
  { self, faults, links, transit }: ReplicaContext,
  {
    orderer,
    silence,
    status,
    notices,
    handler,
  }: Pick<Parts, "orderer" | "silence" | "status" | "notices" | "handler">,
): ClientBalancer | undefined {
  if (links === undefined || !orderer.routing.partitioned) return undefined;
  return new ClientBalancer({
    self,
    faults,
    links,
    transit,
    orderer,
    status,
    notices,
    handler,
    unheard: silence.unheard,
    queue: handler.queue,
    gate: handler.gate,
  });
}
