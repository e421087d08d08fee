import type { Job, JobResult, LogRecord } from "../effects/effects.ts";
import { type Digest, type InstanceId, peersOf, type ReplicaId, ROOT, type TimerId } from "../kernel/ids.ts";
import { Misbehaviour } from "../kernel/misbehaviour.ts";
import { rulesOf } from "../kernel/rules.ts";
import { repliesOf } from "../parameters.ts";
import { MemoryNodes } from "../state-tree/node-store.ts";
import type { Check } from "../wire/check.ts";
import type { Inquiry } from "../wire/clients/client-protocol.ts";
import type { Request } from "../wire/clients/request.ts";
import { HandoverShare } from "../wire/members/handover.ts";
import { Roster } from "../wire/members/roster.ts";
import { Anchor } from "../wire/peers/anchor.ts";
import { ClockAnswer } from "../wire/peers/batch-reading.ts";
import type { AssignRequest, Message } from "../wire/peers/messages.ts";
import { Milestones } from "../wire/peers/milestones.ts";
import { attachmentsOf, type ReplicaAttachments } from "./attachments/replica-attachments.ts";
import { RollbackDetection } from "./base/rollback-detection.ts";
import { STATUS_TIMER } from "./base/root-timers.ts";
import { CheckpointWork } from "./checkpoints/checkpoint-work.ts";
import { Checkpointer, type RestoredCheckpoint } from "./checkpoints/checkpointer.ts";
import { ClockReader } from "./clock/clock-reader.ts";
import { Epochs } from "./epochs/epochs.ts";
import { ReadmissionRequester } from "./epochs/readmission.ts";
import { EntryStep } from "./execution/entry-step.ts";
import { createExecutionState, type ExecutionState } from "./execution/execution-state.ts";
import { BatchSource } from "./intake/batch-source.ts";
import { ClientNotices } from "./intake/client-notices.ts";
import { RequestHandler } from "./intake/request-handler.ts";
import { RequestPolicy } from "./intake/request-policy.ts";
import { Responder } from "./intake/responder.ts";
import { ClientBalancer } from "./peers/client-balancer.ts";
import { Silence } from "./peers/silence.ts";
import { StatusExchange } from "./peers/status-exchange.ts";
import { ReadRouter } from "./reads/read-router.ts";
import { ExecutionProofs } from "./replies/execution-proofs.ts";
import { provable } from "./state/events/restricted-reads.ts";
import { EffectFilter } from "./wiring/effect-filter.ts";
import { Pump } from "./wiring/pump.ts";
import { contextOf } from "./wiring/replica-context.ts";
import type { ReplicaOptions } from "./wiring/replica-options.ts";
import type { ReplicaParts } from "./wiring/replica-parts.ts";
import { type ReplicaStatus, statusOfState } from "./wiring/replica-status.ts";
import { dispatchRoot, enablesNothingElse, rootChecks } from "./wiring/root-messages.ts";
import { onRootTimeout } from "./wiring/root-timeouts.ts";
import { Upcalls } from "./wiring/upcalls.ts";

export type { ReplicaOptions, ReplicaStatus };

/**
 * A replica as a pure state machine: events enter one at a time by methods, effects leave by the outbox. A
 * request goes from `RequestHandler` into a batch of the `Orderer`, which delivers it to the `EntryStep`.
 * `ExecutionProofs` certifies the results, `Responder` replies, and `Checkpointer` takes checkpoints.
 */
export class Replica {
  /** Serves the reads that need no slot: those of clients, and those of this machine's gateway. */
  readonly reads: ReadRouter;
  /** Makes and sends the notices for clients. */
  readonly notices: ClientNotices;
  readonly attachments: ReplicaAttachments;
  readonly admissionControl: RequestHandler["admissionControl"];
  /** The scheduled commands, which the trial of an upgrade reads. */
  readonly time: Pick<ExecutionState["time"], "pendingCommands">;
  readonly #parts: ReplicaParts;
  /** Recovered log records, buffered until `start`, when the newest anchor is known. */
  readonly #recovered: LogRecord[] = [];

  /** Each part gets parts that are built before it. It reaches later ones only through `upcalls`. */
  constructor(options: ReplicaOptions) {
    const upcalls = new Upcalls();
    const state = createExecutionState({
      ...options,
      ...upcalls.ofState,
      replies: repliesOf(options, options.parameters),
      push: (effect) => options.outbox.push(effect),
    });
    const rollbackDetection =
      options.memory === undefined ? null : new RollbackDetection(options, options.memory);
    const context = contextOf(options, state, new EffectFilter(options.outbox, rollbackDetection, upcalls));
    const { self, faults, parameters, ordering, links } = context;
    const nodes = options.outbox.nodes ?? new MemoryNodes();

    const silence = new Silence(peersOf(self, faults.n));
    const { silent, unheard } = silence;
    const orderer = ordering.create({
      ...context,
      members: state.members,
      superior: upcalls,
      silent,
      unheard,
    });
    const policy = new RequestPolicy(context, state, { orderer });
    const responder = new Responder(context, state, { orderer, policy });
    const proofs = new ExecutionProofs(context, state, { orderer, responder });
    const checkpointer = new Checkpointer(context, state, { nodes, orderer, silence, proofs, upcalls });
    const work = new CheckpointWork(parameters.checkpointBytes, state.quota, rulesOf(parameters));
    const handler = new RequestHandler(context, state, { orderer, policy, responder, proofs, upcalls });
    const clock = new ClockReader(context, state, { orderer, handler, checkpointer });
    const batches = new BatchSource(context, state, {
      orderer,
      handler,
      checkpointer,
      witness: clock.witness,
    });
    const notices = new ClientNotices(context, state, { orderer, handler, responder, proofs, batches });
    const status = new StatusExchange(context, { orderer, silence, checkpointer });
    const reads = new ReadRouter(context, state, { orderer, checkpointer, status, ticks: batches.timed });
    const epochs = new Epochs(context, state, { checkpointer, handler, proofs });
    const readmission = new ReadmissionRequester(context, state);
    const balancer =
      links !== undefined && orderer.routing.partitioned
        ? new ClientBalancer(context, { links, orderer, silence, status, notices, handler })
        : undefined;
    const pump = new Pump(context, { orderer, batches, checkpointer, proofs, clock, epochs, reads });
    const listeners = [batches.window, pump, work, handler, reads, balancer, batches, notices];
    const step = new EntryStep(context, state, listeners);

    this.#parts = {
      context,
      state,
      rollbackDetection,
      orderer,
      proofs,
      checkpointer,
      work,
      handler,
      clock,
      batches,
      notices,
      status,
      reads,
      epochs,
      readmission,
      balancer,
      pump,
      step,
    };
    upcalls.connect(this.#parts);
    this.reads = reads;
    this.notices = notices;
    this.admissionControl = handler.admissionControl;
    this.time = state.time;
    this.attachments = attachmentsOf(state, reads.served, clock);
  }

  get userState(): Pick<ExecutionState, "users" | "userRunner"> {
    return this.#parts.state;
  }

  /** Whether a peer's message should be verified at all. Drivers must treat this call as an event. */
  admits(from: ReplicaId, instance: InstanceId, message: Message): boolean {
    const { context, orderer, batches, epochs } = this.#parts;
    if (instance === ROOT && message instanceof ClockAnswer) return batches.timed.awaits(from, message);
    if (instance === ROOT) return epochs.admits(from, message);
    return from < context.faults.n && orderer.admits?.(from, instance, message) !== false;
  }

  /** The checks by which the driver authenticates a peer's message; null if the message must be dropped. */
  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    const { context, orderer } = this.#parts;
    if (instance === ROOT) return rootChecks(context.faults, message);
    return orderer.checks(instance, message);
  }

  /** Handles an authenticated message. Invalid client signatures in it are marked on the requests. */
  receive(from: ReplicaId, instance: InstanceId, message: Message): void {
    const { context, state, rollbackDetection, orderer, checkpointer, status, epochs, pump } = this.#parts;
    if (!status.allows(from, message)) return context.port.report(from, Misbehaviour.TooManyPulls);
    if (instance !== ROOT) {
      const isMember = from < context.faults.n;
      if (isMember && orderer.receive(from, instance, message)) pump.afterOrdering();
      return;
    }
    if (epochs.receive(from, message) || checkpointer.receive(from, message)) return pump.run();
    if (message instanceof Milestones) return rollbackDetection?.onMilestones(from, message);
    dispatchRoot(from, message, this.#parts);
    if (!enablesNothingElse(message) || state.epoch.hasEnded) pump.run();
  }

  /** Handles a client's request, whose signature the driver has checked. */
  submit(request: Request): void {
    this.submitAll([request]);
  }

  /** Handles requests that have arrived together. The replica considers a proposal only when all of them are queued. */
  submitAll(requests: readonly Request[]): void {
    const { handler, pump } = this.#parts;
    for (const request of requests) handler.submit(request);
    pump.afterOrdering();
  }

  /** Handles a client's request for another coordinator, whose signature the driver has checked. */
  reassign(request: AssignRequest): void {
    const { state, orderer, handler, balancer, pump } = this.#parts;
    if (request.valid === true && state.executor.wants(request)) {
      for (const part of [balancer, handler]) part?.onLeaving(request);
      orderer.routing.reassign(request);
    }
    pump.run();
  }

  /** Answers a client's inquiry. The driver first passes on the requests that the client has sent before it. */
  inquire(inquiry: Inquiry): void {
    this.notices.answer(inquiry);
    this.#parts.pump.afterOrdering();
  }

  /** Submits this machine's signed `Ready` request for the pending change of epoch. */
  sayReady(request: Request): void {
    const { epochs, pump } = this.#parts;
    epochs.sayReady(request);
    pump.run();
  }

  /** Called by the driver when a timer of the replica or of one of its instances has expired. */
  expire(instance: InstanceId, timer: TimerId): void {
    const { orderer, pump } = this.#parts;
    if (instance !== ROOT) orderer.expire(instance, timer);
    else if (timer === STATUS_TIMER) this.#renew();
    else onRootTimeout(this.#parts, timer);
    pump.run();
  }

  complete(job: Job, result: JobResult): void {
    const { context, state, orderer, pump } = this.#parts;
    if (job.instance !== ROOT) {
      if (orderer.complete(job, result)) pump.afterOrdering();
      return;
    }
    const claim = context.jobs.claimOf(job.ticket);
    context.jobs.complete(job.ticket, result);
    // As in `receive`: shares and proofs of execution cannot enable any other progress.
    if (claim?.type !== "execution" || state.epoch.hasEnded) pump.run();
  }

  /** Start-up step 1: loads the saved state, if there is one. Throws DecodeError if it is invalid. */
  restore(checkpoint: RestoredCheckpoint): void {
    const { state, proofs, checkpointer } = this.#parts;
    if (checkpoint.seq > 0) checkpointer.restore(checkpoint);
    else state.enterEpoch(() => checkpointer.restore(checkpoint));
    proofs.startFrom(state.epoch.slotsBefore + checkpoint.seq);
  }

  /** Start-up step 2: replays one log record, which was checked like a peer's message. */
  recover(record: LogRecord): void {
    const { state, rollbackDetection, checkpointer } = this.#parts;
    if (record.message instanceof Anchor) checkpointer.recover(record.message);
    else if (record.message instanceof Roster) state.members.recover(record.message);
    else if (record.message instanceof Milestones) rollbackDetection?.recover(record.message);
    else if (!(record.message instanceof HandoverShare)) this.#recovered.push(record);
  }

  /** Start-up step 3: begins to take part in the protocol. */
  start(): void {
    const { context, state, rollbackDetection, orderer, checkpointer, status, pump } = this.#parts;
    state.background()?.checkProgram();
    rollbackDetection?.start();
    state.members.start();
    context.history?.onStart(this.assigns);
    const saved = checkpointer.start();
    context.port.setTimer(STATUS_TIMER, context.parameters.statusPeriod);
    orderer.start({ ...saved, records: this.#recovered.splice(0) });
    status.announce();
    pump.run();
  }

  /** Broadcasts this replica's progress: in every status period, and when a peer reconnects. */
  announce(): void {
    const { rollbackDetection, status, epochs } = this.#parts;
    status.announce();
    rollbackDetection?.announce();
    epochs.announce();
  }

  /** Called when the connection to a peer has closed. Members close their connections at the end of an epoch, which is no failure. */
  onLinkDown(peer: ReplicaId): void {
    const { state, status, pump } = this.#parts;
    if (state.epoch.hasEnded) return;
    status.onLinkDown(peer);
    this.reads.onLinkDown(peer);
    pump.run();
  }

  /** Proves the service's value for a key at the newest stable checkpoint; null if that is impossible. */
  readonly prove: Checkpointer["prove"] = (key) =>
    this.#parts.checkpointer.prove(provable(key, this.#parts.state.events));

  /** The replica that proposes a client's commands, according to the executed state. */
  coordinatorOf(client: Digest): ReplicaId {
    return this.#parts.handler.coordinatorOf(client);
  }

  /** Whether clients can be reassigned to other coordinators. False if one replica proposes all commands. */
  get assigns(): boolean {
    return this.#parts.orderer.routing.partitioned;
  }

  status(): ReplicaStatus {
    const { state, rollbackDetection, orderer, checkpointer, handler, clock, status, epochs } = this.#parts;
    return {
      executed: orderer.executed,
      ...statusOfState(state),
      stable: checkpointer.settled,
      checkpoint: checkpointer.checkpoint,
      cache: checkpointer.cache,
      queuedBytes: handler.queuedBytes,
      lag: rollbackDetection?.withholds === true ? null : status.lag,
      isCurrent: this.reads.served.isCurrent,
      peers: status.peers,
      transfer: checkpointer.transfer,
      transfers: checkpointer.transfers,
      time: clock.status,
      epoch: epochs.status,
      instances: orderer.status(),
      watched: this.reads.live.counts,
    };
  }

  /** Begins a status period. */
  #renew(): void {
    const { context, rollbackDetection, status, handler, proofs, notices, balancer, batches } = this.#parts;
    const { checkpointer, readmission, epochs, clock } = this.#parts;
    context.transit?.survey();
    for (const part of [status, handler, proofs.comparison, notices, balancer, batches]) part?.renew();
    checkpointer.onTimer(STATUS_TIMER);
    for (const part of [readmission, epochs, clock, rollbackDetection]) part?.renew();
    this.announce();
    context.port.setTimer(STATUS_TIMER, context.parameters.statusPeriod);
  }
}
