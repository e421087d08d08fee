import {
  type Agreement,
  type AgreementProtocol,
  type InstanceAddress,
  movesByVote,
  type Standing,
  type Superior,
  Verdict,
} from "../../agreement/agreement.ts";
import type { Job, JobResult, Watermark } from "../../effects/effects.ts";
import { Jobs } from "../../effects/jobs.ts";
import { Port } from "../../effects/port.ts";
import {
  COUNTER_MAX,
  type Digest,
  type InstanceId,
  type ReplicaId,
  type SequenceNumber,
  type TimerId,
} from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { proposalWindowOf } from "../../kernel/slot-ring.ts";
import type { Anchor } from "../../wire/anchor.ts";
import { noop, requestsOf } from "../../wire/batch.ts";
import type { Check } from "../../wire/check.ts";
import { mergeTables } from "../../wire/message-table.ts";
import { type Message, type Proposal, type Status, Vote } from "../../wire/messages.ts";
import { Complaint } from "../../wire/suspicion.ts";
import type { Value } from "../../wire/value.ts";
import { batchChecks, judgeBatch } from "../batch-gate.ts";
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
} from "../orderer.ts";
import { LogExecution } from "../single/log-execution.ts";
import { decodePart, lowIn } from "../single/single-part.ts";
import { AwaitedRequests } from "../suspicion/awaited-requests.ts";
import { Blame } from "../suspicion/blame.ts";
import { type Key, Row } from "../suspicion/stopwatches.ts";
import type { Watch } from "../suspicion/watch.ts";
import { Beginnings } from "./beginnings.ts";
import { Doubts } from "./doubts.ts";
import { MIR_MESSAGES, MirKind } from "./messages.ts";
import { Schedule } from "./schedule.ts";
import { type Turn, type TurnOptions, Turns } from "./turns.ts";

const INSTANCE: InstanceId = 0;
const [BLAME_TIMER, VOTES_TIMER]: readonly [TimerId, TimerId] = [1, 2];
/** Windows of slots that may pass without a client's command. */
const TWIN_WINDOWS = 4;

/** What the instance told us, until it is not on the stack. */
type Notice =
  | { readonly type: "proposed"; readonly value: Value }
  | { readonly type: "entered"; readonly standing: Standing }
  | { readonly type: "left" };

/**
 * MirBFT: one log, in which all replicas propose in turn. Each client belongs to one of them at a time, and to the next one when a turn of the
 * buckets ends. If a leader fails, an epoch begins without it (mirbft.md).
 */
class MirBft implements Orderer {
  readonly routing: Routing;
  readonly #context: OrdererContext;
  readonly #protocol: AgreementProtocol;
  readonly #turns: Turns;
  readonly #address: InstanceAddress;
  readonly #agreement: Agreement;
  readonly #schedule: Schedule;
  readonly #jobs: Jobs;
  readonly #blame: Blame;
  readonly #watch: Watch;
  readonly #awaited: AwaitedRequests;
  readonly #beginnings: Beginnings;
  readonly #doubts: Doubts;
  readonly #notices: Notice[] = [];
  readonly #execution: LogExecution;

  constructor(protocol: AgreementProtocol, context: OrdererContext, turns: TurnOptions | undefined) {
    const { self, outbox, parameters, faults, superior, silent, unheard } = context;
    this.#context = context;
    this.#protocol = protocol;
    this.#turns = new Turns(faults.n, parameters, turns);
    this.#doubts = new Doubts(self, faults.f, silent);
    const { window, checkpointPeriod: period } = this.#turns;
    const { pullDelay, viewChangeDelay } = parameters;
    this.#address = this.#makeAddress();
    this.#agreement = protocol.create({
      self,
      ...this.#address,
      port: new Port(outbox, INSTANCE),
      superior: this.#superior(),
      parameters: { window, pullDelay, viewChangeDelay },
      silent,
    });
    this.#schedule = new Schedule(this.#agreement, this.#turns);
    const port = new Port(outbox, COMPOSITION);
    this.#jobs = new Jobs(port);
    const clock = { timer: BLAME_TIMER, parameters, behind: () => superior.behind, unheard };
    this.#blame = new Blame({ self, faults, port, jobs: this.#jobs, ...clock });
    const help = (row: Row, key: Key): void => this.#help(row, key);
    this.#watch = this.#blame.watch({ instance: INSTANCE, agreement: this.#schedule, period, help });
    this.#awaited = new AwaitedRequests(this.#watch, TWIN_WINDOWS * window);
    this.#execution = new LogExecution({
      ...context,
      instance: INSTANCE,
      checkpointPeriod: period,
      // Replicas may execute a slot in different epochs, with other leaders. What is ours has its turn here.
      coordinatorOf: (seq, value, submitted) =>
        submitted?.digest === value.digest ? self : this.#schedule.leaderOf(seq),
      onExecuted: (seq, value) => {
        this.#awaited.onExecuted(requestsOf(value, context.hash));
        this.#doubts.onDone(seq);
      },
    });
    const position = (): Agreement => this.#agreement;
    this.#beginnings = new Beginnings({
      ...{ self, faults, port, position },
      timer: VOTES_TIMER,
      delay: pullDelay,
    });
    this.routing = {
      partitioned: false,
      coordinatorOf: (client) => this.#schedule.ownerOf(client),
      away: [],
      expect: ({ client, timestamp }) => this.#awaited.expect(client, timestamp),
      served: (client, timestamp) => this.#served(client, timestamp),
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
      else if (record.message instanceof Vote) this.#beginnings.recover(record.message);
    }
    this.#agreement.resume();
    this.#beginnings.tick();
    this.#settle();
  }

  /** Own slots before those that others have proposed in are filled, for everything later waits for them (mirbft.md 4). */
  propose(batches: Batches): void {
    while (this.#schedule.mayPropose) {
      const value = batches.next(this.#execution.isIdle);
      if (value === null) break;
      this.#execution.submitted(this.#agreement.propose(value, []), value);
      this.#settle();
    }
    // The last of them is left to the commands that wait here for their batch.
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
      if (this.#beginnings.receive(from, message)) this.#agreement.reconsider();
    } else if (!(message instanceof Vote)) this.#agreement.receive(from, message);
    else if (!movesByVote(this.#agreement, from, message) && this.#notices.length === 0) return false;
    this.#settle();
    return true;
  }

  expire(instance: InstanceId, timer: TimerId): void {
    if (instance !== COMPOSITION) this.#agreement.expire(timer);
    else if (timer === BLAME_TIMER) this.#blame.expire();
    else this.#beginnings.tick();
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
    this.#doubts.onStatus(from, reached >= this.#agreement.low);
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

  status(): readonly InstanceStatus[] {
    return [instanceStatus(INSTANCE, this.#agreement, this.#watch.account)];
  }

  #makeAddress(): InstanceAddress {
    const { faults, members, hash } = this.#context;
    const lowOf = (anchor: Anchor): SequenceNumber | null => lowIn(anchor, hash);
    const leadership: InstanceAddress["leadership"] = {
      doubts: (replica) => this.#doubts.isLeftOut(replica, this.#schedule.turn),
      isAgreed: (view, newView) => this.#beginnings.isAgreed(view, newView),
    };
    return { instance: INSTANCE, home: 0, faults, members, lowOf, probation: () => 0, hash, leadership };
  }

  #superior(): Superior {
    const { superior, observer } = this.#context;
    return {
      judge: (proposal) => this.#judge(proposal),
      proposed: ({ seq, value }) => {
        observer?.onStage("proposed", INSTANCE, seq);
        if (value !== null) this.#notices.push({ type: "proposed", value });
      },
      contradicted: ({ view, seq }) => this.#accuse(view, seq),
      committed: (seq, value) => this.#execution.decided(seq, value),
      entered: (standing) => void this.#notices.push({ type: "entered", standing }),
      left: () => void this.#notices.push({ type: "left" }),
      outrun: (anchor) => superior.outrun(anchor),
    };
  }

  /** A batch holds commands of its leader's clients alone, in this turn. What belongs to the next one waits (mirbft.md 3). */
  #judge({ view, seq, value }: Proposal): Verdict {
    const { hash } = this.#context;
    const batch = present(value, "a fresh proposal has its value");
    const turn = this.#turns.of(seq);
    if (turn > this.#schedule.turn) return Verdict.Hold;
    const leader = this.#schedule.leaderOf(seq);
    const requests = requestsOf(batch, hash);
    const isOwner = requests.every(({ client }) => this.#schedule.ownerOf(client, turn) === leader);
    const verdict = isOwner ? judgeBatch(batch, hash) : Verdict.Fault;
    if (verdict === Verdict.Fault) this.#accuse(view, seq);
    return verdict;
  }

  /** Who leads in this slot has done what no correct replica does. */
  #accuse(view: number, seq: SequenceNumber): void {
    this.#doubts.onLate(this.#schedule.leaderOf(seq), seq);
    this.#watch.accuse(view);
  }

  /** Acts on what the instance reported, once it is not on the stack. */
  #settle(): void {
    for (const notice of this.#notices.splice(0)) this.#onNotice(notice);
    this.#execution.proceed();
    const turn = this.#turns.of(this.executed + 1);
    if (turn > this.#schedule.turn) this.#enterTurn(turn);
    this.#watch.follow();
    const { known, low } = this.#agreement;
    if (known >= low + proposalWindowOf(this.#turns.window)) this.#watch.pause(Row.Proposal);
    else this.#watch.resume(Row.Proposal);
  }

  /** Everything of the turn before is executed: its buckets go on to the next leaders. */
  #enterTurn(turn: Turn): void {
    this.#schedule.turn = turn;
    this.#watch.restart(Row.Proposal);
    this.#context.superior.moved();
    this.#agreement.reconsider();
    this.#callBack();
    this.#settle();
  }

  /**
   * If a replica is well that does not lead, this epoch has lasted long enough: in the next one it does. Not if that epoch's primary
   * seems to be down, for then everybody would wait for it (mirbft.md 5).
   */
  #callBack(): void {
    const { view, active } = this.#agreement;
    const { n } = this.#context.faults;
    if (!active || this.#doubts.has((view + 1) % n, this.#schedule.turn)) return;
    for (let replica = 0; replica < n; replica += 1) {
      const isAbsent = !this.#schedule.leaders.includes(replica);
      if (isAbsent && this.#doubts.isWell(replica, this.#schedule.turn)) return this.#watch.accuse(view);
    }
  }

  #onNotice(notice: Notice): void {
    if (notice.type === "proposed") {
      return this.#awaited.onProposed(requestsOf(notice.value, this.#context.hash));
    }
    if (notice.type === "left") return this.#doubts.onLeft(this.#schedule.turn);
    const { maximum, leaders } = notice.standing;
    for (let replica = 0; replica < this.#context.faults.n; replica += 1) {
      if (leaders?.includes(replica) === false) this.#doubts.add(replica, this.#schedule.turn);
    }
    // What was proposed up to the maximum is proposed again, or something else there: its turn will tell.
    this.#execution.drop((seq) => seq > maximum);
    this.#awaited.restart();
    this.#context.superior.moved();
  }

  #served(client: Digest, timestamp: number): void {
    this.#awaited.served(client, timestamp);
    this.#doubts.onDone(client);
  }

  /** Half the time is over: who has to propose gets what it may lack, and others are asked whether they know more. */
  #help(row: Row, key: Key): void {
    if (row === Row.Decision) {
      this.#doubts.onLate(this.#schedule.leaderOf(Number(key)), key);
      return this.#agreement.pursue(this.#agreement.known);
    }
    const client = String(key);
    if (row !== Row.Proposal) return;
    if (!this.#context.superior.forward(client)) this.#awaited.served(client, COUNTER_MAX);
    // Else the owner may be waiting for that slot, too.
    else if (this.#agreement.decided >= this.#schedule.goal)
      this.#doubts.onLate(this.routing.coordinatorOf(client, 0), client);
  }
}

function isOwnVote(message: Message): message is Vote {
  return message instanceof Vote && (message.kind === MirKind.Echo || message.kind === MirKind.Ready);
}

/** MirBFT over an agreement whose slots may have different leaders: `mirbft(pbft)` (mirbft.md). */
export function mirbft(protocol: AgreementProtocol, turns?: TurnOptions): OrderingProtocol {
  return {
    name: "mirbft",
    messages: mergeTables(protocol.messages, MIR_MESSAGES),
    create: (context) => new MirBft(protocol, context, turns),
  };
}
