import type { Job, JobResult, LogRecord } from "../effects/effects.ts";
import {
  type Digest,
  type InstanceId,
  peersOf,
  type ReplicaId,
  ROOT,
  type SequenceNumber,
  type TimerId,
} from "../kernel/ids.ts";
import { Misbehaviour } from "../kernel/misbehaviour.ts";
import { rulesOf } from "../kernel/rules.ts";
import type { Orderer } from "../ordering/orderer.ts";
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
import type { HistoryObserver } from "./base/history-observer.ts";
import type { MemoryCheck } from "./base/memory-check.ts";
import * as timers from "./base/root-timers.ts";
import { CheckpointWork } from "./checkpoints/checkpoint-work.ts";
import type { Checkpointer, RestoredCheckpoint } from "./checkpoints/checkpointer.ts";
import type { ClockReader } from "./clock/clock-reader.ts";
import type { Epochs } from "./epochs/epochs.ts";
import type { Readmission } from "./epochs/readmission.ts";
import { historyInEpoch } from "./epochs/slot-offset.ts";
import type { ExecutionState, StateHooks } from "./execution/execution-state.ts";
import type { BatchSource } from "./intake/batch-source.ts";
import { ClientNotices } from "./intake/client-notices.ts";
import type { RequestHandler } from "./intake/request-handler.ts";
import type { ClientBalancer } from "./peers/client-balancer.ts";
import { Silence } from "./peers/silence.ts";
import type { StatusExchange } from "./peers/status-exchange.ts";
import { ReadRouter } from "./reads/read-router.ts";
import type { ExecutionProofs } from "./replies/execution-proofs.ts";
import { provable } from "./state/events/restricted-reads.ts";
import {
  createBalancer,
  createBatchSource,
  createCheckpointer,
  createClock,
  createEpochs,
  createHandler,
  createMemoryCheck,
  createOrderer,
  createReadmission,
  createState,
  createStatusExchange,
} from "./wiring/create-parts.ts";
import { createProofs } from "./wiring/create-proofs.ts";
import { EffectFilter } from "./wiring/effect-filter.ts";
import { Pump } from "./wiring/pump.ts";
import { contextOf, type ReplicaContext } from "./wiring/replica-context.ts";
import type { ReplicaOptions } from "./wiring/replica-options.ts";
import { type ReplicaStatus, statusOfState } from "./wiring/replica-status.ts";
import { dispatchRoot, enablesNothingElse, type RootHandlers, rootChecks } from "./wiring/root-messages.ts";
import { onRootTimeout, type TimedParts } from "./wiring/root-timeouts.ts";
import { createSuperior, type SuperiorParts } from "./wiring/superior.ts";

export type { ReplicaOptions, ReplicaStatus };

/**
 * A replica as a pure state machine: events enter one at a time by methods, effects leave by the outbox. A
 * request goes from `RequestHandler` into a batch of the `Orderer`, which delivers it to the `Executor`.
 * `ExecutionProofs` certifies the results, `Responder` replies, and `Checkpointer` takes checkpoints.
 */
export class Replica {
  /** Serves the reads that need no slot: those of clients, and those of this machine's gateway. */
  readonly reads: ReadRouter;
  /** Makes and sends the notices for clients. */
  readonly notices: ClientNotices;
  readonly attachments: ReplicaAttachments;
  readonly gate: RequestHandler["gate"];
  readonly #context: ReplicaContext;
  readonly #orderer: Orderer;
  readonly #memory: MemoryCheck | null;
  /** The scheduled commands, which the trial of an upgrade reads. */
  readonly time: Pick<ExecutionState["time"], "pendingCommands">;
  readonly #state: ExecutionState;
  readonly #epochs: Epochs;
  readonly #history: HistoryObserver | undefined;
  readonly #readmission: Readmission;
  readonly #clock: ClockReader;
  readonly #proofs: ExecutionProofs;
  readonly #checkpointer: Checkpointer;
  readonly #work: CheckpointWork;
  readonly #handler: RequestHandler;
  readonly #status: StatusExchange;
  readonly #batches: BatchSource;
  readonly #balancer: ClientBalancer | undefined;
  readonly #pump: Pump;
  readonly #parts: SuperiorParts & TimedParts;
  /** The handlers of messages that are addressed to the replica itself and not to an instance. */
  readonly #handlers: RootHandlers;
  /** Recovered log records, buffered until `start`, when the newest anchor is known. */
  readonly #recovered: LogRecord[] = [];
  #transferCount = 0;

  constructor(options: ReplicaOptions) {
    this.#memory = createMemoryCheck(options);
    const outbox = new EffectFilter(options.outbox, this.#memory, () => this.#checkpointer.isFetching);
    const context = contextOf(options, outbox, (key) => this.#state.users.callerOf(key));
    const state = createState(context, this.#stateHooks());
    this.#context = context;
    this.#state = state;
    this.#history = historyInEpoch(context.history, state.epoch);

    const silence = new Silence(peersOf(context.self, context.faults.n));
    const superior = createSuperior(() => this.#parts);
    const orderer = createOrderer(context, state, { silence, superior });
    const proofs = createProofs(context, state, orderer, () => this.#handler.responder);
    const checkpointer = createCheckpointer(context, state, {
      silence,
      orderer,
      proofs,
      history: this.#history,
      nodes: options.outbox.nodes,
      installed: (seq) => this.#onInstalled(seq),
    });
    const handler = createHandler(context, state, { orderer, proofs }, () => this.notices);
    const clock = createClock(context, state, { orderer, handler, checkpointer });
    const batches = createBatchSource(context, state, { orderer, handler, checkpointer, clock });
    const notices = new ClientNotices({
      options: context,
      state,
      orderer,
      handler,
      proofs,
      window: batches.window,
    });
    const status = createStatusExchange(context, { orderer, silence, checkpointer });
    const reads = new ReadRouter(context, state, { orderer, checkpointer, status });

    this.#orderer = orderer;
    this.#proofs = proofs;
    this.#checkpointer = checkpointer;
    this.#handler = handler;
    this.#clock = clock;
    this.#batches = batches;
    this.#status = status;
    this.notices = notices;
    this.reads = reads;
    this.gate = handler.gate;
    this.time = state.time;
    this.attachments = attachmentsOf(state, reads.served, clock);
    this.#readmission = createReadmission(context, state);
    this.#work = new CheckpointWork(
      context.parameters.checkpointBytes,
      state.quota,
      rulesOf(context.parameters),
    );
    this.#epochs = createEpochs(context, state, { checkpointer, handler, proofs });
    this.#balancer = createBalancer(context, { orderer, silence, status, notices, handler });
    this.#handlers = { proofs, status, handler, reads, witness: clock.witness, timed: batches.timed };
    this.#pump = this.#createPump();
    this.#parts = this.#listParts();
  }

  get userState(): Pick<ExecutionState, "users" | "userRunner"> {
    return this.#state;
  }

  /** Whether a peer's message should be verified at all. Drivers must treat this call as an event. */
  admits(from: ReplicaId, instance: InstanceId, message: Message): boolean {
    if (instance === ROOT && message instanceof ClockAnswer) return this.#batches.timed.awaits(from, message);
    if (instance === ROOT) return this.#epochs.admits(from, message);
    return from < this.#context.faults.n && this.#orderer.admits?.(from, instance, message) !== false;
  }

  /** The checks by which the driver authenticates a peer's message; null if the message must be dropped. */
  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    if (instance === ROOT) return rootChecks(this.#context.faults, message);
    return this.#orderer.checks(instance, message);
  }

  /** Handles an authenticated message. Invalid client signatures in it are marked on the requests. */
  receive(from: ReplicaId, instance: InstanceId, message: Message): void {
    if (!this.#status.allows(from, message))
      return this.#context.port.report(from, Misbehaviour.TooManyPulls);
    if (instance !== ROOT) {
      const isMember = from < this.#context.faults.n;
      if (isMember && this.#orderer.receive(from, instance, message)) this.#pump.afterOrdering();
      return;
    }
    if (this.#epochs.receive(from, message) || this.#checkpointer.receive(from, message))
      return this.#pump.run();
    if (message instanceof Milestones) return this.#memory?.onMilestones(from, message);
    dispatchRoot(from, message, this.#handlers);
    if (!enablesNothingElse(message) || this.#state.epoch.hasEnded) this.#pump.run();
  }

  /** Handles a client's request, whose signature the driver has checked. */
  submit(request: Request): void {
    this.submitAll([request]);
  }

  /** Handles requests that have arrived together. The replica considers a proposal only when all of them are queued. */
  submitAll(requests: readonly Request[]): void {
    for (const request of requests) this.#handler.submit(request);
    this.#pump.afterOrdering();
  }

  /** Handles a client's request for another coordinator, whose signature the driver has checked. */
  reassign(request: AssignRequest): void {
    if (request.valid === true && this.#state.executor.wants(request)) {
      for (const part of [this.#balancer, this.#handler]) part?.onLeaving(request);
      this.#orderer.routing.reassign(request);
    }
    this.#pump.run();
  }

  /** Answers a client's inquiry. The driver first passes on the requests that the client has sent before it. */
  inquire(inquiry: Inquiry): void {
    this.notices.answer(inquiry);
    this.#pump.afterOrdering();
  }

  /** Submits this machine's signed `Ready` request for the pending change of epoch. */
  sayReady(request: Request): void {
    this.#epochs.sayReady(request);
    this.#pump.run();
  }

  /** Called by the driver when a timer of the replica or of one of its instances has expired. */
  expire(instance: InstanceId, timer: TimerId): void {
    if (instance !== ROOT) this.#orderer.expire(instance, timer);
    else this.#onTimer(timer);
    this.#pump.run();
  }

  complete(job: Job, result: JobResult): void {
    if (job.instance !== ROOT) {
      if (this.#orderer.complete(job, result)) this.#pump.afterOrdering();
      return;
    }
    const claim = this.#context.jobs.claimOf(job.ticket);
    this.#context.jobs.complete(job.ticket, result);
    // As in `receive`: shares and proofs of execution cannot enable any other progress.
    if (claim?.type !== "execution" || this.#state.epoch.hasEnded) this.#pump.run();
  }

  /** Start-up step 1: loads the saved state, if there is one. Throws DecodeError if it is invalid. */
  restore(checkpoint: RestoredCheckpoint): void {
    if (checkpoint.seq > 0) this.#checkpointer.restore(checkpoint);
    else this.#state.enterEpoch(() => this.#checkpointer.restore(checkpoint));
    this.#proofs.startFrom(this.#state.epoch.slotsBefore + checkpoint.seq);
  }

  /** Start-up step 2: replays one log record, which was checked like a peer's message. */
  recover(record: LogRecord): void {
    if (record.message instanceof Anchor) this.#checkpointer.recover(record.message);
    else if (record.message instanceof Roster) this.#state.members.recover(record.message);
    else if (record.message instanceof Milestones) this.#memory?.recover(record.message);
    else if (!(record.message instanceof HandoverShare)) this.#recovered.push(record);
  }

  /** Start-up step 3: begins to take part in the protocol. */
  start(): void {
    this.#state.background()?.checkProgram();
    this.#memory?.start();
    this.#state.members.start();
    this.#history?.onStart(this.assigns);
    const saved = this.#checkpointer.start();
    this.#context.port.setTimer(timers.STATUS_TIMER, this.#context.parameters.statusPeriod);
    this.#orderer.start({ ...saved, records: this.#recovered.splice(0) });
    this.#status.announce();
    this.#pump.run();
  }

  /** Broadcasts this replica's progress: in every status period, and when a peer reconnects. */
  announce(): void {
    this.#status.announce();
    this.#memory?.announce();
    this.#epochs.announce();
  }

  /** Called when the connection to a peer has closed. Members close their connections at the end of an epoch, which is no failure. */
  onLinkDown(peer: ReplicaId): void {
    if (this.#state.epoch.hasEnded) return;
    this.#status.onLinkDown(peer);
    this.reads.onLinkDown(peer);
    this.#pump.run();
  }

  /** Proves the service's value for a key at the newest stable checkpoint; null if that is impossible. */
  readonly prove: Checkpointer["prove"] = (key) =>
    this.#checkpointer.prove(provable(key, this.#state.events));

  /** The replica that proposes a client's commands, according to the executed state. */
  coordinatorOf(client: Digest): ReplicaId {
    return this.#handler.coordinatorOf(client);
  }

  /** Whether clients can be reassigned to other coordinators. False if one replica proposes all commands. */
  get assigns(): boolean {
    return this.#orderer.routing.partitioned;
  }

  status(): ReplicaStatus {
    return {
      executed: this.#orderer.executed,
      ...statusOfState(this.#state),
      stable: this.#checkpointer.settled,
      checkpoint: this.#checkpointer.checkpoint,
      cache: this.#checkpointer.cache,
      queuedBytes: this.#handler.queuedBytes,
      lag: this.#memory?.withholds === true ? null : this.#status.lag,
      isCurrent: this.reads.served.isCurrent,
      peers: this.#status.peers,
      transfer: this.#checkpointer.transfer,
      transfers: this.#transferCount,
      time: this.#clock.status,
      epoch: this.#epochs.status,
      instances: this.#orderer.status(),
      watched: this.reads.live.counts,
    };
  }

  #createPump(): Pump {
    return new Pump({
      port: this.#context.port,
      helpDelay: this.#context.parameters.pullDelay,
      history: this.#history,
      orderer: this.#orderer,
      batches: this.#batches,
      checkpointer: this.#checkpointer,
      proofs: this.#proofs,
      clock: this.#clock,
      epochs: this.#epochs,
      reads: this.reads,
      transit: this.#context.transit,
    });
  }

  #listParts(): SuperiorParts & TimedParts {
    return {
      options: this.#context,
      state: this.#state,
      orderer: this.#orderer,
      history: this.#history,
      handler: this.#handler,
      batches: this.#batches,
      proofs: this.#proofs,
      pump: this.#pump,
      checkpointer: this.#checkpointer,
      work: this.#work,
      reads: this.reads,
      notices: this.notices,
      balancer: this.#balancer,
      clock: this.#clock,
    };
  }

  #stateHooks(): StateHooks {
    return {
      isPartitioned: () => this.#orderer.routing.partitioned,
      push: (effect) => this.#context.outbox.push(effect),
      evicted: (moved) => this.#handler.onEvicted(moved),
      taken: (client, timestamp) => this.#handler.onTaken(client, timestamp),
    };
  }

  /** Called after a state transfer up to slot `seq`. Clients that retry are answered from the new table. */
  #onInstalled(seq: SequenceNumber): void {
    this.#state.background()?.checkProgram();
    this.#transferCount += 1;
    this.#work.reset();
    this.#proofs.retire(seq);
    this.#proofs.startFrom(seq);
    this.#handler.onInstalled();
    this.reads.onInstalled();
  }

  #onTimer(timer: TimerId): void {
    if (timer !== timers.STATUS_TIMER) return onRootTimeout(this.#parts, timer);
    this.#context.transit?.survey();
    const first = [this.#status, this.#handler, this.#proofs.comparison, this.notices];
    for (const part of [...first, this.#balancer, this.#batches, this.#checkpointer]) part?.renew();
    this.#readmission.tick();
    this.#epochs.renew();
    this.#clock.renew();
    this.#memory?.renew();
    this.announce();
    this.#context.port.setTimer(timers.STATUS_TIMER, this.#context.parameters.statusPeriod);
  }
}
