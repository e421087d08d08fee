import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { Delivery } from "../../../ordering/orderer.ts";
import { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import {
  bundleSubject,
  decodeBundle,
  VouchAgain,
  VouchAnswer,
  VouchAsk,
} from "../../../wire/clients/unanimous-reads.ts";
import { requestsOf } from "../../../wire/peers/batch.ts";
import type { Message } from "../../../wire/peers/messages.ts";
import { Poll, PollAnswer } from "../../../wire/peers/poll-messages.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import type { ClientRead } from "../../base/read-source.ts";
import { VOUCH_TIMER } from "../../base/root-timers.ts";
import type { BundleRunner } from "./bundle-runner.ts";
import { VOUCH_LIMITS } from "./limits.ts";
import { Polls, type PollsOptions } from "./polls.ts";
import { RunBarriers } from "./run-barrier.ts";
import { VouchCollector, type VouchCollectorOptions } from "./vouch-collector.ts";
import { type Asked, Voucher } from "./voucher.ts";

interface Options extends PollsOptions, VouchCollectorOptions {}
type UnanimousMessage = Poll | PollAnswer | VouchAsk | VouchAnswer | VouchAgain;

/** Whether a message is for {@link UnanimousReads}. */
export function isUnanimousMessage(message: Message): message is UnanimousMessage {
  if (message instanceof Poll || message instanceof PollAnswer) return true;
  return message instanceof VouchAsk || message instanceof VouchAnswer || message instanceof VouchAgain;
}

/**
 * Asks all members, so that a read of the present needs no slot (docs/design.md#reads). The replica's
 * own gateway gets their positions by a poll, and a client gets their signed results. Without readers there is
 * no timer and no message.
 */
export class UnanimousReads {
  readonly polls: Polls;
  readonly voucher: Voucher | undefined;
  readonly collector: VouchCollector | undefined;
  readonly #options: Options;
  readonly #runs = new RunBarriers();
  #isTicking = false;

  /** Without a runner, the replica vouches for nothing. */
  constructor(options: Options, runner: BundleRunner | undefined) {
    const { self, port } = options;
    this.#options = options;
    this.polls = new Polls(options, this.#runs);
    if (runner === undefined) return;
    this.voucher = new Voucher(options, runner, this.#runs, (to, answer, reason) =>
      to === self ? this.collector?.onAnswer(self, answer, reason) : port.send(to, answer),
    );
    this.collector = new VouchCollector(options, runner, this.voucher);
  }

  /** Begins the reads that have arrived together. A read cannot be cancelled, and ends within two seconds. */
  openAll(reads: readonly ClientRead[]): void {
    for (const read of reads) this.#open(read);
    this.collector?.askPeers();
    this.voucher?.signReady();
  }

  #open({ client, request, reply, observer }: ClientRead): void {
    if (this.collector === undefined) return reply(ReadRefusal.Unsupported);
    const asked = this.#decode(this.#options.self, client, request);
    if (asked === null) return reply(ReadRefusal.Malformed);

    observer?.onRunning(asked.payer, asked.bundle.queries.length);
    this.collector.open(asked, { request, reply });
    observer?.onStopped();
    this.#setTimer();
  }

  receive(from: ReplicaId, message: UnanimousMessage): void {
    if (from >= this.#options.faults.n) return;
    if (message instanceof Poll) return this.polls.onPoll(from, message);
    if (message instanceof PollAnswer) return this.polls.onAnswer(from, message);
    if (this.voucher === undefined) return;
    if (message instanceof VouchAnswer) this.collector?.onAnswer(from, message);
    else if (message instanceof VouchAgain) this.voucher.again(message);
    else this.#onAsk(from, message);
    this.voucher.signReady();
  }

  #onAsk(from: ReplicaId, question: VouchAsk): void {
    const all = [question, ...question.further].map(({ caller, bundle }) =>
      this.#decode(from, caller, bundle),
    );
    if (all.includes(null)) this.#options.port.report(from, Misbehaviour.BadValue);
    const after = { seq: question.seq, entry: question.entry };
    for (const asked of all) if (asked !== null) this.voucher?.ask(asked, after);
    this.#setTimer();
  }

  onExecuted(delivery: Delivery): void {
    this.voucher?.onExecuted(delivery);
    if (this.#runs.awaited.size === 0) return;
    for (const request of requestsOf(delivery.value, this.#options.hash)) this.#runs.onExecuted(request);
  }

  /** A fetched state does not say which entry was its last, so the replica waits for another barrier. */
  onInstalled(): void {
    this.#runs.forget(this.#options.self);
    this.voucher?.onInstalled();
  }

  /** Must be called between entries, and after each completed signature. */
  proceed(): void {
    this.polls.proceed();
    this.voucher?.proceed();
    this.voucher?.signReady();
  }

  tick(): void {
    this.#isTicking = false;
    this.voucher?.tick();
    this.collector?.tick();
    if (!(this.voucher?.isIdle && this.collector?.isIdle)) this.#setTimer();
  }

  #decode(collector: ReplicaId, caller: Digest, request: Uint8Array): Asked | null {
    const { hash } = this.#options;
    const bundle = unlessMalformed(() => decodeBundle(request));
    if (bundle === null) return null;
    const payer = this.#options.callerOf?.(caller) ?? caller;
    return { collector, caller, payer, bundle, subject: bundleSubject(caller, request, hash) };
  }

  #setTimer(): void {
    if (this.#isTicking) return;
    this.#isTicking = true;
    this.#options.port.setTimer(VOUCH_TIMER, VOUCH_LIMITS.tickMicros);
  }
}
