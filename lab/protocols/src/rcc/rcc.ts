import {
  type AgreementProtocol,
  movesByResult,
  movesByVote,
  type Standing,
} from "@destiny/core/agreement/agreement";
import type { Job, JobResult, Watermark } from "@destiny/core/effects/effects";
import { Jobs } from "@destiny/core/effects/jobs";
import { Port } from "@destiny/core/effects/port";
import type { InstanceId, ReplicaId, SequenceNumber, TimerId } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import { Reinstatement } from "@destiny/core/ordering/dqbft/reinstatement";
import { InstanceProgress } from "@destiny/core/ordering/instance-progress";
import {
  type Batches,
  COMPOSITION,
  type InstanceStatus,
  instanceStatus,
  type Orderer,
  type OrdererContext,
  type OrderingProtocol,
  type Routing,
  type Saved,
} from "@destiny/core/ordering/orderer";
import type { Check } from "@destiny/core/wire/check";
import { assignCheck } from "@destiny/core/wire/clients/client-checks";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import { Contradiction, contradictionChecks } from "@destiny/core/wire/peers/contradiction";
import { mergeTables } from "@destiny/core/wire/peers/message-table";
import { AssignRequest, type Message, type Proposal, Vote } from "@destiny/core/wire/peers/messages";
import type { Status } from "@destiny/core/wire/peers/progress";
import {
  Challenge,
  Health,
  REINSTATEMENT_MESSAGES,
  Reinstate,
  Rejoin,
  reinstateCheck,
} from "@destiny/core/wire/peers/reinstatement";
import { Complaint } from "@destiny/core/wire/peers/suspicion";
import type { Value } from "@destiny/core/wire/value";
import { contributionChecks } from "./contribution.ts";
import { FailureDetector } from "./failure-detector.ts";
import { Instances, type Notice } from "./instances.ts";
import { decodePart, type RccPart } from "./part.ts";
import { Proposing } from "./proposing.ts";
import { Rounds, slotsPerCheckpoint } from "./rounds.ts";
import { RoundRules } from "./rulebook.ts";

const Timer = { Blame: 1, Rejoin: 2, Grant: 16 } as const;

/**
 * The RCC orderer (rcc.md). Every replica is the primary of one agreement instance (`Instances`). `Proposing`
 * proposes this replica's batches, and empty fillers for rounds in which it has no commands. `Rounds`
 * executes a round once every instance has decided its value for that round. `FailureDetector` replaces a
 * primary that stalls, and `Reinstatement` gives the instance back when that replica works again.
 */
class Rcc implements Orderer {
  readonly routing: Routing;
  readonly #protocol: AgreementProtocol;
  readonly #context: OrdererContext;
  readonly #n: number;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly #jobs: Jobs;
  readonly #instances: Instances;
  readonly #rounds: Rounds;
  readonly #detector: FailureDetector;
  readonly #reinstatement: Reinstatement;
  readonly #progress: InstanceProgress;
  readonly #proposing: Proposing;

  constructor(protocol: AgreementProtocol, context: OrdererContext) {
    const { self, faults, hash, outbox, parameters, members } = context;
    this.#protocol = protocol;
    this.#context = context;
    this.#n = faults.n;
    this.#port = new Port(outbox, COMPOSITION);
    this.#jobs = new Jobs(this.#port);
    this.#instances = new Instances(protocol, context);
    this.#rounds = this.#createRounds();
    this.#progress = new InstanceProgress(faults.n);
    const port = this.#port;
    const jobs = this.#jobs;
    const instances = this.#instances;
    const rounds = this.#rounds;
    this.#proposing = new Proposing({ context, port, instances, rounds });
    this.#detector = new FailureDetector({ context, port, jobs, instances, rounds, timer: Timer.Blame });
    this.#reinstatement = new Reinstatement({
      self,
      faults,
      hash,
      members,
      port,
      jobs,
      instances,
      rejoinTimer: Timer.Rejoin,
      grantTimer: Timer.Grant,
      delay: parameters.reinstatementDelay,
      granted: (instance) => this.#detector.reinstated(instance),
      joinComplaints: (instance) => this.#detector.joinComplaints(instance),
    });
    const proposing = this.#proposing;
    const detector = this.#detector;
    this.routing = {
      partitioned: true,
      coordinatorOf: (_client, assigned) => assigned,
      get away() {
        return proposing.away;
      },
      expect: (request, coordinator) => detector.expect(request, coordinator),
      served: (client, timestamp) => detector.served(client, timestamp),
      reassign: (request) => proposing.move(request),
      isMoving: (client) => proposing.isMoving(client),
    };
  }

  get executed(): SequenceNumber {
    return this.#rounds.executed;
  }

  /**
   * Recovers from the saved state and the log. The log holds all of this replica's proposals, so a primary
   * continues in its view.
   */
  start({ part, anchor, records }: Saved): void {
    if (part !== null) this.#restore(decodePart(part, this.#n), anchor);
    for (const record of records) this.#instances.of(record.instance).recover(record);
    for (const agreement of this.#instances.all) agreement.resume();
    this.#settleAll();
  }

  #restore(part: RccPart, anchor: Anchor | null): void {
    const covered = anchor === null ? null : decodePart(anchor.part, this.#n);
    this.#rounds.restore(part);
    if (anchor !== null) this.#reinstatement.onStable(anchor.seq);
    for (const [instance, executed] of part.cut.entries()) {
      const low = Math.min(covered?.cut[instance] ?? 0, executed);
      this.#instances.of(instance).startFrom(low, anchor, executed);
    }
  }

  /** Proposes the available batches, then a filler so that the other instances do not wait for this one. */
  propose(batches: Batches): void {
    const { self } = this.#context;
    while (this.#proposing.maySubmit) {
      const value = batches.next(this.#proposing.idle);
      if (value === null) break;
      this.#proposing.submit(value);
      this.#settle(self);
    }
    if (this.#proposing.fillOwn(batches.waiting)) this.#settle(self);
  }

  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    if (instance < this.#n) {
      return contributionChecks(this.#protocol, this.#instances.address(instance), message);
    }
    return instance === COMPOSITION ? this.#ownChecks(message) : null;
  }

  #ownChecks(message: Message): readonly Check[] | null {
    if (message instanceof Complaint) return this.#detector.blame.checks(message);
    if (message instanceof AssignRequest) return [assignCheck(message)];
    if (message instanceof Reinstate) return message.signer < this.#n ? [reinstateCheck(message)] : null;
    if (message instanceof Contradiction) {
      const { instance } = message;
      if (instance >= this.#n) return null;
      const address = this.#instances.address(instance);
      return contradictionChecks(message, (header) => this.#protocol.checks(address, header));
    }
    // The channel authenticates these messages. They need no signature because they are never relayed.
    return [Rejoin, Challenge, Health].some((kind) => message instanceof kind) ? [] : null;
  }

  receive(from: ReplicaId, instance: InstanceId, message: Message): boolean {
    if (instance === COMPOSITION) {
      this.#onMessage(from, message);
      this.#settle(null);
      return true;
    }
    const agreement = this.#instances.of(instance);
    if (!(message instanceof Vote)) agreement.receive(from, message);
    else if (!movesByVote(agreement, from, message) && !this.#instances.hasNotices) return false;
    this.#settle(instance);
    return true;
  }

  expire(instance: InstanceId, timer: TimerId): void {
    if (instance !== COMPOSITION) this.#instances.of(instance).expire(timer);
    else if (timer === Timer.Blame) this.#detector.blame.onTimer();
    else this.#reinstatement.onTimer(timer);
    this.#settle(instance === COMPOSITION ? null : instance);
  }

  complete({ instance, ticket }: Job, result: JobResult): boolean {
    if (instance === COMPOSITION) {
      this.#jobs.complete(ticket, result);
      this.#settle(null);
      return true;
    }
    const moved = movesByResult(this.#instances.of(instance), ticket, result) || this.#instances.hasNotices;
    // If this replica is the primary, the finished job may be a signature that lets it propose again.
    if (!moved && this.#instances.of(instance).primary !== this.#context.self) return false;
    this.#settle(instance);
    return true;
  }

  pursue(from: ReplicaId, { decided, views }: Status): void {
    for (let instance = 0; instance < this.#n; instance += 1) {
      const seq = decided[instance] ?? 0;
      if (!this.#progress.hasDecided(instance, seq)) this.#instances.of(instance).pursue(seq);
      if (this.#progress.isPast(instance, views[instance] ?? 0)) this.#instances.of(instance).show(from);
    }
    this.#settle(null);
  }

  stabilise(anchor: Anchor, own: Uint8Array | null): readonly Watermark[] {
    const part = decodePart(own ?? anchor.part, this.#n);
    if (own === null) this.#continueFromTransferredState(part);
    for (const [instance, low] of part.cut.entries()) this.#instances.of(instance).advance(low, anchor);
    this.#reinstatement.onStable(anchor.seq);
    this.#settleAll();
    return part.cut.map((seq, instance) => ({ instance, seq }));
  }

  #continueFromTransferredState(part: RccPart): void {
    invariant(part.executed > this.executed, "a transferred state must be newer than this one");
    this.#rounds.restore(part);
    const { self, superior } = this.#context;
    for (const value of this.#proposing.submissions.dropUpTo(part.cut[self] ?? 0)) superior.dropped(value);
  }

  onLinkDown(peer: ReplicaId): void {
    this.#detector.blame.onLinkDown(peer);
    this.#settle(null);
  }

  status(): readonly InstanceStatus[] {
    return this.#instances.all.map((agreement, instance) =>
      instanceStatus(instance, agreement, this.#detector.account(instance)),
    );
  }

  #onMessage(from: ReplicaId, message: Message): void {
    if (message instanceof Complaint) this.#detector.blame.receive(message);
    else if (message instanceof Contradiction) this.#detector.blame.convict(message);
    else if (message instanceof Rejoin) this.#reinstatement.onRejoin(from, message);
    else if (message instanceof Challenge) this.#reinstatement.onChallenge(from, message, this.executed);
    else if (message instanceof Health) this.#reinstatement.onHealth(from, message);
    else if (message instanceof Reinstate) this.#reinstatement.onReinstate(message);
    else if (message instanceof AssignRequest && message.valid === true) this.#proposing.keep(message);
  }

  /**
   * Processes the instances' notices until no more progress is possible. Must not run inside a call of an
   * instance. `touched` is the instance that handled the event, if any.
   */
  #settle(touched: InstanceId | null): void {
    for (;;) {
      const notices = this.#instances.takeNotices();
      for (const notice of notices) this.#onNotice(notice);
      this.#rounds.run();
      if (!this.#proposing.fillOthers() && notices.length === 0) break;
    }
    this.#detector.lookAhead();
    if (touched !== null) this.#reviewInstance(touched);
  }

  /** Like `#settle`, after an event that may have affected every instance. */
  #settleAll(): void {
    this.#settle(null);
    for (const instance of this.#instances.all.keys()) this.#reviewInstance(instance);
  }

  #reviewInstance(instance: InstanceId): void {
    this.#progress.note(instance, this.#instances.of(instance));
    this.#detector.updateStopwatches(instance);
  }

  #onNotice(notice: Notice): void {
    switch (notice.type) {
      case "proposed":
        return this.#onProposed(notice.instance, notice.proposal);
      case "decided":
        return this.#onDecided(notice.instance, notice.seq, notice.value);
      case "contradicted":
        return this.#detector.blame.convict(notice.proof);
      case "entered":
        return this.#onEntered(notice.instance, notice.standing);
      case "left":
        return this.#onLeft(notice.instance);
    }
  }

  #onProposed(instance: ReplicaId, { view, seq, value }: Proposal): void {
    const agreement = this.#instances.of(instance);
    if (!agreement.active || view !== agreement.view || value === null) return;
    this.#context.observer?.onStage("proposed", instance, seq);
    this.#rounds.accept(instance, seq, value);
    this.#detector.onProposed(instance, value);
  }

  #onDecided(instance: ReplicaId, seq: SequenceNumber, value: Value): void {
    const { self, superior, observer } = this.#context;
    observer?.onStage("ordered", instance, seq);
    this.#rounds.decide(instance, seq, value);
    if (instance === self) superior.disseminated?.(value);
    const overwritten = instance === self ? this.#proposing.submissions.decided(seq, value) : null;
    if (overwritten !== null) superior.dropped(overwritten);
  }

  #onEntered(instance: ReplicaId, standing: Standing): void {
    this.#rounds.lane(instance).reopen();
    this.#proposing.onView(instance);
    if (instance === this.#context.self) this.#proposing.onOwnEntered(standing);
    this.#reinstatement.onView(instance);
    this.#detector.onEntered(instance);
    this.#context.superior.moved();
  }

  #onLeft(instance: ReplicaId): void {
    this.#proposing.onView(instance);
    this.#reinstatement.onView(instance);
    this.#detector.updateStopwatches(instance);
  }

  #createRounds(): Rounds {
    const { hash, parameters, superior, observer } = this.#context;
    const { checkpointPeriod, disseminationWindow } = parameters;
    return new Rounds({
      n: this.#n,
      hash,
      checkpointPeriod,
      slotsPerCheckpoint: slotsPerCheckpoint(disseminationWindow),
      superior: {
        execute: (delivery, slot) => {
          const { coordinator, value } = delivery;
          superior.execute(delivery);
          observer?.onExecuted(coordinator, slot, delivery);
          this.#detector.onExecuted(coordinator, value);
        },
        assign: (request) => {
          superior.assign(request);
          this.#proposing.moved(request);
        },
        checkpoint: (seq, part) => superior.checkpoint(seq, part),
        isCheckpointDue: () => superior.isCheckpointDue(),
        awaitsCheckpoint: () => superior.awaitsCheckpoint?.() === true,
      },
    });
  }
}

/** RCC with instances of the given agreement protocol (Gupta, Hellings and Sadoghi, ICDE 2021). */
export function rcc(protocol: AgreementProtocol): OrderingProtocol {
  return {
    name: `rcc(${protocol.name})`,
    messages: mergeTables(REINSTATEMENT_MESSAGES, protocol.messages),
    rulebook: (context) => new RoundRules(context),
    instanceTimerNames: () => protocol.timerNames,
    timerNames: { [Timer.Blame]: "suspicion", [Timer.Rejoin]: "rejoin" },
    replicaTimerNames: { [Timer.Grant]: "reinstatement" },
    create: (context) => new Rcc(protocol, context),
  };
}
