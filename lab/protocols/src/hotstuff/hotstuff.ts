import type { Job, JobResult, Watermark } from "@destiny/core/effects/effects";
import { Jobs } from "@destiny/core/effects/jobs";
import { Port } from "@destiny/core/effects/port";
import type { Digest, InstanceId, ReplicaId, SequenceNumber, TimerId } from "@destiny/core/kernel/ids";
import { invariant, present } from "@destiny/core/kernel/invariant";
import { isValidWithMoves } from "@destiny/core/ordering/batch-validity";
import type {
  Batches,
  InstanceStatus,
  Orderer,
  OrdererContext,
  OrderingProtocol,
  Saved,
} from "@destiny/core/ordering/orderer";
import type { Check } from "@destiny/core/wire/check";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import { noop } from "@destiny/core/wire/peers/batch";
import { type Certificate, type Message, Vote } from "@destiny/core/wire/peers/messages";
import type { Status } from "@destiny/core/wire/peers/progress";
import type { Value } from "@destiny/core/wire/value";
import { ReassignmentRouting } from "../shared/reassignment-routing.ts";
import { Ballot } from "./ballot.ts";
import { type BlockPosition, Chain, type ChainedBlock, decodePart } from "./chain.ts";
import { checks } from "./checks.ts";
import { Demand } from "./demand.ts";
import { Execution } from "./execution.ts";
import { Fetching } from "./fetching.ts";
import {
  HOTSTUFF_MESSAGES,
  HotStuffBlock,
  HotStuffBlocks,
  HotStuffFetch,
  HotStuffState,
  HotStuffSync,
  HotStuffTimeout,
  HotStuffWish,
  leaderOf,
} from "./messages.ts";
import { Pacemaker } from "./pacemaker.ts";
import { Proposals } from "./proposals.ts";
import { ChainRules } from "./rulebook.ts";
import { SyncSender } from "./sync-sender.ts";
import { Voter } from "./voter.ts";
import { WINDOWS_MAX, Window } from "./window.ts";

const INSTANCE: InstanceId = 0;
const VIEW_TIMER: TimerId = 1;
const FETCH_TIMER: TimerId = 2;

/**
 * Chained HotStuff. Each view's leader proposes a block of its own clients' commands. A block passes through
 * `Proposals` into the `Chain`, the `Voter` votes, and the next leader's `Ballot` forms the certificate.
 * Three certified blocks of consecutive views commit the first. The `Pacemaker` ends views that stall.
 */
class HotStuff implements Orderer {
  readonly routing: ReassignmentRouting;
  readonly #context: OrdererContext;
  readonly #port: Port;
  readonly #jobs: Jobs;
  readonly #chain = new Chain();
  readonly #demand: Demand;
  readonly #voter: Voter;
  readonly #ballot: Ballot;
  readonly #pacemaker: Pacemaker;
  readonly #fetching: Fetching;
  readonly #sync: SyncSender;
  readonly #proposals: Proposals;
  /** The highest quorum certificate whose block is missing. */
  #orphanHigh: Certificate | null = null;
  /** A peer's certificate that proves a commit this replica missed. Applied once its block is fetched. */
  #missedProof: Certificate | null = null;
  /** This replica's proposed blocks with commands that are not committed yet. */
  readonly #ownBlocks = new Map<Digest, ChainedBlock>();
  readonly #execution: Execution;
  readonly #window: Window;
  #viewChanges = 0;
  /** Whether commands wait for a view that this replica leads. */
  #hasCommands = false;

  constructor(context: OrdererContext) {
    const { self, faults, outbox, parameters } = context;
    const { n } = faults;
    this.#context = context;
    this.#port = new Port(outbox, INSTANCE);
    this.#jobs = new Jobs(this.#port);
    this.#demand = new Demand(n);
    this.#window = new Window(parameters.orderWindow);
    this.routing = new ReassignmentRouting(context.superior);
    const place = { ...context, n, instance: INSTANCE, port: this.#port, jobs: this.#jobs };
    const chain = this.#chain;
    this.#execution = new Execution({ ...place, routing: this.routing });
    this.#proposals = new Proposals({ ...place, chain });
    this.#ballot = new Ballot({ ...place, certified: (formed) => this.#onCertificate(formed, self) });
    this.#voter = new Voter({ ...place, chain, own: (vote) => this.#ballot.add(self, vote) });
    this.#pacemaker = new Pacemaker({
      ...place,
      timer: VIEW_TIMER,
      delay: parameters.suspicionDelay,
      onOwnTimeout: (view) => this.#voter.abstain(view),
      known: () => ({ high: chain.high, vote: this.#voter.vote }),
      onViewTimedOut: () => {
        this.#viewChanges += 1;
      },
    });
    this.#sync = new SyncSender(this.#port, chain, this.#pacemaker);
    this.#fetching = new Fetching({
      ...place,
      chain,
      timer: FETCH_TIMER,
      delay: parameters.pullDelay,
      heightsMax: this.#window.fetchedMax,
      canFetchState: () => context.superior.behind,
      fetched: (blocks) => {
        for (const block of blocks) this.#addBlock(block);
      },
    });
  }

  get executed(): SequenceNumber {
    return this.#execution.executed;
  }

  start({ part, anchor, records }: Saved): void {
    if (part !== null) {
      const place = decodePart(part);
      this.#restartAt(place);
      this.#window.low = anchor === null ? 0 : Math.min(place.seq, decodePart(anchor.part).seq);
    }
    const blocks: HotStuffBlock[] = [];
    for (const { message } of records) {
      if (message instanceof HotStuffBlock) blocks.push(message);
      else if (message instanceof HotStuffState) {
        this.#voter.recover(message);
        this.#chain.recover(message.lockedView);
        this.#pacemaker.recover(message.votedView);
        this.#orphanHigh = message.high;
      }
    }
    for (const block of blocks.sort((a, b) => a.seq - b.seq || a.view - b.view)) this.#recoverBlock(block);
    if (this.#orphanHigh !== null) this.#onCertificate(this.#orphanHigh, this.#context.self);
    this.#voter.resume();
    this.#settle();
  }

  /** Peers cannot fetch the state of a checkpoint that is not stable, so the blocks up to it are kept too. */
  #recoverBlock(block: HotStuffBlock): void {
    if (block.seq > this.#window.low && block.seq <= this.executed) this.#chain.keepBelowRoot(block);
    const link = this.#addBlock(block);
    if (link !== null) link.isDurable = true;
  }

  /** Proposes batches. Without one, a leader proposes an empty block if the chain must advance. */
  propose(batches: Batches): void {
    while (this.#mayPropose) {
      const value = batches.next(this.#isIdle);
      if (value === null) break;
      this.#proposeBlock(value);
      this.#settle();
    }
    const { view } = this.#pacemaker;
    this.#hasCommands = batches.waiting;
    const waits = this.#needsOwnView;
    if (this.#mustLeadView) {
      const hasBatch = batches.waiting && this.#mayPropose;
      if (!hasBatch && (waits || this.#demand.isNeeded(view))) this.#proposeBlock(noop(this.#context.hash));
    } else if (waits && !this.#demand.isNeeded(view)) this.#requestOwnView();
    this.#settle();
  }

  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    return instance === INSTANCE ? checks(instance, message, this.#context.hash) : null;
  }

  receive(from: ReplicaId, _instance: InstanceId, message: Message): boolean {
    if (message instanceof HotStuffBlock) this.#onBlock(from, message);
    else if (message instanceof Vote) this.#onVote(from, message);
    else if (message instanceof HotStuffTimeout) this.#onTimeout(from, message);
    else if (message instanceof HotStuffSync) this.#onSync(from, message);
    else if (message instanceof HotStuffWish) {
      this.#demand.onViewRequest(from, message.view, this.#pacemaker.view);
    } else if (message instanceof HotStuffFetch) this.#fetching.serve(from, message);
    else if (message instanceof HotStuffBlocks) this.#fetching.onBlocks(message);
    this.#settle();
    return true;
  }

  expire(_instance: InstanceId, timer: TimerId): void {
    if (timer === FETCH_TIMER) this.#fetching.onTimer();
    else if (!this.#pacemaker.prolongs()) {
      this.#pacemaker.onTimer();
      if (this.#needsOwnView || !this.#isIdle) this.#requestOwnView();
    }
    this.#settle();
  }

  complete(job: Job, result: JobResult): boolean {
    this.#jobs.complete(job.ticket, result);
    this.#settle();
    return true;
  }

  /** Sends a lagging peer the certificates that prove our progress. The peer then fetches the blocks. */
  pursue(from: ReplicaId, { decided: [decided = 0], views: [view = 0] }: Status): void {
    if (decided < this.executed || view < this.#pacemaker.view) this.#sync.sendNewest(from);
    this.#sync.sendCommitProof(from, decided);
  }

  stabilise(anchor: Anchor, own: Uint8Array | null): readonly Watermark[] {
    const place = decodePart(own ?? anchor.part);
    if (own === null) this.#continueFromTransferredState(place);
    // Keep the blocks since the previous stable checkpoint. Peers further behind need a state transfer.
    // Pruning visits the whole chain, so it waits until a long backlog has executed.
    else if (this.#execution.backlog <= this.#window.size) this.#chain.prune(this.#window.low);
    this.#window.low = place.seq;
    this.#execution.proceed();
    return [{ instance: INSTANCE, seq: place.view }];
  }

  #continueFromTransferredState(place: BlockPosition): void {
    invariant(place.seq > this.#chain.committed.seq, "a transferred state must be newer than this one");
    this.#restartAt(place);
    this.#window.low = place.seq;
    this.#fetching.stop();
    this.#settle();
  }

  status(): readonly InstanceStatus[] {
    const { view } = this.#pacemaker;
    const primary = leaderOf(view, this.#context.faults.n);
    const account = { viewChanges: this.#viewChanges, reinstatements: 0, complaints: 0, complainers: [] };
    const place = { instance: INSTANCE, view, entered: view, primary, active: true, probation: 0 };
    return [{ ...place, low: this.#window.low, decided: this.executed, known: this.#height, ...account }];
  }

  /** Whether this replica may propose a batch now. */
  get #mayPropose(): boolean {
    return this.#mustLeadView && !this.#isPaused && this.#window.allowsCommandsAfter(this.#height);
  }

  /** Whether committed blocks wait for a stable checkpoint. Further blocks would only lengthen the backlog. */
  get #isPaused(): boolean {
    return this.#execution.backlog > 0;
  }

  get #needsOwnView(): boolean {
    return (this.#hasCommands || this.routing.any) && !this.#isPaused;
  }

  get #isIdle(): boolean {
    return this.#ownBlocks.size === 0;
  }

  /** Height of the highest certified block. */
  get #height(): SequenceNumber {
    return this.#chain.tip?.seq ?? this.executed;
  }

  /** Whether this replica leads the view and has not proposed in it. */
  get #mustLeadView(): boolean {
    const { self, faults } = this.#context;
    const { view } = this.#pacemaker;
    if (leaderOf(view, faults.n) !== self || this.#voter.votedView >= view) return false;
    const { tip, highView } = this.#chain;
    return tip !== null && (highView === view - 1 || this.#pacemaker.hasTimeoutQuorum);
  }

  #proposeBlock(value: Value): void {
    const { hash } = this.#context;
    const { view, end } = this.#pacemaker;
    const justify = this.#chain.high;
    const viewEnd = this.#chain.highView === view - 1 ? null : end;
    const assignments = this.#isPaused ? [] : this.routing.take();
    const block = HotStuffBlock.of({ view, justify, value, assignments, viewEnd }, hash);
    const link = present(this.#addBlock(block), "the highest certified block must be in the tree");
    if (value.bytes.length > 0) this.#ownBlocks.set(block.digest, link);
    this.#voter.cast(link);
    this.#port.broadcast(block);
  }

  /** Asks all replicas to keep proposing blocks until this replica's next view as leader. */
  #requestOwnView(): void {
    const view = this.#demand.requestOwnView(this.#context.self, this.#pacemaker.view);
    this.#port.broadcast(new HotStuffWish({ view }));
  }

  #onBlock(from: ReplicaId, block: HotStuffBlock): void {
    this.#onCertificate(block.justify, from);
    if (block.viewEnd !== null) this.#pacemaker.onEnd(block.viewEnd);
    this.#proposals.onBlock(from, block);
    // Fetch a missing parent even if a newer certificate is known, as long as the lock allows the vote.
    const { view, justify } = block;
    const isOpen =
      view === this.#pacemaker.view && justify !== null && justify.view >= this.#chain.lockedView;
    if (isOpen && this.#chain.get(justify.digest) === undefined) this.#fetching.want(justify, from);
  }

  /** Adds the proposals whose parents have arrived to the chain, and votes for the current view's block. */
  #addReadyBlocks(): void {
    for (const block of this.#proposals.ready()) {
      const link = present(this.#addBlock(block), "the parent must be in the tree");
      if (
        block.view === this.#pacemaker.view &&
        this.#window.allowsVote(block) &&
        isValidWithMoves(block, this.#context.hash) &&
        this.#voter.allows(link)
      )
        this.#voter.cast(link);
    }
  }

  /** Adds a block to the chain and applies its parent's certificate; null if the parent is missing. */
  #addBlock(block: HotStuffBlock): ChainedBlock | null {
    const isNew = this.#chain.get(block.digest) === undefined;
    const link = this.#chain.add(block);
    if (link === null || !isNew) return link;
    if (block.justify !== null) this.#certify(block.justify);
    const isEmpty = block.value.bytes.length === 0 && block.assignments.length === 0;
    this.#demand.onBlock(block.view, isEmpty, this.#chain.committed.view);
    this.#context.observer?.onStage("proposed", INSTANCE, block.seq);
    if (this.#orphanHigh?.digest === block.digest) this.#certify(this.#orphanHigh);
    if (this.#missedProof?.digest === block.digest) this.#certify(this.#missedProof);
    return link;
  }

  /** Handles a quorum certificate, and fetches its block if that is missing. */
  #onCertificate(certificate: Certificate | null, from: ReplicaId): void {
    if (certificate === null) return;
    this.#pacemaker.onCertificate(certificate.view);
    this.#ballot.settle(certificate.view);
    if (certificate.view <= this.#chain.highView) return;
    if (this.#chain.get(certificate.digest) !== undefined) return this.#certify(certificate);
    if (certificate.view > (this.#orphanHigh?.view ?? 0)) this.#orphanHigh = certificate;
    this.#fetching.want(certificate, from);
  }

  #certify(certificate: Certificate): void {
    if (certificate === this.#orphanHigh) this.#orphanHigh = null;
    if (this.#chain.get(certificate.digest) === undefined) return;
    const committed = this.#chain.certify(certificate);
    if (committed.length > 0) this.#pacemaker.onCommit();
    for (const link of committed) {
      this.#ownBlocks.delete(link.digest);
      this.#execution.onCommitted(link);
    }
    this.#execution.proceed();
  }

  #restartAt(place: BlockPosition): void {
    this.#chain.restart(place);
    this.#execution.restart(place);
  }

  #onVote(from: ReplicaId, vote: Vote): void {
    // Ignore votes for far later views: they could evict the votes that are needed now.
    if (vote.view <= this.#pacemaker.view + 1) this.#ballot.add(from, vote);
  }

  #onTimeout(from: ReplicaId, timeout: HotStuffTimeout): void {
    this.#onCertificate(timeout.high, from);
    if (timeout.vote !== null) this.#onVote(from, timeout.vote);
    this.#demand.onTimeout(timeout.view, this.#pacemaker.provenView, this.#pacemaker.view);
    if (this.#pacemaker.onTimeout(from, timeout)) this.#sync.sendNewest(from);
  }

  #onSync(from: ReplicaId, { high, viewEnd }: HotStuffSync): void {
    if (high !== null && high.view < this.#chain.highView) this.#onCommitProof(high, from);
    else this.#onCertificate(high, from);
    if (viewEnd !== null) this.#pacemaker.onEnd(viewEnd);
  }

  /** Handles a peer's proof of a commit: the certificate of the block two heights higher (hotstuff.md 8). */
  #onCommitProof(certificate: Certificate, from: ReplicaId): void {
    if (certificate.seq <= this.executed + 2) return;
    if (this.#chain.get(certificate.digest) !== undefined) return this.#certify(certificate);
    this.#missedProof = certificate;
    this.#fetching.want(certificate, from);
  }

  /** Runs after every event: executes, votes, re-queues abandoned batches, and updates the view timer. */
  #settle(): void {
    this.#execution.proceed();
    this.#addReadyBlocks();
    for (const [digest, link] of this.#ownBlocks) {
      if (link.view >= this.#chain.highView || this.#chain.includes(link)) continue;
      this.#ownBlocks.delete(digest);
      if (link.block !== null) this.#context.superior.dropped(link.block.value);
    }
    const hasMoves = this.routing.any && !this.#isPaused;
    const waiting = !this.#isIdle || hasMoves || this.#demand.isNeeded(this.#pacemaker.view);
    this.#pacemaker.pace(waiting || this.#orphanHigh !== null);
    this.#chain.pruneForks();
  }
}

/** Chained HotStuff with a leader for each view (hotstuff.md). */
export const hotstuff: OrderingProtocol = {
  name: "chained-hotstuff",
  messages: HOTSTUFF_MESSAGES,
  instanceTimerNames: () => ({ [VIEW_TIMER]: "view", [FETCH_TIMER]: "fetch" }),
  windowsMax: WINDOWS_MAX,
  rulebook: ({ faults }) => new ChainRules(faults.quorum),
  create: (context) => new HotStuff(context),
};
