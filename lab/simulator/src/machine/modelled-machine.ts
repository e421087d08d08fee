import type { Effect, LogRecord } from "@destiny/core/effects/effects";
import type { InstanceId, Micros, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { type Claim, isCounted, schemeOf } from "@destiny/core/wire/claim";
import type { ClientMessage } from "@destiny/core/wire/clients/client-protocol";
import type { Reply } from "@destiny/core/wire/clients/reply";
import { type Message, MessageKind, Proposal } from "@destiny/core/wire/peers/messages";
import { MESSAGES } from "@destiny/protocols/frames";
import { Account, Activity } from "./account.ts";
import type { Bill, Bills, ChecksOf } from "./bills.ts";
import type { CostProfile } from "./cost-profile.ts";
import type { Incoming, Instant, Machine, OwnEvent } from "./machine.ts";
import type { ModelledSizes } from "./modelled-sizes.ts";
import { type Pool, Server } from "./processors.ts";
import { Rounds } from "./rounds.ts";
import type { PriceList, Quantity } from "./tariff.ts";

const NOTHING: Quantity = { bytes: 0, requests: 0, commands: 0, shares: 0, receivers: 0 };

/**
 * For how many of its own proposals in one instance a replica keeps the size: the slots of the largest
 * window.
 */
const DRAFTS_MAX = 512;

export interface ModelledMachineOptions {
  readonly self: ReplicaId;
  readonly bills: Bills;
  readonly checksOf: ChecksOf;
  readonly prices: PriceList;
  readonly lanes: Pick<CostProfile["lanes"], "per" | "payloadInside" | "delayMicros">;
  readonly n: number;
  readonly sizes: Pick<ModelledSizes, "message" | "reply" | "carried">;
  /** The number of commands in one request. `requestBytes` is the size of one request with its payload. */
  readonly bundle: number;
  readonly requestBytes: number;
  /** The processors on which workers run. */
  readonly workers: Pool;
  /**
   * Whether the event loop, the lanes and the other replicas also run on `workers`. Otherwise the loop and
   * the lanes have their own processors.
   */
  readonly shared: boolean;
}

/**
 * A machine with a serial event loop, workers, and lanes in which its trusted subsystem signs in order. Each
 * is a first-come, first-served queue. Service and waiting times are added up exactly, without sampling or
 * averaging.
 */
export class ModelledMachine implements Machine {
  lastWork = 0;
  readonly #options: ModelledMachineOptions;
  readonly #account = new Account();
  readonly #loop = new Server();
  readonly #lanes = new Map<InstanceId, Server>();
  /** By instance: the slot of this replica's latest proposal, and the sizes of its recent values by slot. */
  readonly #drafts = new Map<
    InstanceId,
    { seq: SequenceNumber; readonly bytes: Map<SequenceNumber, number> }
  >();
  /**
   * When this replica's latest proposal is certified. Its proposals are certified in order, even across
   * lanes.
   */
  #proposalCertified: Instant = 0;
  readonly #workers: Pool;
  /** Null if the profile charges nothing for rounds, so that they need not be tracked. */
  readonly #rounds: Rounds | null;
  /** The commands that the running handler has executed. The next field has their bytes. */
  #executed = 0;
  #executedBytes = 0;

  constructor(options: ModelledMachineOptions) {
    this.#options = options;
    this.#workers = options.workers;
    const { rounds } = options.prices;
    this.#rounds = Object.values(rounds).some((micros) => micros > 0) ? new Rounds(options.n, rounds) : null;
  }

  /** A copy of the account of this machine's work so far. */
  account(): Account {
    const account = new Account().since(this.#account);
    for (const name of ["cpu", "sentBytes", "sentMessages"] as const) account[name].set(this.#account[name]);
    account.loop = { ...this.#loop.occupancy };
    account.workers = { ...this.#workers.occupancy };
    for (const { occupancy } of this.#lanes.values()) {
      if (occupancy.busy >= account.lane.busy) account.lane = { ...occupancy };
    }
    return account;
  }

  arrive(message: Incoming, now: Micros): Instant {
    const { bills, self } = this.#options;
    const { receive, isCacheable } = this.#billOf(message);
    this.#beside(Activity.Receive, receive.beside, now);
    const saved = isCacheable ? bills.verify(message.content as Message, self) : 0;
    if (saved === 0) return this.#work(Activity.Receive, receive.before, now);
    // An already verified message still queues for a worker, so that it does not overtake its own first copy.
    this.lastWork = this.#spend(Activity.Receive, Math.max(0, receive.before - saved));
    return this.#workers.serve(now, this.lastWork);
  }

  arriveFromClient(_message: ClientMessage, bytes: number, now: Micros): Instant {
    const { before, beside } = this.#options.prices.request;
    const quantity = this.#quantity(bytes);
    if (!beside.free) this.#beside(Activity.Clients, beside.of(quantity), now);
    if (before.free) return now;
    return this.#work(Activity.Clients, before.of(quantity), now);
  }

  handle(message: Incoming, from: ReplicaId, effects: readonly Effect[], now: Micros): Instant {
    const rounds = this.#rounds;
    let duration = this.#billOf(message).receive.loop;
    if (rounds !== null) {
      rounds.enter(now);
      duration += rounds.read(from, this.#loop.end <= now);
    }
    if (duration > 0) this.#spend(Activity.Receive, duration);
    return this.#turn(duration, effects, now);
  }

  handleFromClient(_message: ClientMessage, bytes: number, effects: readonly Effect[], now: Micros): Instant {
    const rounds = this.#rounds;
    let duration = this.#options.prices.request.loop.of(this.#quantity(bytes));
    if (rounds !== null) {
      rounds.enter(now);
      duration += rounds.readFromClient(this.#loop.end <= now);
    }
    this.#spend(Activity.Clients, duration);
    return this.#turn(duration, effects, now);
  }

  handleOwn(_event: OwnEvent, effects: readonly Effect[], now: Micros): Instant {
    const duration = this.#options.prices.own.loop.ofBytes(0);
    this.#spend(Activity.Own, duration);
    this.#rounds?.enter(now);
    return this.#turn(duration, effects, now);
  }

  handleCounted(vote: Incoming, count: number, now: Micros): void {
    const { loop, before, beside } = this.#billOf(vote).receive;
    this.#workers.spread(now, this.#spend(Activity.Receive, count * (before + beside)));
    this.#rounds?.enter(now);
    const duration = count * loop + (this.#rounds?.readFromAny(count, this.#loop.end <= now) ?? 0);
    const done = this.#loop.serve(now, this.#spend(Activity.Receive, duration));
    this.#rounds?.begin(done - duration);
  }

  execute(commands: number, bytes: number): void {
    this.#executed += commands;
    this.#executedBytes += bytes;
  }

  certify(claim: Claim, now: Micros): Instant {
    const { prices, n } = this.#options;
    const duration = prices.certify(claim.type).before.of(this.#quantity(this.#boundBy(claim), n - 1));
    this.#spend(Activity.Certify, duration);
    if (duration === 0) return now;
    this.lastWork = isCounted(claim) ? duration + this.#options.lanes.delayMicros : duration;
    const end = this.#workers.serve(now, duration);
    if (!isCounted(claim)) return end;
    const done = this.#lane(claim.instance).follow(now, duration, end) + this.#options.lanes.delayMicros;
    if (!this.#isOwnProposal(claim)) return done;
    // Keeps the order, because a proposal of the O-instance may embed the header of this replica's earlier
    // batch.
    this.#proposalCertified = Math.max(this.#proposalCertified, done);
    return this.#proposalCertified;
  }

  #isOwnProposal(claim: Claim): boolean {
    if (claim.type !== "slot" && claim.type !== "unique") return false;
    return claim.value.seq <= (this.#drafts.get(claim.instance)?.seq ?? 0);
  }

  combine(claim: Claim, shares: number, now: Micros): Instant {
    const { before } = this.#options.prices.combine(schemeOf(claim));
    return this.#work(Activity.Combine, before.of({ ...NOTHING, shares }), now);
  }

  crash(now: Micros): void {
    this.#loop.reset(now);
    this.#rounds?.reset();
    this.#proposalCertified = now;
    if (!this.#options.shared) this.#workers.reset(now);
    for (const lane of this.#lanes.values()) lane.reset(now);
  }

  /**
   * Queues one event in the event loop: receiving, execution and effects. Returns when the loop has finished.
   */
  #turn(received: number, effects: readonly Effect[], now: Micros): Instant {
    let duration = received + this.#execution(now);
    for (const effect of effects) duration += this.#effect(effect, now);
    const done =
      !this.#options.shared || duration === 0
        ? this.#loop.serve(now, duration)
        : this.#loop.follow(now, duration, this.#workers.serve(now, duration));
    this.#rounds?.begin(done - duration);
    return done;
  }

  #execution(now: Micros): number {
    if (this.#executed === 0) return 0;
    const { loop, beside } = this.#options.prices.execute;
    const quantity = {
      bytes: this.#executedBytes,
      requests: this.#executed / this.#options.bundle,
      commands: this.#executed,
      shares: 0,
      receivers: 0,
    };
    this.#executed = 0;
    this.#executedBytes = 0;
    const duration = loop.of(quantity);
    this.#spend(Activity.Execute, duration);
    if (!beside.free) this.#beside(Activity.Execute, beside.of(quantity), now);
    return duration;
  }

  /** Returns what an effect costs the event loop, and charges the workers for their part. */
  #effect(effect: Effect, now: Micros): number {
    switch (effect.type) {
      case "send":
        return this.#send(effect, 1, now) + this.#flush(effect.to);
      case "broadcast":
        return this.#send(effect, this.#options.n - 1, now) + this.#flush(null);
      case "reply":
        return this.#reply(effect.reply, now);
      case "persist":
        this.#onDraft(effect.record);
        return this.#write(effect.record, now) + this.#spend(Activity.Own, this.#rounds?.persist() ?? 0);
      case "note":
        return this.#write(effect.record, now);
      case "certify": {
        const { loop } = this.#options.prices.certify(effect.claim.type);
        return loop.free
          ? 0
          : this.#spend(Activity.Certify, loop.of(this.#quantity(claimBytes(effect.claim))));
      }
      case "combine": {
        const { loop } = this.#options.prices.combine(schemeOf(effect.claim));
        return this.#spend(Activity.Combine, loop.of({ ...NOTHING, shares: effect.shares.length }));
      }
      default:
        return 0;
    }
  }

  #billOf({ kind, instance, content }: Incoming): Bill {
    const { bills, checksOf } = this.#options;
    return bills.ofKind(kind) ?? bills.of(instance, content as Message, checksOf);
  }

  #send(
    { instance, message }: Effect & { type: "send" | "broadcast" },
    receivers: number,
    now: Micros,
  ): number {
    const { bills, checksOf, sizes } = this.#options;
    const { kind } = message;
    const bytes = sizes.message(message);
    const { sentBytes, sentMessages } = this.#account;
    sentBytes[kind] = (sentBytes[kind] as number) + bytes * receivers;
    sentMessages[kind] = (sentMessages[kind] as number) + receivers;
    const { prepare: once, send: each, isCacheable } = bills.of(instance, message, checksOf);
    if (isCacheable) bills.listVerifications(instance, message, checksOf);
    const beside = once.beside + receivers * each.beside;
    if (beside > 0 && receivers > 1) this.#spread(beside, now);
    else if (beside > 0) this.#beside(Activity.Send, beside, now);
    const duration = once.loop + receivers * each.loop;
    return duration === 0 ? 0 : this.#spend(Activity.Send, duration);
  }

  /** The cost of flushing the connection to one peer, or to all peers if `to` is null. */
  #flush(to: ReplicaId | null): number {
    const rounds = this.#rounds;
    if (rounds === null) return 0;
    const duration = to === null ? rounds.broadcast() : rounds.send(to);
    return duration === 0 ? 0 : this.#spend(Activity.Send, duration);
  }

  #reply(reply: Reply, now: Micros): number {
    const { prices, bundle, sizes } = this.#options;
    const quantity = { bytes: sizes.reply(reply), requests: 1, commands: bundle, shares: 0, receivers: 0 };
    const beside = prices.reply.beside.of(quantity);
    if (beside > 0) this.#beside(Activity.Clients, beside, now);
    const flush = this.#rounds === null ? 0 : this.#rounds.reply();
    return this.#spend(Activity.Clients, prices.reply.loop.of(quantity) + flush);
  }

  #quantity(bytes: number, receivers = 0): Quantity {
    const requests = Math.floor(bytes / this.#options.requestBytes);
    return { bytes, requests, commands: requests * this.#options.bundle, shares: 0, receivers };
  }

  /**
   * The bytes that are passed for signing: the claim's, plus the proposal's value with `lanes.payloadInside`.
   */
  #boundBy(claim: Claim): number {
    const bytes = claimBytes(claim);
    if (claim.type !== "unique" || !this.#options.lanes.payloadInside) return bytes;
    return bytes + (this.#drafts.get(claim.instance)?.bytes.get(claim.value.seq) ?? 0);
  }

  /**
   * Remembers the size of a proposal that is about to be certified. Under load, many proposals wait at once.
   */
  #onDraft({ instance, message }: LogRecord): void {
    if (!(message instanceof Proposal) || message.certificate.length > 0) return;
    const drafts = this.#drafts.get(instance) ?? { seq: 0, bytes: new Map<SequenceNumber, number>() };
    this.#drafts.set(instance, drafts);
    drafts.seq = message.seq;
    drafts.bytes.set(message.seq, this.#options.sizes.carried(message).bytes);
    const [oldest = 0] = drafts.bytes.keys();
    if (drafts.bytes.size > DRAFTS_MAX) drafts.bytes.delete(oldest);
  }

  /** Like {@link #effect}, for a record of the log. Only records with a value are charged for their bytes. */
  #write({ instance, seq, message }: LogRecord, now: Micros): number {
    const { prices, sizes } = this.#options;
    const { loop, beside } = prices.record;
    if (loop.free && beside.free) return 0;
    // A proposer logs a value once, with the draft of its Prepare (`message-log.ts` of the node).
    const isCertified = message.kind === MessageKind.Prepare && (message as Proposal).certificate.length > 0;
    const isLogged = isCertified && this.#drafts.get(instance)?.bytes.has(seq) === true;
    const bytes = MESSAGES[message.kind]?.log === "value" && !isLogged ? sizes.message(message) : 0;
    this.#beside(Activity.Own, beside.ofBytes(bytes), now);
    return this.#spend(Activity.Own, loop.ofBytes(bytes));
  }

  #lane(instance: InstanceId): Server {
    const key = this.#options.lanes.per === "counter" ? instance : 0;
    let lane = this.#lanes.get(key);
    if (lane === undefined) {
      lane = new Server();
      this.#lanes.set(key, lane);
    }
    return lane;
  }

  #work(activity: Activity, duration: number, now: Micros): Instant {
    if (duration === 0) return now;
    this.lastWork = duration;
    this.#spend(activity, duration);
    return this.#workers.serve(now, duration);
  }

  #beside(activity: Activity, duration: number, now: Micros): void {
    if (duration === 0) return;
    this.#spend(activity, duration);
    this.#workers.serve(now, duration);
  }

  #spread(duration: number, now: Micros): void {
    this.#spend(Activity.Send, duration);
    this.#workers.spread(now, duration);
  }

  #spend(activity: Activity, duration: number): number {
    this.#account.cpu[activity] = this.#spent(activity) + duration;
    return duration;
  }

  #spent(activity: Activity): number {
    return this.#account.cpu[activity] as number;
  }
}

function claimBytes(claim: Claim): number {
  return "message" in claim ? claim.message.length : 0;
}
