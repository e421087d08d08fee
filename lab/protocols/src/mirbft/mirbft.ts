import {
  type Agreement,
  type AgreementProtocol,
  type InstanceAddress,
  movesByVote,
  type Standing,
  type Superior,
  Verdict,
} from "@destiny/core/agreement/agreement";
import type { Job, JobResult, Watermark } from "@destiny/core/effects/effects";
import { Jobs } from "@destiny/core/effects/jobs";
import { Port } from "@destiny/core/effects/port";
import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import {
  COUNTER_MAX,
  type Digest,
  type InstanceId,
  type ReplicaId,
  type SequenceNumber,
  type TimerId,
} from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import { batchChecks, judgeBatch } from "@destiny/core/ordering/batch-validity";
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
import { Blame } from "@destiny/core/ordering/suspicion/blame";
import { Duty, type Key } from "@destiny/core/ordering/suspicion/stopwatches";
import type { Watch } from "@destiny/core/ordering/suspicion/watch";
import type { Check } from "@destiny/core/wire/check";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import { noop, requestsOf } from "@destiny/core/wire/peers/batch";
import { isBatchReading } from "@destiny/core/wire/peers/batch-reading";
import { mergeTables } from "@destiny/core/wire/peers/message-table";
import { type Message, type Proposal, Vote } from "@destiny/core/wire/peers/messages";
import type { Status } from "@destiny/core/wire/peers/progress";
import { Complaint } from "@destiny/core/wire/peers/suspicion";
import type { Value } from "@destiny/core/wire/value";
import { AwaitedRequests } from "../shared/awaited-requests.ts";
import { LogExecution } from "../single/log-execution.ts";
import { decodePart, lowIn } from "../single/single-part.ts";
import { MIR_MESSAGES, MirKind } from "./messages.ts";
import { NewViewBroadcast } from "./new-view-broadcast.ts";
import { Schedule } from "./schedule.ts";
import { SuspectedLeaders } from "./suspected-leaders.ts";
import { type Turn, type TurnOptions, Turns } from "./turns.ts";

const INSTANCE: InstanceId = 0;
const BLAME_TIMER: TimerId = 1;
const VOTES_TIMER: TimerId = 2;
/** An awaited request is overdue once this many windows of slots have been proposed without it. */
const CENSORSHIP_WINDOWS_MAX = 4;

/** A callback from the agreement, queued until the call into the agreement has returned. */
type Notice =
  | { readonly type: "proposed"; readonly value: Value }
  | { readonly type: "entered"; readonly standing: Standing }
  | { readonly type: "left" };

/**
 * The MirBFT orderer: one log whose slots are assigned to the leaders round-robin (mirbft.md). Each client
 * belongs to one leader, and moves to the next leader at the end of each turn, a fixed run of slots (`Turns`,
 * `Schedule`). A leader proposes its clients' commands, the agreement decides the slot, and `LogExecution`
 * executes slots in order. If a leader stalls, `Blame` ends the epoch (a view of the agreement); the next
 * epoch excludes the leaders in `SuspectedLeaders`, and starts once `NewViewBroadcast` has agreed on its
 * NewView.
 */
class MirBft implements Orderer {
  readonly routing: Routing;
  readonly #context: OrdererContext;
  readonly #protocol: AgreementProtocol;
  readonly #turns: Turns;
  readonly #address: InstanceAddress;
  readonly #agreement: Agreement;
  readonly #schedule: Schedule;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly #jobs: Jobs;
  readonly #blame: Blame;
  readonly #watch: Watch;
  readonly #awaited: AwaitedRequests;
  readonly #newViews: NewViewBroadcast;
  readonly #suspected: SuspectedLeaders;
  readonly #notices: Notice[] = [];
  readonly #execution: LogExecution;

  constructor(protocol: AgreementProtocol, context: OrdererContext, turns: TurnOptions | undefined) {
    const { self, outbox, parameters, faults, superior, silent } = context;
    this.#context = context;
    this.#protocol = protocol;
    this.#turns = new Turns(faults.n, parameters, turns);
    this.#suspected = new SuspectedLeaders(self, faults.f, silent);
    const { window, checkpointPeriod: period } = this.#turns;
    const { pullDelay, viewChangeDelay } = parameters;
    this.#address = this.#makeAddress();
    this.#agreement = protocol.create({
      self,
      ...this.#address,
      port: new Port(outbox, INSTANCE),
      superior: this.#superior(),
      parameters: { window, pullDelay, viewChangeDelay },
      transit: context.transit,
      silent,
    });
    this.#schedule = new Schedule(this.#agreement, this.#turns);
    const port = new Port(outbox, COMPOSITION);
    this.#jobs = new Jobs(port);
    const clock = { timer: BLAME_TIMER, parameters, behind: () => superior.behind };
    this.#blame = new Blame({ ...context, port, jobs: this.#jobs, ...clock });
    const help = (duty: Duty, key: Key): void => this.#onHalfTimeout(duty, key);
    const leaders = (): readonly ReplicaId[] => this.#schedule.leaders;
    this.#watch = this.#blame.watch({ instance: INSTANCE, agreement: this.#schedule, period, help, leaders });
    this.#awaited = new AwaitedRequests(this.#watch, CENSORSHIP_WINDOWS_MAX * window);
    this.#execution = new LogExecution({
      ...context,
      instance: INSTANCE,
      checkpointPeriod: period,
      // A slot's leader depends on the epoch in which it executes, so own batches are recognised by digest.
      coordinatorOf: (seq, value, submitted) =>
        submitted?.digest === value.digest ? self : this.#schedule.leaderOf(seq),
      onExecuted: (seq, value) => {
        this.#awaited.onExecuted(requestsOf(value, context.hash));
        this.#suspected.onDone(seq);
      },
    });
    const position = (): Agreement => this.#agreement;
    this.#newViews = new NewViewBroadcast({
      self,
      faults,
      port,
      position,
      timer: VOTES_TIMER,
      delay: pullDelay,
    });
    this.routing = {
      partitioned: false,
      coordinatorOf: (client) => this.#schedule.ownerOf(client),
      away: [],
      expect: ({ client, timestamp }) => this.#awaited.expect(client, timestamp),
      served: (client, timestamp) => this.#onRequestServed(client, timestamp),
      reassign: () => {},
    };
  }

  get executed(): SequenceNumber {
    return this.#execution.executed;
  }

  start({ part, anchor, records }: Saved): void {
    if (part !== null) {
      const executed = decodePart(part);
      this.#execution.restart(executed);
      const low = anchor === null ? 0 : decodePart(anchor.part);
      this.#agreement.startFrom(Math.min(low, executed), anchor, executed);
    }
    for (const record of records) {
      if (record.instance === INSTANCE) this.#agreement.recover(record);
      else if (record.message instanceof Vote) this.#newViews.recover(record.message);
    }
    this.#agreement.resume();
    this.#newViews.tick();
    this.#settle();
  }

  /**
   * Proposes batches, then fills this leader's slots up to the schedule's goal with no-ops, because later
   * slots cannot execute before them (mirbft.md 4).
   */
  propose(batches: Batches): void {
    while (this.#schedule.mayPropose) {
      const value = batches.next(this.#execution.isIdle);
      if (value === null) break;
      this.#execution.submitted(this.#agreement.propose(value, []), value);
      this.#settle();
    }
    // If commands are queued here, keep the last of these slots free for their batch.
    const left = batches.waiting ? this.#schedule.leaders.length : 0;
    while (this.#schedule.mayPropose && this.#agreement.nextSlot + left <= this.#schedule.goal) {
      this.#agreement.propose(noop(this.#context.hash), []);
      this.#settle();
    }
  }

  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    if (instance === COMPOSITION) {
      if (message instanceof Complaint) return this.#blame.checks(message);
      return isOwnVote(message) && message.share.length === 0 ? [] : null;
    }
    if (instance !== INSTANCE || message instanceof Complaint || isOwnVote(message)) return null;
    return batchChecks(this.#protocol, this.#address, message, this.#context.hash);
  }

  receive(from: ReplicaId, _instance: InstanceId, message: Message): boolean {
    if (message instanceof Complaint) this.#blame.receive(message);
    else if (isOwnVote(message)) {
      if (this.#newViews.receive(from, message)) this.#agreement.reconsider();
    } else if (!(message instanceof Vote)) this.#agreement.receive(from, message);
    else if (!movesByVote(this.#agreement, from, message) && this.#notices.length === 0) return false;
    this.#settle();
    return true;
  }

  expire(instance: InstanceId, timer: TimerId): void {
    if (instance !== COMPOSITION) this.#agreement.expire(timer);
    else if (timer === BLAME_TIMER) this.#blame.onTimer();
    else this.#newViews.tick();
    this.#settle();
  }

  complete(job: Job, result: JobResult): boolean {
    if (job.instance === COMPOSITION) this.#jobs.complete(job.ticket, result);
    else this.#agreement.complete(job.ticket, result);
    this.#settle();
    return true;
  }

  pursue(from: ReplicaId, { decided, views }: Status): void {
    const reached = decided[INSTANCE] ?? 0;
    this.#suspected.onStatus(from, reached >= this.#agreement.low);
    this.#agreement.pursue(reached);
    if ((views[INSTANCE] ?? 0) < this.#agreement.standing.view) this.#agreement.show(from);
    this.#settle();
  }

  stabilise(anchor: Anchor, own: Uint8Array | null): readonly Watermark[] {
    const seq = decodePart(own ?? anchor.part);
    if (own === null) this.#execution.jump(seq);
    this.#agreement.advance(seq, anchor);
    this.#settle();
    return [{ instance: INSTANCE, seq }];
  }

  onLinkDown(peer: ReplicaId): void {
    this.#blame.onLinkDown(peer);
    this.#settle();
  }

  status(): readonly InstanceStatus[] {
    return [instanceStatus(INSTANCE, this.#agreement, this.#watch.account)];
  }

  #makeAddress(): InstanceAddress {
    const { faults, members, hash } = this.#context;
    const lowOf = (anchor: Anchor): SequenceNumber | null => lowIn(anchor, hash);
    const leadership: InstanceAddress["leadership"] = {
      doubts: (replica) => this.#suspected.isLeftOut(replica, this.#schedule.turn),
      isAgreed: (view, newView) => this.#newViews.isAgreed(view, newView),
    };
    return { instance: INSTANCE, home: 0, faults, members, lowOf, probation: () => 0, hash, leadership };
  }

  #superior(): Superior {
    const { superior, observer } = this.#context;
    return {
      judge: (proposal) => this.#judgeProposal(proposal),
      proposed: ({ seq, value }) => {
        observer?.onStage("proposed", INSTANCE, seq);
        if (value !== null) this.#notices.push({ type: "proposed", value });
      },
      contradicted: ({ view, seq }) => this.#accuseLeader(view, seq),
      committed: (seq, value) => this.#execution.decided(seq, value),
      entered: (standing) => void this.#notices.push({ type: "entered", standing }),
      left: () => void this.#notices.push({ type: "left" }),
      outrun: (anchor) => superior.outrun(anchor),
    };
  }

  /**
   * Accepts a batch only if all its clients belong to the slot's leader in the slot's turn. A proposal for a
   * later turn is held until this replica reaches that turn (mirbft.md 3).
   */
  #judgeProposal({ view, seq, value }: Proposal): Verdict {
    const { hash } = this.#context;
    const batch = present(value, "a new proposal must have its value");
    const turn = this.#turns.of(seq);
    if (turn > this.#schedule.turn) return Verdict.Hold;
    const leader = this.#schedule.leaderOf(seq);
    const requests = requestsOf(batch, hash);
    const isOwner = requests.every(
      (each) => this.#schedule.ownerOf(each.client, turn) === leader || isBatchReading(each),
    );
    const verdict = isOwner ? judgeBatch(batch, this.#context.hash) : Verdict.Fault;
    if (verdict === Verdict.Fault) this.#accuseLeader(view, seq);
    return verdict;
  }

  /** Blames the leader of a slot for a protocol violation, and complains about the epoch. */
  #accuseLeader(view: number, seq: SequenceNumber): void {
    this.#suspected.onLate(this.#schedule.leaderOf(seq), seq);
    this.#watch.accuse(view);
  }

  /**
   * Runs after every event, outside any call into the agreement: handles notices, executes and changes turns.
   */
  #settle(): void {
    for (const notice of this.#notices.splice(0)) this.#onNotice(notice);
    this.#execution.proceed();
    const turn = this.#turns.of(this.executed + 1);
    if (turn > this.#schedule.turn) this.#enterTurn(turn);
    this.#watch.follow();
    const { known, low } = this.#agreement;
    if (known >= low + proposalWindowOf(this.#turns.window)) this.#watch.pause(Duty.Proposal);
    else this.#watch.resume(Duty.Proposal);
  }

  /** Starts a turn once all earlier slots have executed. Each bucket of clients moves to the next leader. */
  #enterTurn(turn: Turn): void {
    this.#schedule.turn = turn;
    this.#watch.restart(Duty.Proposal);
    this.#context.superior.moved();
    this.#agreement.reconsider();
    this.#callBack();
    this.#settle();
  }

  /**
   * Complains about the epoch if a healthy replica is not a leader, so that the next epoch includes that
   * replica. Does not complain if the next epoch's primary is suspected, since that epoch would stall
   * (mirbft.md 5).
   */
  #callBack(): void {
    const { view, active } = this.#agreement;
    const { n } = this.#context.faults;
    if (!active || this.#suspected.has((view + 1) % n, this.#schedule.turn)) return;
    for (let replica = 0; replica < n; replica += 1) {
      const isAbsent = !this.#schedule.leaders.includes(replica);
      if (isAbsent && this.#suspected.isWell(replica, this.#schedule.turn)) return this.#watch.accuse(view);
    }
  }

  #onNotice(notice: Notice): void {
    if (notice.type === "proposed") {
      return this.#awaited.onProposed(requestsOf(notice.value, this.#context.hash));
    }
    if (notice.type === "left") return this.#suspected.onLeft(this.#schedule.turn);
    const { maximum, leaders } = notice.standing;
    for (let replica = 0; replica < this.#context.faults.n; replica += 1) {
      if (leaders?.includes(replica) === false) this.#suspected.add(replica, this.#schedule.turn);
    }
    // Re-queue own batches above the new epoch's maximum. Lower slots are decided again, and execution shows
    // whether they kept their batches.
    this.#execution.drop((seq) => seq > maximum);
    this.#awaited.restart();
    this.#context.superior.moved();
  }

  #onRequestServed(client: Digest, timestamp: number): void {
    this.#awaited.served(client, timestamp);
    this.#suspected.onDone(client);
  }

  /**
   * Called when half of a time-out has passed. Notes which replica is late, and either asks peers for the
   * missing decision or forwards the client's request to the leader that must propose it.
   */
  #onHalfTimeout(duty: Duty, key: Key): void {
    if (duty === Duty.Decision) {
      this.#suspected.onLate(this.#schedule.leaderOf(Number(key)), key);
      return this.#agreement.pursue(this.#agreement.known);
    }
    const client = String(key);
    if (duty !== Duty.Proposal) return;
    if (!this.#context.superior.forward(client)) this.#awaited.served(client, COUNTER_MAX);
    // Blame the client's leader only if no slot is undecided: the leader may be waiting for that slot too.
    else if (this.#agreement.decided >= this.#schedule.goal)
      this.#suspected.onLate(this.routing.coordinatorOf(client, 0), client);
  }
}

function isOwnVote(message: Message): message is Vote {
  return message instanceof Vote && (message.kind === MirKind.Echo || message.kind === MirKind.Ready);
}

/** MirBFT over an agreement whose slots may have different leaders: `mirbft(pbft)` (mirbft.md). */
export function mirbft(protocol: AgreementProtocol, turns?: TurnOptions): OrderingProtocol {
  checkOptionNames(turns, { slotsEach: true, rotates: true } satisfies OptionNames<TurnOptions>);
  return {
    name: "mirbft",
    messages: mergeTables(protocol.messages, MIR_MESSAGES),
    instanceTimerNames: () => protocol.timerNames,
    timerNames: { [BLAME_TIMER]: "suspicion", [VOTES_TIMER]: "votes" },
    create: (context) => new MirBft(protocol, context, turns),
  };
}
