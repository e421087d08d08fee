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
import type { Configuration } from "@destiny/core/kernel/configurations";
import { proposalWindowOf } from "@destiny/core/kernel/containers/slot-ring";
import {
  COUNTER_MAX,
  type InstanceId,
  type ReplicaId,
  type SequenceNumber,
  type TimerId,
} from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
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
import { requestsOf } from "@destiny/core/wire/peers/batch";
import { Contradiction, contradictionChecks } from "@destiny/core/wire/peers/contradiction";
import { type Message, Vote } from "@destiny/core/wire/peers/messages";
import type { Status } from "@destiny/core/wire/peers/progress";
import { Complaint } from "@destiny/core/wire/peers/suspicion";
import type { Value } from "@destiny/core/wire/value";
import { AwaitedRequests } from "../shared/awaited-requests.ts";
import { LogExecution } from "./log-execution.ts";
import { decodePart, lowIn } from "./single-part.ts";

const INSTANCE: InstanceId = 0;
const BLAME_TIMER: TimerId = 1;
/**
 * A primary may fill this many windows of slots without proposing an awaited client request. After that the
 * request is overdue (`F_D` in dqbft.md 11).
 */
const CENSORSHIP_WINDOWS_MAX = 4;

/** A callback of the instance, queued until the call into the instance has returned. */
type Notice =
  | { readonly type: "proposed"; readonly value: Value }
  | { readonly type: "contradicted"; readonly proof: Contradiction }
  | { readonly type: "entered"; readonly standing: Standing };

/**
 * An orderer with one agreement instance, as in the agreement protocol's own paper. The primary proposes all
 * batches, `LogExecution` executes the decided slots in order, and `Blame` replaces a primary that stalls.
 */
class Single implements Orderer {
  readonly routing: Routing;
  readonly #context: OrdererContext;
  readonly #protocol: AgreementProtocol;
  readonly #agreement: Agreement;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly #jobs: Jobs;
  readonly #blame: Blame;
  readonly #watch: Watch;
  readonly #awaited: AwaitedRequests;
  readonly #notices: Notice[] = [];
  readonly #execution: LogExecution;
  /** The newest configuration of trusted identities for which `onReadmission` was called on the instance. */
  #configuration: Configuration = 0;

  constructor(protocol: AgreementProtocol, context: OrdererContext) {
    const { self, outbox, parameters } = context;
    this.#context = context;
    this.#protocol = protocol;
    const { orderWindow: window, pullDelay, viewChangeDelay } = parameters;
    const port = new Port(outbox, INSTANCE);
    const place = {
      port,
      superior: this.#superior(),
      parameters: { window, pullDelay, viewChangeDelay },
      transit: context.transit,
      silent: context.silent,
    };
    this.#agreement = protocol.create({ self, ...this.#address, ...place });
    const blamePort = new Port(outbox, COMPOSITION);
    this.#jobs = new Jobs(blamePort);
    const { superior } = context;
    const clock = { timer: BLAME_TIMER, parameters, behind: () => superior.behind };
    this.#blame = new Blame({ ...context, port: blamePort, jobs: this.#jobs, ...clock });
    this.#watch = this.#blame.watch({
      instance: INSTANCE,
      agreement: this.#agreement,
      period: parameters.checkpointPeriod,
      help: (duty, key) => this.#onHalfTimeout(duty, key),
    });
    this.#awaited = new AwaitedRequests(this.#watch, CENSORSHIP_WINDOWS_MAX * window);
    this.#execution = new LogExecution({
      ...context,
      instance: INSTANCE,
      checkpointPeriod: parameters.checkpointPeriod,
      // The coordinator collects the signature shares of the results. Replicas that execute a slot in
      // different views name different primaries, and their shares then meet at a fallback collector.
      coordinatorOf: () => this.#agreement.primary,
      onExecuted: (_seq, value) => this.#awaited.onExecuted(requestsOf(value, context.hash)),
    });
    this.routing = {
      partitioned: false,
      coordinatorOf: () => this.#agreement.primary,
      away: [],
      expect: ({ client, timestamp }) => this.#awaited.expect(client, timestamp),
      served: (client, timestamp) => this.#awaited.served(client, timestamp),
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
    for (const record of records) this.#agreement.recover(record);
    this.#agreement.resume();
    this.#settle();
  }

  propose(batches: Batches): void {
    while (this.#agreement.mayPropose) {
      const value = batches.next(this.executed === this.#agreement.known);
      if (value === null) return;
      this.#execution.submitted(this.#agreement.propose(value, []), value);
      this.#settle();
    }
  }

  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    if (message instanceof Complaint || message instanceof Contradiction) {
      return instance === COMPOSITION ? this.#ownChecks(message) : null;
    }
    if (instance !== INSTANCE) return null;
    return batchChecks(this.#protocol, this.#address, message, this.#context.hash);
  }

  #ownChecks(message: Complaint | Contradiction): readonly Check[] | null {
    if (message instanceof Complaint) return this.#blame.checks(message);
    if (message.instance !== INSTANCE) return null;
    return contradictionChecks(message, (header) => this.#protocol.checks(this.#address, header));
  }

  receive(from: ReplicaId, _instance: InstanceId, message: Message): boolean {
    if (message instanceof Complaint) this.#blame.receive(message);
    else if (message instanceof Contradiction) this.#blame.convict(message);
    else if (!(message instanceof Vote)) this.#agreement.receive(from, message);
    else if (!movesByVote(this.#agreement, from, message) && this.#notices.length === 0) return false;
    this.#settle();
    return true;
  }

  expire(instance: InstanceId, timer: TimerId): void {
    if (instance === COMPOSITION) this.#blame.onTimer();
    else this.#agreement.expire(timer);
    this.#settle();
  }

  complete(job: Job, result: JobResult): boolean {
    if (job.instance === COMPOSITION) this.#jobs.complete(job.ticket, result);
    else this.#agreement.complete(job.ticket, result);
    this.#settle();
    return true;
  }

  pursue(from: ReplicaId, { decided, views }: Status): void {
    this.#agreement.pursue(decided[INSTANCE] ?? 0);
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

  get #address(): InstanceAddress {
    const { faults, members, hash } = this.#context;
    const lowOf = (anchor: Anchor): SequenceNumber | null => lowIn(anchor, hash);
    return { instance: INSTANCE, home: 0, faults, members, lowOf, probation: () => 0, hash };
  }

  #superior(): Superior {
    const { superior, observer } = this.#context;
    return {
      judge: ({ view, value }) => {
        const verdict = judgeBatch(present(value, "a new proposal must have its value"), this.#context.hash);
        if (verdict === Verdict.Fault) this.#watch.accuse(view);
        return verdict;
      },
      proposed: ({ seq, value }) => {
        observer?.onStage("proposed", INSTANCE, seq);
        if (value !== null) this.#notices.push({ type: "proposed", value });
      },
      contradicted: (first, second) => {
        this.#notices.push({ type: "contradicted", proof: new Contradiction(INSTANCE, first, second) });
      },
      committed: (seq, value) => this.#execution.decided(seq, value),
      entered: (standing) => void this.#notices.push({ type: "entered", standing }),
      left: () => {},
      outrun: (anchor) => superior.outrun(anchor),
    };
  }

  /**
   * Processes the queued notices and executes decided slots. Called after each call into the instance has
   * returned.
   */
  #settle(): void {
    for (const notice of this.#notices.splice(0)) this.#onNotice(notice);
    this.#execution.proceed();
    this.#applyReadmissions();
    this.#watch.follow();
    const { known, low } = this.#agreement;
    if (known >= low + proposalWindowOf(this.#context.parameters.orderWindow))
      this.#watch.pause(Duty.Proposal);
    else this.#watch.resume(Duty.Proposal);
  }

  #applyReadmissions(): void {
    const { executed } = this.#context.members;
    if (executed <= this.#configuration) return;
    this.#configuration = executed;
    this.#agreement.onReadmission();
  }

  #onNotice(notice: Notice): void {
    if (notice.type === "proposed") {
      return this.#awaited.onProposed(requestsOf(notice.value, this.#context.hash));
    }
    if (notice.type === "contradicted") return this.#blame.convict(notice.proof);
    // Proposals above the new view's maximum are lost. The slots up to it are checked when they execute.
    this.#execution.drop((seq) => seq > notice.standing.maximum);
    this.#awaited.restart();
    this.#context.superior.moved();
  }

  /**
   * Called at half of a timeout: pulls undecided slots from peers, or forwards a client's requests to the
   * primary.
   */
  #onHalfTimeout(duty: Duty, key: Key): void {
    if (duty === Duty.Decision) return this.#agreement.pursue(this.#agreement.known);
    const client = String(key);
    if (duty === Duty.Proposal && !this.#context.superior.forward(client)) {
      this.#awaited.served(client, COUNTER_MAX);
    }
  }
}

/** The ordering protocol that runs one instance of an agreement protocol: `single(linearHybster)`. */
export function single(protocol: AgreementProtocol): OrderingProtocol {
  const { name, messages } = protocol;
  return {
    name,
    messages,
    instanceTimerNames: () => protocol.timerNames,
    timerNames: { [BLAME_TIMER]: "suspicion" },
    create: (context) => new Single(protocol, context),
  };
}
