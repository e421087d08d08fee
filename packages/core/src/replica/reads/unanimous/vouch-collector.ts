import type { Outbox } from "../../../effects/port.ts";
import { type Digest, peersOf, type ReplicaId } from "../../../kernel/ids.ts";
import { Rooms } from "../../../wire/clients/accounts.ts";
import { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import {
  type BundleAnswer,
  type CallerBundle,
  encodeBundleAnswer,
  SIGNED_ALONE,
  type Vouch,
  VouchAgain,
  type VouchAnswer,
} from "../../../wire/clients/unanimous-reads.ts";
import { isBefore, type OrderPosition, START } from "../../base/order-position.ts";
import { planRead, type ReadCounts, type ReadReason } from "../../base/read-plan.ts";
import type { ClientRead } from "../../base/read-source.ts";
import type { BundleRunner } from "./bundle-runner.ts";
import { latestState } from "./latest-state.ts";
import { VOUCH_LIMITS } from "./limits.ts";
import { AnswerReader, type MemberAnswer, questionsOf } from "./shared-messages.ts";
import { type Asked, needsConfirmation, type Voucher, type VoucherOptions } from "./voucher.ts";

const NO_BYTES = new Uint8Array(0);
const { bundles, clientBundles, usersBundles, heldBytes, clientHeldBytes } = VOUCH_LIMITS;

export interface VouchCollectorOptions extends VoucherOptions {
  readonly outbox: Outbox;
  readonly readCounts?: ReadCounts | undefined;
}

interface Collection {
  readonly asked: Asked;
  /** Undefined if the collection only tests whether the late members answer again. */
  readonly reply: ClientRead["reply"] | undefined;
  readonly startTick: number;
  readonly answers: Map<ReplicaId, MemberAnswer>;
  results: readonly Uint8Array[];
  bytes: number;
  /** The digests of `results`. */
  digests?: readonly Digest[] | undefined;
  /** The latest position at which members were asked to vouch again. */
  target: OrderPosition;
  hasRunAgain?: true;
}

/** Collects the vouches of all members for its clients' bundles. The clients verify the signatures. */
export class VouchCollector {
  readonly #options: VouchCollectorOptions;
  readonly #runner: BundleRunner;
  readonly #voucher: Voucher;
  readonly #reader: AnswerReader;
  readonly #open = new Map<Digest, Collection>();
  readonly #bundles = new Rooms({
    keys: bundles,
    key: clientBundles,
    users: usersBundles,
    user: clientBundles,
  });
  readonly #bytes = new Rooms({
    keys: heldBytes,
    key: clientHeldBytes,
    users: heldBytes,
    user: clientHeldBytes,
  });
  /** The peers that have sent no status since the start, or since their links broke. */
  readonly #unlinked: Set<ReplicaId>;
  readonly #late = new Set<ReplicaId>();
  /** The bundles that wait for {@link askPeers}. */
  readonly #unasked: CallerBundle[] = [];
  #ticks = 0;
  #testedAtTick = -1;

  constructor(options: VouchCollectorOptions, runner: BundleRunner, voucher: Voucher) {
    this.#options = options;
    this.#runner = runner;
    this.#voucher = voucher;
    this.#reader = new AnswerReader(options.hash);
    this.#unlinked = new Set(peersOf(options.self, options.faults.n));
  }

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** While a member is away, a read is refused at once, so that its client loses no round trip. */
  open(asked: Asked, read: Pick<ClientRead, "request" | "reply">): void {
    const { way, reason } = planRead({
      "member-down": this.#unlinked.size > 0,
      busy: !this.#hasRoom(asked),
      "member-late": this.#late.size > 0,
    });
    if (way === "members") return this.#begin(asked, read.request, read.reply);

    this.#refuse(asked, read.reply, reason);
    if (reason !== "member-late" || this.#testedAtTick === this.#ticks) return;
    this.#begin(asked, read.request, undefined);
    // A bundle that has ended at once has asked no peer.
    if (this.#open.has(asked.subject)) this.#testedAtTick = this.#ticks;
  }

  /** Asks about the bundles that can share a question. Must be called at the end of each event that has opened one. */
  askPeers(): void {
    this.#ask(this.#unasked.splice(0));
  }

  onAnswer(from: ReplicaId, answer: VouchAnswer, refusal: ReadReason = "refused"): void {
    for (const part of this.#reader.partsOf(answer)) this.#onPart(from, part, refusal);
  }

  #onPart(from: ReplicaId, answer: MemberAnswer, refusal: ReadReason): void {
    const { self, faults } = this.#options;
    const open = this.#open.get(answer.subject);
    if (open === undefined) return;
    this.#late.delete(from);
    if (answer.vouch === null && answer.newRun === null) return this.#end(open, refusal);
    if (answer.vouch?.path !== undefined && !open.asked.bundle.takesPaths) return this.#end(open, "refused");
    const earlier = open.answers.get(from)?.vouch;
    if (earlier && answer.vouch && !isBefore(earlier.state, answer.vouch.state)) return;

    open.answers.set(from, answer);
    if (from === self) open.digests ??= answer.vouch?.digests;
    if (open.answers.size === faults.n) this.#conclude(open);
  }

  onStatus(peer: ReplicaId): void {
    this.#unlinked.delete(peer);
  }

  onLinkDown(peer: ReplicaId): void {
    if (peer >= this.#options.faults.n) return;
    this.#unlinked.add(peer);
    for (const open of this.#open.values()) this.#end(open, "member-down");
  }

  tick(): void {
    const { self, faults } = this.#options;
    this.#ticks += 1;
    for (const open of this.#open.values()) {
      const age = this.#ticks - open.startTick;
      if (age >= VOUCH_LIMITS.lifeTicks) this.#end(open, "member-late");
      if (age !== VOUCH_LIMITS.lateTicks) continue;
      for (const peer of peersOf(self, faults.n)) if (!open.answers.has(peer)) this.#late.add(peer);
    }
  }

  #begin(asked: Asked, bundle: Uint8Array, reply: Collection["reply"]): void {
    const { subject, caller } = asked;
    const startTick = this.#ticks;
    const answers = new Map();
    const open: Collection = { asked, reply, startTick, answers, results: [], bytes: 0, target: START };
    this.#open.set(subject, open);
    this.#bundles.add(asked.payer, 1);
    const results = this.#voucher.ask(asked, this.#runner.position);
    if (!this.#open.has(subject)) return;
    if (results !== undefined) {
      this.#keep(open, results);
      if (open.bytes === 0) return this.#end(open, { newRuns: [], vouches: [], results });
    }
    if (asked.bundle.takesPaths) this.#unasked.push({ caller, bundle });
    else this.#ask([{ caller, bundle }]);
  }

  #ask(bundles: readonly CallerBundle[]): void {
    const { port } = this.#options;
    for (const question of questionsOf(bundles, this.#runner.position)) port.broadcast(question);
  }

  /** Called whenever all members have answered. */
  #conclude(open: Collection): void {
    const { faults } = this.#options;
    const newRuns: number[] = [];
    const vouches: Vouch[] = [];
    for (let member = 0; member < faults.n; member += 1) {
      const { newRun, vouch } = open.answers.get(member) as MemberAnswer;
      if (newRun !== null) newRuns.push(newRun);
      if (vouch !== null) vouches.push(vouch);
    }
    if (newRuns.length > 0) return this.#end(open, { newRuns, vouches: [], results: [] });
    const { state, count } = latestState(vouches);
    const mustConfirm = needsConfirmation(open.asked.bundle, state.revisions);
    if (mustConfirm && count < faults.oneCorrect) return this.#askAgain(open, state, count);
    const mayRunAgain = !mustConfirm && !open.hasRunAgain && this.#bytes.hasRoom(open.asked.payer);
    if (mayRunAgain && this.#differsAlone(open, vouches)) return this.#runAgain(open);
    const short = vouches.map((vouch) => withoutKnown(vouch, open.digests ?? []));
    this.#end(open, { newRuns, vouches: short, results: open.results });
  }

  /** Whether all peers have the same result for some query, and the collector has another. */
  #differsAlone({ digests: own = [] }: Collection, vouches: readonly Vouch[]): boolean {
    const peers = vouches.filter((_, member) => member !== this.#options.self);
    return own.some((digest, index) => {
      const theirs = peers[0]?.digests[index];
      return peers.length > 0 && theirs !== digest && peers.every(({ digests }) => digests[index] === theirs);
    });
  }

  /** The peers have run the bundle later, and the collector has usually executed as far by now. */
  #runAgain(open: Collection): void {
    const { self } = this.#options;
    open.hasRunAgain = true;
    open.digests = undefined;
    open.answers.delete(self);
    const results = this.#voucher.ask(open.asked, this.#runner.position);
    if (results !== undefined) this.#keep(open, results);
  }

  #keep(open: Collection, results: readonly Uint8Array[]): void {
    const bytes = results.reduce((sum, { length }) => sum + length, 0);
    this.#bytes.add(open.asked.payer, bytes - open.bytes);
    open.results = results;
    open.bytes = bytes;
  }

  #askAgain(open: Collection, target: OrderPosition, count: number): void {
    const { port, faults } = this.#options;
    if (!isBefore(open.target, target)) return;
    // The first answers name the latest position, so only a faulty member can raise it.
    if (open.target !== START) return this.#end(open, "results-differ");

    open.target = target;
    const again = new VouchAgain({ ...open.asked, ...target });
    if (count + 1 < faults.oneCorrect) port.broadcast(again);
    this.#voucher.again(again);
  }

  #end({ asked, reply, bytes, digests }: Collection, outcome: BundleAnswer | ReadReason): void {
    this.#open.delete(asked.subject);
    this.#bundles.add(asked.payer, -1);
    this.#bytes.add(asked.payer, -bytes);
    if (reply === undefined) return;
    if (typeof outcome === "string") return this.#refuse(asked, reply, outcome);
    for (const index of asked.bundle.queries.keys())
      this.#options.readCounts?.add(reasonOf(outcome, index, digests?.[index]));
    const answer = { question: NO_BYTES, answer: encodeBundleAnswer(outcome), certificate: NO_BYTES };
    // The state may rest on an own vote that is not durable yet, so the answer waits like a reply.
    this.#options.outbox.push({ type: "answer", deliver: () => reply(answer) });
  }

  #refuse({ bundle }: Asked, reply: ClientRead["reply"], reason: ReadReason): void {
    this.#options.readCounts?.add(reason, bundle.queries.length);
    reply(reason === "busy" ? ReadRefusal.Busy : ReadRefusal.Unavailable);
  }

  #hasRoom({ payer, subject }: Asked): boolean {
    return this.#bundles.hasRoom(payer) && this.#bytes.hasRoom(payer) && !this.#open.has(subject);
  }
}

/** What the client will find for one query of an answer. */
function reasonOf({ newRuns, results, vouches }: BundleAnswer, index: number, own?: Digest): ReadReason {
  return planRead({
    restart: newRuns.length > 0,
    query: results[index]?.length === 0,
    "results-differ": vouches.some(({ digests }) => digests.length > 0 && digests[index] !== own),
  }).reason;
}

function withoutKnown(vouch: Vouch, known: readonly Digest[]): Vouch {
  const { state, digests, signature, path = SIGNED_ALONE } = vouch;
  return digests.every((digest, index) => digest === known[index])
    ? { state, digests: [], signature, path }
    : vouch;
}
