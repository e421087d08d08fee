import type { Port } from "../../../effects/port.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { Transit } from "../../../kernel/transit.ts";
import { Arrival } from "../../../kernel/transit-waits.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import { StateDeclined, type StatePages } from "../../../wire/peers/state-transfer.ts";
import { type Source, Sources } from "./sources.ts";
import type { Task, TreeCollecting } from "./tree-collecting.ts";

/** A late answer is still accepted for this many ticks after its deadline. */
const LATE_TICKS_MAX = 200;
/** Ticks without progress after which the transfer counts as slow, and the peers' logs are pulled again. */
const SLOW_TICKS = 15;
/** Ticks without progress after which a newer state is fetched, even if a source has the current target. */
const STUCK_TICKS = 50;
/**
 * Ticks after which a target that a peer has declined gives way to a newer state. Its remaining sources may be
 * faulty, and send just enough to keep the transfer alive. The time doubles at each such switch, so that a transfer
 * ends although a faulty peer declines every state.
 */
const DECLINED_TARGET_TICKS = 100;
/** A source's notice that its answer is on the way extends the deadline by this many ticks of the transfer's timer. */
const ARRIVAL_TICKS = 100;

export interface StateTransferOptions {
  readonly self: ReplicaId;
  readonly n: number;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  readonly timer: TimerId;
  /** Length of a tick, the unit of all deadlines. */
  readonly delay: Micros;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
  readonly executed: () => SequenceNumber;
  /** The newest stable checkpoint known. */
  readonly newest: () => Anchor | null;
  /** Begins the download of an anchor's state, reusing data from the superseded download `before`. */
  readonly collect: (anchor: Anchor, before: TreeCollecting | null) => TreeCollecting;
  /** Whether the disk is behind with writing received data. Meanwhile, only opening requests are sent. */
  readonly isBehind?: () => boolean;
  /** Called when the downloaded data is no longer needed. */
  readonly abandon?: (collecting: TreeCollecting) => void;
  /** Called to install the state once all of it has been received and verified against the anchor. */
  readonly install: (anchor: Anchor, collected: TreeCollecting) => void;
}

/** The progress of a transfer, for status reports. */
export interface TransferProgress {
  /** The slot of the checkpoint that is being fetched. */
  readonly seq: SequenceNumber;
  /**
   * The number of pages received, and below, the number of pages that differ from the local state. Both are 0
   * while the total is unknown.
   */
  readonly pagesDone: number;
  readonly pages: number;
}

/** A request that was sent to a source and is not answered yet. */
interface SentRequest {
  readonly source: Source;
  readonly task: Task;
  readonly asked: number;
  deadline: number;
  /** Set when the deadline first passes. */
  arrival?: Arrival;
  /** Whether the request was given up and its task queued for another source. */
  late: boolean;
}

/** The state that is being fetched. */
interface Target {
  readonly anchor: Anchor;
  readonly collecting: TreeCollecting;
  /** The tick at which the transfer has turned to this state. */
  readonly since: number;
  isDeclined: boolean;
}

/**
 * Fetches a certified state that is ahead of the local one (pbft.md 9; hybster.md 7; dqbft.md 5). A
 * `TreeCollecting` lists the nodes that differ and verifies the answers; `Sources` selects several peers to ask
 * in parallel. The state is installed only when complete. If no peer has the state any more, the transfer
 * switches to a newer one and reuses the data already received.
 */
export class StateTransfer {
  readonly #options: StateTransferOptions;
  readonly #sentRequests = new Map<number, SentRequest>();
  #sources: Sources;
  #target: Target | null = null;
  readonly #tasks = new Set<Task>();
  #lastTicket = 0;
  #currentTick = 0;
  #lastProgressTick = 0;
  #declinedTargetTicks = DECLINED_TARGET_TICKS;
  #isTimerSet = false;

  constructor(options: StateTransferOptions) {
    this.#options = options;
    this.#sources = new Sources(options.self, options.n);
  }

  get active(): boolean {
    return this.#target !== null;
  }

  /** Whether a transfer is running and has received data within the last `SLOW_TICKS` ticks. */
  get isMoving(): boolean {
    return this.active && this.#currentTick - this.#lastProgressTick < SLOW_TICKS;
  }

  /** The ids of the nodes that the running transfer has written to the disk. */
  get written(): readonly number[] {
    return this.#target?.collecting.written ?? [];
  }

  /** The progress of the running transfer; null if none is running. */
  get progress(): TransferProgress | null {
    if (this.#target === null) return null;
    const { anchor, collecting } = this.#target;
    const { done, of } = collecting.progress;
    return { seq: anchor.seq, pagesDone: done, pages: of };
  }

  /** Starts fetching the newest stable state, unless a transfer is already running. */
  start(): void {
    const newest = this.#options.newest();
    if (this.active || newest === null || newest.seq <= this.#options.executed()) return;
    this.#sources = new Sources(this.#options.self, this.#options.n);
    this.#declinedTargetTicks = DECLINED_TARGET_TICKS;
    this.#setTarget(newest);
    this.#advance();
  }

  onAnswer(from: ReplicaId, message: StateDeclined | StatePages): void {
    const sent = this.#takeSentRequest(from, message);
    if (sent === null || this.#target === null) return;
    const { source, task } = sent;
    if (message instanceof StateDeclined) {
      this.#target.isDeclined = true;
      this.#onDeclined(sent);
    } else {
      const { culprit, next } = this.#target.collecting.take(task, message, from);
      if (culprit === null) this.#recordAnswer(sent);
      else {
        this.#exclude(source);
        this.#queueTask(task);
      }
      for (const each of next) this.#queueTask(each);
    }
    this.#advance();
  }

  tick(): void {
    this.#isTimerSet = false;
    this.#currentTick += 1;
    for (const [ticket, sent] of this.#sentRequests) {
      if (this.#currentTick > sent.deadline + LATE_TICKS_MAX) this.#sentRequests.delete(ticket);
      else if (this.#currentTick > sent.deadline && !sent.late && !this.#prolong(sent)) {
        this.#sources.fail(sent.source, this.#currentTick);
        this.#giveUp(sent.source);
      }
    }
    this.#advance();
  }

  /**
   * Called once per status period. Resets the quota of requests to each source, and continues the transfer.
   */
  renew(): void {
    this.#sources.renew();
    this.#advance();
  }

  /** Moves the deadline of a request if its answer can still be on its way, and returns whether it did. */
  #prolong(sent: SentRequest): boolean {
    const { transit, delay } = this.#options;
    if (transit === undefined) return false;
    sent.arrival ??= new Arrival(transit, sent.source.id, ARRIVAL_TICKS * delay);
    if (!sent.arrival.isPending()) return false;
    sent.deadline = this.#currentTick;
    this.#lastProgressTick = this.#currentTick;
    return true;
  }

  /** Advances the transfer: abandons it, installs the complete state, or sends more requests. */
  #advance(): void {
    if (this.#target === null) return;
    const { anchor, collecting } = this.#target;
    if (this.#options.executed() >= anchor.seq) {
      this.#endTransfer(); // Replay from the peers' logs has reached the checkpoint first.
      return this.#options.abandon?.(collecting);
    }
    if (collecting.complete) {
      this.#endTransfer();
      return this.#options.install(anchor, collecting);
    }
    this.#ask(collecting);
    this.#switchToNewerState(this.#target);
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#options.port.setTimer(this.#options.timer, this.#options.delay);
  }

  #setTarget(anchor: Anchor): TreeCollecting {
    const collecting = this.#options.collect(anchor, this.#target?.collecting ?? null);
    this.#target = { anchor, collecting, since: this.#currentTick, isDeclined: false };
    this.#sentRequests.clear();
    this.#tasks.clear();
    this.#sources.reset();
    this.#lastProgressTick = this.#currentTick;
    return collecting;
  }

  /** Switches to a newer stable state, if there is one and the current target does not arrive. */
  #switchToNewerState({ anchor, since, isDeclined }: Target): void {
    const newest = this.#options.newest();
    if (newest === null || newest.seq <= anchor.seq) return;
    const isStuck = this.#currentTick - this.#lastProgressTick >= STUCK_TICKS;
    const hasNoSource = this.#sources.idle && (isStuck || !this.#sources.anyHasState);
    if (!hasNoSource) {
      if (!isDeclined || this.#currentTick - since < this.#declinedTargetTicks) return;
      this.#declinedTargetTicks *= 2;
    }
    this.#ask(this.#setTarget(newest));
  }

  #ask(collecting: TreeCollecting): void {
    // Each new source first gets the opening request. The answer shows whether the source has the state, and
    // the request makes the source keep that state while it is fetched.
    for (const source of this.#sources.activate(this.#currentTick)) this.#send(source, collecting.opening);
    if (this.#options.isBehind?.() === true) return;
    for (let ready = this.#sources.ready; ready.length > 0; ready = this.#sources.ready) {
      let asked = false;
      for (const source of ready) {
        const task = this.#nextTask(collecting);
        if (task === null) continue;
        asked = true;
        this.#send(source, task);
      }
      if (!asked) return;
    }
  }

  #nextTask(collecting: TreeCollecting): Task | null {
    // Newest task first: a tree is then fetched depth first, which keeps the set of tasks small.
    for (const task of [...this.#tasks].reverse()) {
      this.#tasks.delete(task);
      // A late answer may have completed the task.
      if (!collecting.has(task)) return task;
    }
    return null;
  }

  /** Queues a task for any source. The opening task is not queued, because every new source receives it. */
  #queueTask(task: Task): void {
    if (task !== this.#target?.collecting.opening) this.#tasks.add(task);
  }

  #send(source: Source, task: Task): void {
    if (this.#target === null) return;
    this.#lastTicket = (this.#lastTicket + 1) % 0x1_0000_0000;
    source.outstanding += 1;
    source.asked += 1;
    const deadline = this.#currentTick + source.timeoutTicks;
    this.#sentRequests.set(this.#lastTicket, {
      source,
      task,
      asked: this.#currentTick,
      deadline,
      late: false,
    });
    this.#options.port.send(source.id, this.#target.collecting.request(task, this.#lastTicket));
  }

  /**
   * Removes and returns the request that a message answers, even if the answer is late. Null if there is no
   * such request or the source is excluded.
   */
  #takeSentRequest(from: ReplicaId, { seq, ticket }: StateDeclined | StatePages): SentRequest | null {
    const sent = this.#sentRequests.get(ticket);
    if (sent === undefined || sent.source.id !== from || seq !== this.#target?.anchor.seq) return null;
    this.#sentRequests.delete(ticket);
    if (!sent.late) sent.source.outstanding -= 1;
    return sent.source.isExcluded ? null : sent;
  }

  #recordAnswer({ source, asked }: SentRequest): void {
    this.#lastProgressTick = this.#currentTick;
    this.#sources.recordAnswer(source, this.#currentTick - asked);
  }

  #onDeclined({ source, late, task }: SentRequest): void {
    if (late) return;
    this.#sources.decline(source, this.#currentTick);
    this.#queueTask(task);
    this.#giveUp(source);
  }

  #exclude(source: Source): void {
    this.#options.port.report(source.id, Misbehaviour.WrongState);
    this.#sources.exclude(source);
    this.#giveUp(source);
  }

  /** Queues a source's outstanding tasks for other sources. */
  #giveUp(source: Source): void {
    for (const sent of this.#sentRequests.values()) {
      if (sent.source !== source || sent.late) continue;
      sent.late = true;
      this.#queueTask(sent.task);
    }
  }

  #endTransfer(): void {
    this.#target = null;
    this.#sentRequests.clear();
    this.#tasks.clear();
    if (this.#isTimerSet) this.#options.port.cancelTimer(this.#options.timer);
    this.#isTimerSet = false;
  }
}
