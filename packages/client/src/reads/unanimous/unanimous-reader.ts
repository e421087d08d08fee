import { BoundedMap } from "@destiny/core/kernel/containers/bounded-map";
import { planRead, type ReadReason } from "@destiny/core/replica/base/read-plan";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { LIMITS } from "@destiny/core/wire/limits";
import type { Timing } from "@destiny/system/time/running-time";
import { DeadlineError } from "../../client-errors.ts";
import { follows, reasonAt, type Vouched, type VouchedStates } from "../../proofs/verify-vouches.ts";
import { BundlePacer, returningBytesOf } from "../../session/queue/bundle-pacer.ts";
import { type LaneName, type OperationCall, rejectCall } from "../../session/queue/call.ts";
import type { CallQueue } from "../../session/queue/call-queue.ts";
import { isQuery } from "../../session/queue/result-window.ts";
import { PROCESS_READS } from "../process-reads.ts";
import { BUNDLE_MILLIS_MAX, type BundleSender } from "./bundle-sender.ts";
import { fitsBundle, type Read, type ReadBundle, takeBundle } from "./read-bundle.ts";
import { ReadTimer } from "./read-timer.ts";

/** Further reads go to the client's queue, which limits them. */
const READS_MAX = 8_192;
/** The bundles under way, and the expected size of their results. */
const UNDER_WAY_MAX = { bundles: 64, bytes: 12_582_912 };
/** The expected size of a large read's result. */
const PAGE_BYTES = 1_048_576;
/** While a bundle is under way, reads wait this long for further ones. */
const HOLD_MILLIS = 10;
/** A query on which the members have not agreed is ordered for this time. */
const CONTENDED = { millis: 2_000, queries: 256 };

interface SentBundle extends ReadBundle {
  readonly expectedBytes: number;
  /** The value of `#accepted` when the bundle was sent. */
  readonly after: VouchedStates | undefined;
  answer?: Vouched | ReadReason;
}

/**
 * Answers queries without a slot where all members vouch for the result, and passes the others to the client's
 * queue (docs/design.md#reads). On an ordered connection, reads are sent only while that queue is empty,
 * end in the order of their calls, and move to the queue together and before any later call.
 */
export class UnanimousReader {
  readonly #queue: CallQueue;
  readonly #sender: BundleSender;
  readonly #timing: Timing;
  readonly #pacer: BundlePacer;
  /** The reads that are neither answered nor ordered, in the order of their calls. */
  readonly #reads = new Set<Read>();
  readonly #unsent = { small: new Set<Read>(), large: new Set<Read>() };
  readonly #sent = new Set<SentBundle>();
  readonly #contended = new BoundedMap<string, { until: number; reason: ReadReason }>(CONTENDED.queries);
  #accepted: VouchedStates | undefined;
  /** The mean size of the results of the last bundle of small reads. */
  #resultBytes = 0;
  /** The newest call that needed a slot for a reason of its own. */
  #lastOrdered: OperationCall | undefined;
  #lastCommand: OperationCall | undefined;
  /** The queue's failures that an answered call has followed. The others may still execute. */
  #passedFailures = 0;
  readonly #timer: ReadTimer;
  readonly #isLive: boolean;
  #live: UnanimousReader | undefined;

  constructor(queue: CallQueue, sender: BundleSender, isLive = false) {
    this.#isLive = isLive;
    this.#queue = queue;
    this.#sender = sender;
    this.#timing = sender.client.timing;
    this.#timer = new ReadTimer(sender.client, this.#reads, {
      late: (read) => this.#giveUp(read, "member-late"),
      expired: (read) => this.#expire(read),
    });
    this.#pacer = new BundlePacer(
      this.#timing,
      () => this.#send(),
      () => HOLD_MILLIS,
    );
  }

  /** The reader for the lane `live`, whose reads keep no order with any call. */
  get live(): UnanimousReader {
    this.#live ??= new UnanimousReader(this.#queue, this.#sender, true);
    return this.#live;
  }

  /** Called before a call that needs a slot is queued. */
  beforeOrdered(call: OperationCall, reason: ReadReason = "call-order"): void {
    if (!this.#isOrdered) return;
    this.#orderAll(reason);
    this.#lastOrdered = call;
    if (!isQuery(call)) this.#lastCommand = call;
  }

  /** Takes a query. */
  add(call: OperationCall, lane: LaneName, mayBeUnanimous = true): void {
    const { way, reason } = planRead({
      unsupported: !this.#sender.canVerify,
      query: !mayBeUnanimous || !fitsBundle(call.operation),
      "not-serving": !this.#sender.client.isLinked,
      busy: this.#reads.size >= READS_MAX,
    });
    if (way === "ordered") {
      PROCESS_READS.add(reason);
      this.beforeOrdered(call);
      return this.#queue.addOperation(call, lane);
    }
    this.#begin(call, lane);
  }

  #begin(call: OperationCall, lane: LaneName): void {
    const { account, setback } = this.#sender;
    const now = call.queuedAt / 1000;
    const name = Reflect.apply(String.fromCharCode, null, call.operation);
    const read: Read = { call, lane, name, dueAt: 0, index: 0 };
    this.#reads.add(read);
    const contended = this.#contended.get(name);
    if (contended !== undefined && contended.until > now) return this.#giveUp(read, contended.reason);
    // A probe runs its query a second time at all members, and a read behind a command needs a slot anyway.
    if (!account.isOpen && this.#lastCommand?.isSettled !== false && account.takeProbe(now))
      this.#sender.send([call.operation], needsPosition(read), () => undefined);
    if (!account.isOpen) return this.#giveUp(read, setback);
    if (this.#queue.failures > this.#passedFailures) return this.#giveUp(read, "call-order");
    if (this.#lastOrdered?.isSettled === false) return this.#orderAll("call-order");

    (lane === "largeReads" ? this.#unsent.large : this.#unsent.small).add(read);
    this.#setDue(read, now);
    this.#pacer.onQueued(this.#sent.size > 0 && lane !== "largeReads", call.bytes);
  }

  /** Orders all reads, and closes the links. Called at the end of an epoch and of the client. */
  reset(): void {
    this.#orderAll("not-serving");
    this.#live?.reset();
    this.#sender.reset();
    this.#sent.clear();
    this.#accepted = undefined;
    this.#timer.stop();
  }

  get #isOrdered(): boolean {
    return !this.#isLive && this.#queue.policy.isOrdered;
  }

  #send(): void {
    const { small, large } = this.#unsent;
    const { way, reason } = planRead({
      unsupported: !this.#sender.canVerify,
      "not-serving": !this.#sender.client.isLinked,
      "call-order": this.#queue.failures !== this.#passedFailures,
    });
    for (const read of [...small, ...large]) {
      if (needsSlot(read)) this.#giveUp(read, "query");
      else if (way === "ordered") this.#giveUp(read, reason);
    }
    // Reads that joined the earlier reads in the queue would keep it from ever becoming empty.
    if (this.#isOrdered && small.size + large.size > 0 && this.#queue.hasCallsBesideLive)
      return this.#queue.afterNextRequest(() => this.#pacer.onQueued(false));
    while (small.size > 0 && this.#hasRoom(this.#resultBytes)) this.#sendBundle(small, this.#resultBytes);
    while (large.size > 0 && this.#hasRoom(LIMITS.largeBytesMax)) this.#sendBundle(large, PAGE_BYTES);
  }

  #hasRoom(resultBytes: number): boolean {
    let bytes = resultBytes;
    for (const { expectedBytes } of this.#sent) bytes += expectedBytes;
    return this.#sent.size < UNDER_WAY_MAX.bundles && bytes <= UNDER_WAY_MAX.bytes;
  }

  #sendBundle(unsent: Set<Read>, resultBytes: number): void {
    const { reads, queries } = takeBundle(unsent, resultBytes);
    const expectedBytes = queries.length * resultBytes;
    const sent: SentBundle = { reads, queries, expectedBytes, after: this.#accepted };
    const now = this.#timing.runningMillis();
    for (const read of reads) this.#setDue(read, now);
    this.#sent.add(sent);
    this.#sender.send(queries, reads.some(needsPosition), (answer) => {
      sent.answer = answer;
      this.#onAnswer(sent);
    });
  }

  #onAnswer({ reads }: SentBundle): void {
    for (const sent of this.#sent) {
      if (sent.answer !== undefined) this.#settle(sent, sent.answer);
      else if (this.#isOrdered && sent.reads.some((read) => this.#reads.has(read))) break;
    }
    if (reads.length === 1 && this.#unsent.small.size + this.#unsent.large.size === 0) return;
    const bytes = reads.reduce((sum, { call }) => sum + call.bytes, 0);
    this.#pacer.gather(this.#queue.policy.hasRemoteCallers ? returningBytesOf(reads.length, bytes) : 0);
  }

  #settle(sent: SentBundle, answer: Vouched | ReadReason): void {
    const { reads } = sent;
    this.#sent.delete(sent);
    const vouched = typeof answer === "object" ? answer : null;
    this.#learnFrom(reads, answer);
    const states = vouched !== null && this.#keepsOrder(vouched, sent) && { ...vouched, outcomes: [] };
    for (const read of reads) {
      const outcome = vouched?.outcomes[read.index];
      if (outcome === undefined) this.#giveUp(read, reasonAt(answer, read.index));
      else if (needsSlot(read)) this.#giveUp(read, "query");
      else if (states === false) this.#giveUp(read, "call-order");
      else if (this.#reads.delete(read)) this.#resolve(read, outcome, states);
    }
  }

  /** A collector can make the members run two bundles that are under way in either order. */
  #keepsOrder(vouched: Vouched, { after }: SentBundle): boolean {
    const last = this.#accepted;
    return !this.#isOrdered || last === undefined || last === after || follows(vouched, last);
  }

  #learnFrom(reads: readonly Read[], answer: Vouched | ReadReason): void {
    if (typeof answer !== "object" && answer !== "query") return;
    const outcomes = typeof answer === "object" ? answer.outcomes : [];
    let count = 0;
    let bytes = 0;
    for (const { name, index, lane } of reads) {
      const outcome = outcomes[index];
      if (outcome === undefined) this.#onContended(name, reasonAt(answer, index));
      if (outcome?.ok !== true || lane === "largeReads") continue;
      count += 1;
      bytes += outcome.result.length;
    }
    if (count > 0) this.#resultBytes = bytes / count;
  }

  /** A live query is read after each write, so one disagreement says little about its next read. */
  #onContended(name: string, reason: ReadReason): void {
    const now = this.#timing.runningMillis();
    const isRepeated =
      (this.#contended.get(name)?.until ?? Number.NEGATIVE_INFINITY) + CONTENDED.millis > now;
    this.#contended.set(name, { until: this.#isLive && !isRepeated ? now : now + CONTENDED.millis, reason });
  }

  #resolve({ call, lane, index }: Read, shared: Outcome, states: Vouched): void {
    this.#accepted = states;
    if (call.isSettled) return;
    call.isSettled = true;
    PROCESS_READS.add("present");
    const { seq, entry } = states.isConfirmed ? states.latest : { seq: 0, entry: 0 };
    // A program may change or keep its result.
    const outcome = shared.ok && lane === "commands" ? { ...shared, result: shared.result.slice() } : shared;
    const client = this.#sender.client.id;
    const reply = { client, timestamp: 0, seq, entry, outcomes: [outcome], proof: null };
    call.resolve({ reply, position: 0, vouched: { evidence: states.evidence, index }, times: states.times });
  }

  /** Orders a read, on an ordered connection with all others. */
  #giveUp(read: Read, reason: ReadReason): void {
    if (!this.#reads.has(read)) return;
    if (this.#isOrdered) this.beforeOrdered(read.call, reason);
    else this.#order(read, reason);
  }

  #orderAll(reason: ReadReason): void {
    if (this.#reads.size > 0) for (const read of this.#reads) this.#order(read, reason);
  }

  #order(read: Read, reason: ReadReason): void {
    const { call, lane } = read;
    for (const reads of [this.#reads, this.#unsent.small, this.#unsent.large]) reads.delete(read);
    if (call.isSettled) return;
    PROCESS_READS.add(reason);
    const { resolve } = call;
    const { failures } = this.#queue;
    const began = this.#timing.runningMillis();
    call.resolve = (executed) => {
      this.#passedFailures = Math.max(this.#passedFailures, failures);
      if (lane !== "largeReads") this.#sender.account.onOrdered(this.#timing.runningMillis() - began);
      resolve(executed);
    };
    this.#queue.addOperation(call, lane);
  }

  #setDue(read: Read, now: number): void {
    const patience = read.lane === "largeReads" ? BUNDLE_MILLIS_MAX : this.#sender.account.patience;
    this.#timer.start(read, patience, now);
  }

  /** The account then closes, because a collector that sends slowly must not fail the next read too. */
  #expire(read: Read): void {
    const { call } = read;
    const now = this.#timing.runningMillis();
    if (!call.isSettled) this.#sender.account.onAnswered(now - call.queuedAt / 1000, 0, now);
    rejectCall(call, new DeadlineError("the time ended while bytes were still arriving", true));
    this.#order(read, "member-late");
  }
}

/** A gateway tells the position to its caller, and a live query takes only later pushes. */
function needsPosition({ lane }: Read): boolean {
  return lane === "reads" || lane === "largeReads" || lane === "live";
}

function needsSlot({ call: { receipt } }: Read): boolean {
  return receipt !== undefined && (receipt.isWanted || receipt.needsSlot === true);
}
