import type {
  Agreement,
  AgreementProtocol,
  InstanceAddress,
  Standing,
  Superior,
} from "@destiny/core/agreement/agreement";
import { Verdict } from "@destiny/core/agreement/agreement";
import type { Job, JobResult, LogRecord, Watermark } from "@destiny/core/effects/effects";
import { Jobs } from "@destiny/core/effects/jobs";
import { Port } from "@destiny/core/effects/port";
import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import type { InstanceId, ReplicaId, SequenceNumber, TimerId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import {
  type Batches,
  COMPOSITION,
  type InstanceStatus,
  instanceStatus,
  type Orderer,
  type OrdererContext,
  type OrderingProtocol,
  type Saved,
} from "@destiny/core/ordering/orderer";
import { Blame } from "@destiny/core/ordering/suspicion/blame";
import { Duty } from "@destiny/core/ordering/suspicion/stopwatches";
import type { Watch } from "@destiny/core/ordering/suspicion/watch";
import type { Check } from "@destiny/core/wire/check";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import { noop } from "@destiny/core/wire/peers/batch";
import { Contradiction } from "@destiny/core/wire/peers/contradiction";
import { mergeTables } from "@destiny/core/wire/peers/message-table";
import type { Message } from "@destiny/core/wire/peers/messages";
import type { Status } from "@destiny/core/wire/peers/progress";
import { Complaint } from "@destiny/core/wire/peers/suspicion";
import type { Value } from "@destiny/core/wire/value";
import { ReassignmentRouting } from "../shared/reassignment-routing.ts";
import { type CheckContext, checks } from "./checks.ts";
import { type Numbers, numberOf } from "./eligibility.ts";
import { Execution } from "./execution.ts";
import { Lateness } from "./lateness.ts";
import { encodeMatrix, matrixOf } from "./matrix.ts";
import {
  PRIME_MESSAGES,
  PrimeAcks,
  PrimeBatch,
  PrimePace,
  PrimeProbe,
  PrimePull,
  PrimeSummary,
} from "./messages.ts";
import { OwnBatches } from "./own-batches.ts";
import { OwnSummary } from "./own-summary.ts";
import { decodePart, lowIn, type PrimePart } from "./part.ts";
import { PreOrdering } from "./pre-ordering.ts";
import { Repair } from "./repair.ts";
import { MatrixRules } from "./rulebook.ts";
import { WINDOWS } from "./stream.ts";
import { Summaries } from "./summaries.ts";
import { TIMER_NAMES, Timer, Timers } from "./timers.ts";

/** Largest cluster that sends acknowledgements at once. Larger clusters buffer them for a short time. */
const UNBUFFERED_REPLICAS_MAX = 16;

type Notice =
  | { readonly type: "proposed"; readonly value: Value }
  | { readonly type: "contradicted"; readonly proof: Contradiction }
  | { readonly type: "entered"; readonly standing: Standing };

/**
 * The Prime orderer (prime.md). Every replica broadcasts its own batches (`OwnBatches`), and a quorum of
 * acknowledgements certifies each batch (`PreOrdering`). Replicas sign summaries of the certified batches
 * that they hold (`Summaries`). The primary proposes a matrix of summaries, the agreement decides it, and
 * `Execution` executes the batches that the matrix makes eligible. `Lateness` suspects a primary that is
 * slower than other replicas would be, and `Repair` recovers from lost messages.
 */
class Prime implements Orderer {
  readonly routing: ReassignmentRouting;
  readonly #context: OrdererContext;
  /** Instance id of the agreement on matrices. Each lower id carries the batches of one coordinator. */
  readonly #instance: InstanceId;
  readonly #port: Port;
  readonly #jobs: Jobs;
  readonly #agreement: Agreement;
  readonly #checks: CheckContext;
  readonly #blame: Blame;
  readonly #watch: Watch;
  readonly #preOrdering: PreOrdering;
  readonly #summaries: Summaries;
  readonly #execution: Execution;
  readonly #repair: Repair;
  readonly #lateness: Lateness;
  readonly #notices: Notice[] = [];
  readonly #timers: Timers;
  readonly #own: OwnBatches;
  readonly #ownSummary: OwnSummary;

  constructor(protocol: AgreementProtocol, context: OrdererContext) {
    const { self, faults, outbox, parameters, superior, silent, transit } = context;
    this.#context = context;
    this.#instance = faults.n;
    this.#port = new Port(outbox, COMPOSITION);
    this.#jobs = new Jobs(this.#port);
    this.#timers = new Timers(this.#port, context);
    this.routing = new ReassignmentRouting(superior);
    this.#summaries = new Summaries(faults);
    const { disseminationWindow: window, orderWindow, pullDelay, viewChangeDelay } = parameters;
    const ports = Array.from({ length: faults.n }, (_, of) => new Port(outbox, of));
    const ways = { port: this.#port, ports };
    this.#preOrdering = new PreOrdering({ ...context, ...ways, window });
    this.#own = new OwnBatches({
      ...context,
      port: new Port(outbox, self),
      preOrdering: this.#preOrdering,
      window,
      dropped: (value) => superior.dropped(value),
    });
    this.#execution = new Execution({
      ...context,
      preOrdering: this.#preOrdering,
      onExecuted: ({ coordinator, number, digest, assignments }) => {
        for (const request of assignments) this.routing.settle(request);
        if (coordinator === self) this.#own.onExecuted(number, digest);
      },
    });
    const address = this.#makeAddress();
    this.#agreement = protocol.create({
      self,
      silent,
      transit,
      ...address,
      port: new Port(outbox, this.#instance),
      superior: this.#superior(),
      parameters: { window: orderWindow, pullDelay, viewChangeDelay },
    });
    const driver = { port: this.#port, jobs: this.#jobs, timers: this.#timers };
    const clock = { timer: Timer.Blame, parameters, behind: () => superior.behind };
    this.#blame = new Blame({ ...context, ...driver, ...clock });
    this.#watch = this.#blame.watch({
      instance: this.#instance,
      agreement: this.#agreement,
      period: parameters.checkpointPeriod,
      help: (duty) => {
        if (duty === Duty.Decision) this.#agreement.pursue(this.#agreement.known);
        else this.#lateness.forwardSummaries();
      },
    });
    this.#checks = { protocol, address, summaries: this.#summaries };
    const parts = { preOrdering: this.#preOrdering, summaries: this.#summaries };
    this.#ownSummary = new OwnSummary({ ...context, ...parts, ...driver, batches: this.#own });
    this.#repair = new Repair({ ...context, ...ways, ...parts, ordered: () => this.#execution.ordered });
    this.#lateness = new Lateness({
      self,
      faults,
      port: this.#port,
      summaries: this.#summaries,
      watch: this.#watch,
      position: () => this.#position(),
      multiplier: () => this.#watch.multiplier,
      suspect: (view) => this.#watch.accuse(view),
    });
  }

  get executed(): SequenceNumber {
    return this.#execution.executed;
  }

  start({ part, anchor, records }: Saved): void {
    if (part !== null) this.#startFrom(decodePart(part), anchor);
    this.#recoverBatches(records);
    for (const record of records) if (record.instance === this.#instance) this.#agreement.recover(record);
    this.#agreement.resume();
    this.#settle();
  }

  propose(batches: Batches): void {
    while (this.#own.mayPropose) {
      const value = batches.next(this.#own.isIdle);
      if (value === null) break;
      this.#proposeBatch(value);
    }
    // Reassignment requests do not wait for commands: an empty batch carries them.
    const mustMove = this.routing.any && this.#own.isIdle && this.#own.mayPropose;
    if (mustMove) this.#proposeBatch(noop(this.#context.hash));
  }

  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    return checks(this.#checks, instance, message);
  }

  receive(from: ReplicaId, instance: InstanceId, message: Message): boolean {
    if (message instanceof PrimeAcks) {
      this.#timers.arm(Timer.Repair);
      if (!this.#preOrdering.onAcks(from, message)) return false;
    } else if (instance === this.#instance) this.#agreement.receive(from, message);
    else this.#receiveOwn(from, message);
    this.#settle();
    return true;
  }

  expire(instance: InstanceId, timer: TimerId): void {
    if (instance === this.#instance) this.#agreement.expire(timer);
    else {
      this.#timers.expired(timer);
      if (timer === Timer.Blame) this.#blame.onTimer();
      else if (timer === Timer.Acks) this.#preOrdering.sendAcks();
      else if (timer === Timer.Measure) this.#lateness.tick();
      else if (timer === Timer.Repair) this.#onRepairTick();
    }
    this.#settle();
  }

  complete(job: Job, result: JobResult): boolean {
    if (job.instance === COMPOSITION) this.#jobs.complete(job.ticket, result);
    else this.#agreement.complete(job.ticket, result);
    this.#settle();
    return true;
  }

  pursue(from: ReplicaId, { decided, views }: Status): void {
    this.#agreement.pursue(decided[0] ?? 0);
    if ((views[0] ?? 0) < this.#agreement.standing.view) this.#agreement.show(from);
    this.#settle();
  }

  stabilise(anchor: Anchor, own: Uint8Array | null): readonly Watermark[] {
    const part = decodePart(own ?? anchor.part);
    if (own === null) this.#jumpTo(part);
    this.#preOrdering.cover(part.eligible);
    this.#agreement.advance(part.seq, anchor);
    this.#settle();
    const batches = part.eligible.map((seq, instance) => ({ instance, seq }));
    return [...batches, { instance: this.#instance, seq: part.seq }];
  }

  onLinkDown(peer: ReplicaId): void {
    this.#blame.onLinkDown(peer);
    this.#settle();
  }

  status(): readonly InstanceStatus[] {
    return [instanceStatus(this.#instance, this.#agreement, this.#watch.account)];
  }

  #makeAddress(): InstanceAddress {
    const { faults, members, hash } = this.#context;
    const lowOf = (anchor: Anchor): SequenceNumber | null => lowIn(anchor, hash);
    return { instance: this.#instance, home: 0, faults, members, lowOf, probation: () => 0, hash };
  }

  #superior(): Superior {
    const { superior, faults } = this.#context;
    return {
      // The verdict depends on the bytes alone, so correct replicas agree. Stale summaries are allowed.
      judge: ({ view, value }) => {
        if (matrixOf(present(value, "a fresh proposal has its value"), faults) !== null)
          return Verdict.Accept;
        this.#watch.accuse(view);
        return Verdict.Fault;
      },
      proposed: ({ value }) => {
        if (value !== null) this.#notices.push({ type: "proposed", value });
      },
      contradicted: (first, second) => {
        this.#notices.push({ type: "contradicted", proof: new Contradiction(this.#instance, first, second) });
      },
      committed: (seq, value) => this.#onDecided(seq, value),
      entered: (standing) => void this.#notices.push({ type: "entered", standing }),
      left: () => {},
      outrun: (anchor) => superior.outrun(anchor),
    };
  }

  #onDecided(seq: SequenceNumber, value: Value): void {
    const matrix = present(matrixOf(value, this.#context.faults), "a quorum has found that it is a matrix");
    this.#execution.decided(seq, matrix);
    // This replica may have missed the proposal of the decided matrix.
    this.#onProposed(matrix.eligible);
    this.#timers.arm(Timer.Repair);
  }

  #receiveOwn(from: ReplicaId, message: Message): void {
    if (message instanceof PrimeBatch) {
      const misbehaviour = this.#preOrdering.onBatch(from, message);
      if (misbehaviour !== null) this.#port.report(from, misbehaviour);
    } else if (message instanceof PrimeSummary) this.#summaries.add(message);
    else if (message instanceof PrimePull) this.#repair.onPull(from, message);
    else if (message instanceof PrimeProbe) this.#lateness.onProbe(from, message);
    else if (message instanceof PrimePace) this.#lateness.onPace(from, message);
    else if (message instanceof Complaint) this.#blame.receive(message);
    else if (message instanceof Contradiction) this.#blame.convict(message);
    if (message instanceof PrimeBatch || message instanceof PrimeSummary) this.#timers.arm(Timer.Repair);
  }

  #proposeBatch(value: Value): void {
    this.#own.propose(value, this.routing.take());
    this.#timers.arm(Timer.Repair);
    this.#settle();
  }

  /** Runs after every event: handles queued notices, executes, acknowledges, summarises and proposes. */
  #settle(): void {
    for (const notice of this.#notices.splice(0)) this.#onNotice(notice);
    this.#execution.proceed();
    if (this.#context.faults.n <= UNBUFFERED_REPLICAS_MAX) this.#preOrdering.sendAcks();
    else if (this.#preOrdering.hasUnsentAcks) this.#timers.arm(Timer.Acks);
    this.#ownSummary.renew();
    this.#lead();
    if (this.#lateness.isBusy) this.#timers.arm(Timer.Measure);
    this.#watch.follow();
  }

  #onNotice(notice: Notice): void {
    if (notice.type === "contradicted") return this.#blame.convict(notice.proof);
    if (notice.type === "entered") {
      this.#summaries.restart(this.#execution.ordered);
      return this.#lateness.enter(notice.standing.view);
    }
    this.#onProposed(matrixOf(notice.value, this.#context.faults)?.eligible ?? []);
  }

  #onProposed(eligible: Numbers): void {
    this.#summaries.onProposed(eligible);
    this.#lateness.onProposed();
  }

  /** If this replica is the primary, proposes the newest summaries when they make more batches eligible. */
  #lead(): void {
    if (this.#timers.isRunning(Timer.Proposal) || !this.#agreement.mayPropose || !this.#summaries.isAhead)
      return;
    const { faults, hash } = this.#context;
    const value = encodeMatrix(this.#summaries.rows, faults, hash);
    this.#agreement.propose(value, []);
    this.#timers.arm(Timer.Proposal);
    this.#onProposed(matrixOf(value, faults)?.eligible ?? []);
  }

  #startFrom(own: PrimePart, anchor: Anchor | null): void {
    const stable = anchor === null ? null : decodePart(anchor.part);
    this.#jumpTo(own);
    // Peers cannot fetch a state that is not stable, so they may need its batches (prime.md 8).
    if (stable !== null) this.#preOrdering.cover(stable.seq <= own.seq ? stable.eligible : own.eligible);
    this.#agreement.startFrom(stable === null ? 0 : Math.min(stable.seq, own.seq), anchor, own.seq);
  }

  /** Resumes from a saved or a transferred state. */
  #jumpTo(part: PrimePart): void {
    this.#execution.restart(part);
    this.#preOrdering.pass(part.eligible);
    this.#onProposed(part.eligible);
    this.#own.onCovered(numberOf(part.eligible, this.#context.self));
  }

  #recoverBatches(records: readonly LogRecord[]): void {
    const { self } = this.#context;
    const summary = records.map(({ message }) => message).find((message) => message instanceof PrimeSummary);
    for (const { message } of records) {
      if (!(message instanceof PrimeBatch)) continue;
      const { coordinator, number } = message;
      this.#preOrdering.recover(message, number <= numberOf(summary?.reached ?? [], coordinator));
      if (coordinator === self) this.#own.skip(number);
    }
    this.#preOrdering.resume();
    if (summary === undefined) return;
    this.#summaries.add(summary);
    this.#own.recoverStart(summary.start);
  }

  /** Runs a repair tick, and abandons this replica's batch numbers if its next batch is disputed. */
  #onRepairTick(): void {
    if (this.#repair.tick(this.#own.last)) this.#timers.arm(Timer.Repair);
    if (this.#repair.isDisputed(this.#own.start)) this.#own.restart();
  }

  #position(): ReturnType<ConstructorParameters<typeof Lateness>[0]["position"]> {
    const { view, active, primary, known, low } = this.#agreement;
    const hasRoom = known < low + proposalWindowOf(this.#context.parameters.orderWindow);
    return { view, active, primary, isDue: hasRoom && !this.#context.superior.behind };
  }
}

/** Prime over an agreement on matrices: `prime(pbft)` (prime.md). */
export function prime(protocol: AgreementProtocol): OrderingProtocol {
  return {
    name: "prime",
    messages: mergeTables(protocol.messages, PRIME_MESSAGES),
    instanceTimerNames: () => protocol.timerNames,
    timerNames: TIMER_NAMES,
    // One matrix can make eligible all batches that a replica holds, of all coordinators.
    entriesMax: (n, { disseminationWindow }) => n * WINDOWS * disseminationWindow,
    rulebook: (context) => new MatrixRules(context),
    create: (context) => new Prime(protocol, context),
  };
}
