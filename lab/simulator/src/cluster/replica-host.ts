import type { Effect, Job, JobResult, LogRecord } from "@destiny/core/effects/effects";
import type { Outbox } from "@destiny/core/effects/port";
import { type InstanceId, type Micros, type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { Driven } from "@destiny/core/replica/machine/driven";
import { type Check, isLater } from "@destiny/core/wire/check";
import { assignCheck, requestChecks } from "@destiny/core/wire/clients/client-checks";
import type { ClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { type Message, Proposal } from "@destiny/core/wire/peers/messages";
import { applyVerdicts, hasSubject } from "@destiny/core/wire/verdicts";
import { decodeFrame, encodeFrame } from "@destiny/protocols/frames";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { SimulatedDisk } from "../disk/disk.ts";
import type { Instant } from "../machine/machine.ts";
import type { Address } from "../network/latency.ts";
import type { Shipment } from "../network/shipment.ts";
import { valueHash } from "../trust/value-hash.ts";
import { Errands } from "./errands.ts";
import type { HostSurroundings } from "./host-surroundings.ts";
import { Performer } from "./performer.ts";
import { type TimerName, Timers } from "./timers.ts";
import { TraceKind, traceMessage } from "./trace-message.ts";

export interface ReplicaHostOptions extends HostSurroundings {
  readonly tap?: HostTap;
}

/**
 * Sees the effects of a host and may change them. Used for oracles, for crashes between two effects, and for
 * Byzantine replicas.
 */
export interface HostTap {
  /**
   * Returns the effects to perform instead of `effect`. If the machine crashes meanwhile, the rest is
   * dropped.
   */
  perform(host: ReplicaHost, effect: Effect): readonly Effect[];
  /** Called when an effect is carried out, after all earlier records have become durable. */
  leave(host: ReplicaHost, effect: Effect): void;
  /**
   * Called for an effect that a crash dropped, although the disk kept all records that the effect waited for.
   */
  unsaid?(effect: Effect): void;
}

/**
 * One simulated machine. It is the driver of a replica, and has a disk and a trusted subsystem that survive
 * its crashes. The replica handles each event at once, in the order of arrival. The effects are carried out
 * when the machine's modelled event loop has finished that event.
 */
export class ReplicaHost {
  readonly self: ReplicaId;
  readonly disk: SimulatedDisk;
  readonly #options: ReplicaHostOptions;
  readonly #performer: Performer;
  readonly #timers: Timers;
  readonly #errands: Errands;
  /**
   * Whether effects may go to the performer before they are due, because no tap sees them and no disk delays
   * them.
   */
  readonly #early: boolean;
  #subsystem: ThreshSign;
  #driven: Driven | null = null;
  /** The number of crashes so far. Work that began before a crash is dropped when this number has changed. */
  #life = 0;
  #effects: Effect[] = [];
  #stepping = false;
  /** The events that wait while the machine is paused; null while it is not paused. */
  #paused: (() => void)[] | null = null;

  constructor(options: ReplicaHostOptions) {
    const { self, engine, trust, isBackground } = options;
    this.self = self;
    this.#options = options;
    this.#early = !options.durable && options.tap === undefined;
    this.#subsystem = options.subsystem ?? trust.createSubsystem(self);
    this.disk = options.disk;
    this.#timers = new Timers(engine, (name) => this.#onExpiry(name), isBackground);
    this.#errands = new Errands(engine, {
      ready: (shipment, from) => this.#receive(shipment, from),
      done: (job, result) => this.#onDone(job, result),
      due: (effect) => this.#performer.ask(effect),
    });
    this.#performer = new Performer({
      timers: this.#timers,
      leaving: (effect) => this.#isLeaving(effect),
      certify: ({ claim }) => trust.certify(self, this.#subsystem, claim),
      errands: this.#errands,
      ...options,
    });
  }

  get subsystem(): ThreshSign {
    return this.#subsystem;
  }

  /**
   * Replaces the trusted subsystem by one with a new identity, as after a loss of its memory. Returns the old
   * subsystem, which a faulty host may go on using.
   */
  renewSubsystem(): ThreshSign {
    invariant(this.#driven === null, "a replica that is down: it learns at its start who it is");
    const former = this.#subsystem;
    this.#subsystem = this.#options.trust.renewSubsystem?.(this.self) ?? former;
    return former;
  }

  /** Uses the trusted subsystem that this machine had in an earlier epoch. */
  bring(subsystem: ThreshSign): void {
    this.#subsystem = subsystem;
  }

  get alive(): boolean {
    return this.#driven !== null;
  }

  /** The number of timers that are set, not counting background timers. */
  get timersRunning(): number {
    return this.#timers.running;
  }

  /** Creates the replica, restores its checkpoint and log from the disk, and starts it. */
  start(): void {
    invariant(this.#driven === null, "a replica that does not run yet");
    const effects: Effect[] = [];
    this.#effects = effects;
    this.disk.attach(() => this.#performer.open());
    this.#performer.start(this.#options.embed(this.#subsystem));
    const outbox: Outbox = { push: (effect) => void effects.push(effect), nodes: this.disk.nodes };
    const identities = this.#options.trust.identities?.(this.self, this.#subsystem);
    this.#options.mesh?.start(this.self);
    const driven = this.#options.create(this.self, outbox, identities);
    this.#driven = driven;
    this.#options.trace.note(TraceKind.Start, this.#options.engine.now, this.self);
    this.#step(
      () => {
        const checkpoint = this.disk.loadCheckpoint();
        if (checkpoint !== null) driven.restore(checkpoint);
        for (const record of this.disk.records()) {
          const read = readAgain(record);
          if (this.#trusts(driven, read)) driven.recover(read);
        }
        driven.start();
      },
      (now) => this.#options.machine.handleOwn("start", effects, now),
    );
  }

  /**
   * Loses everything except the durable writes and an external signer's memory. For `kept`, see {@link
   * SimulatedDisk.crash}.
   */
  crash(kept = 0): void {
    invariant(this.#driven !== null, "a replica that runs");
    const { trace, engine, machine, network } = this.#options;
    trace.note(TraceKind.Crash, engine.now, this.self);
    this.#driven = null;
    this.#paused = null;
    this.#life += 1;
    const unsaid = this.#performer.clear(this.disk.crash(kept));
    this.#timers.clear();
    this.#errands.drop();
    for (const effect of unsaid) this.#options.tap?.unsaid?.(effect);
    machine.crash(engine.now);
    network.crash(this.self);
    this.#options.mesh?.crash(this.self);
  }

  /** Queues all events of the replica until {@link resume}. */
  pause(): void {
    this.#paused ??= [];
  }

  resume(): void {
    const waiting = this.#paused ?? [];
    this.#paused = null;
    const life = this.#life;
    for (const event of waiting) if (life === this.#life) event();
  }

  /** Receives a message from a replica or a client. The message is lost if this replica is down. */
  onShipment(shipment: Shipment, from: Address): void {
    if (this.#driven === null) return;
    if (from < this.#options.n) this.onPeer(shipment, from);
    else this.#onClientMessage(shipment.content as ClientMessage, shipment.bytes);
  }

  /** A message of a member or a guest arrives. */
  onPeer(shipment: Shipment, from: ReplicaId): void {
    if (this.#driven === null) return;
    const { instance, content, print } = shipment;
    const { trace, engine, machine } = this.#options;
    const { now } = engine;
    if (print !== null) trace.mix(now, this.self * 0x1_0000 + from, print);
    else {
      trace.note(TraceKind.Arrival, now, this.self, from, instance);
      traceMessage(trace, content as Message);
    }
    const ready = machine.arrive(shipment, now);
    if (ready < now + 1) this.#receive(shipment, from);
    else this.#errands.ready(ready, shipment, from);
  }

  /** Charges the machine for `count` counted votes like `vote`. The replica does not see them. */
  onCounted(vote: Shipment, count: number): void {
    if (this.#driven === null) return;
    const { trace, engine, machine } = this.#options;
    trace.mix(engine.now, this.self, count);
    machine.handleCounted?.(vote, count, engine.now);
  }

  /** Runs `event` on the replica as one step. `spend` returns when the event loop has finished that step. */
  act(event: (driven: Driven) => void, spend: (now: Micros) => Instant = (now) => this.#spend(now)): void {
    const driven = this.#driven;
    if (driven === null) return;
    if (this.#paused !== null) this.#paused.push(() => this.act(event, spend));
    else this.#step(() => event(driven), spend);
  }

  #receive(shipment: Shipment, from: ReplicaId): void {
    const driven = this.#driven;
    if (driven === null) return;
    if (this.#paused !== null) return void this.#paused.push(() => this.#receive(shipment, from));
    const { machine, engine, trust } = this.#options;
    const { instance, ballot } = shipment;
    const message = shipment.content as Message;
    if (trust.knows?.(instance, message) !== true && !this.#isAuthentic(driven, from, shipment)) return;
    invariant(!this.#stepping, "one event at a time");
    this.#stepping = true;
    if (ballot === null) driven.receive(from, instance, message);
    else ballot.arrive(this.self, driven, instance);
    this.#perform(machine.handle(shipment, from, this.#effects, engine.now));
    this.#stepping = false;
  }

  #isAuthentic(driven: Driven, from: ReplicaId, { instance, content }: Shipment): boolean {
    const { trust, report } = this.#options;
    const message = content as Message;
    const checks = driven.checks(instance, message);
    if (checks !== null && isLater(checks)) return false;
    if (checks !== null && trust.authenticate(instance, message, checks))
      return this.#verify(checks.filter(hasSubject));
    const reason = checks === null ? Misbehaviour.BadFrame : Misbehaviour.BadCertificate;
    report(this.self, from, reason);
    return false;
  }

  #onClientMessage(message: ClientMessage, bytes: number): void {
    const { trace, engine, machine } = this.#options;
    if (message.type === "hello") return;
    trace.note(TraceKind.Client, engine.now, this.self);
    const ready = machine.arriveFromClient(message, bytes, engine.now);
    this.#at(ready, () =>
      this.act(
        (driven) => {
          if (message.type === "submit") {
            this.#verify(requestChecks(message.request));
            driven.submit(message.request);
          } else if (message.type === "inquire") driven.inquire?.(message.inquiry);
          else {
            this.#verify([assignCheck(message.assign)]);
            driven.reassign(message.assign);
          }
        },
        (now) => machine.handleFromClient(message, bytes, this.#effects, now),
      ),
    );
  }

  /**
   * Verifies a log record like a received message, except that the replica's own draft has no certificate to
   * check.
   */
  #trusts(driven: Driven, { instance, message }: LogRecord): boolean {
    const checks = (driven.checks(instance, message) ?? []).filter(({ type }) => type !== "later");
    const isDraft = message instanceof Proposal && message.certificate.length === 0;
    return this.#verify(
      checks.filter((check) => !(isDraft && check.type === "identity" && check.signer === this.self)),
    );
  }

  /**
   * Performs the checks and hands their verdicts to the core. Returns whether the checked message is
   * authentic.
   */
  #verify(checks: readonly Check[]): boolean {
    if (checks.length === 0) return true;
    const verdicts = checks.map((check) => this.#options.trust.holds(check));
    return applyVerdicts(checks, verdicts);
  }

  #onExpiry({ instance, timer }: TimerName): void {
    const { trace, engine } = this.#options;
    trace.note(TraceKind.Expiry, engine.now, this.self, instance, timer);
    this.act((driven) => driven.expire(instance, timer));
  }

  #onDone(job: Job, result: JobResult): void {
    const { trace, engine } = this.#options;
    trace.note(TraceKind.Completion, engine.now, this.self, job.instance, job.ticket);
    const driven = this.#driven;
    if (driven === null) return;
    if (this.#paused !== null) return void this.#paused.push(() => this.#finish(driven, job, result));
    this.#finish(driven, job, result);
  }

  #finish(driven: Driven, job: Job, result: JobResult): void {
    const { machine, engine } = this.#options;
    invariant(!this.#stepping, "one event at a time");
    this.#stepping = true;
    driven.complete(job, result);
    this.#perform(machine.handleOwn("completion", this.#effects, engine.now));
    this.#stepping = false;
  }

  #spend(now: Micros): Instant {
    return this.#options.machine.handleOwn("expiry", this.#effects, now);
  }

  /** Runs one event, then carries out its effects in order. */
  #step(event: () => void, spend: (now: Micros) => Instant): void {
    invariant(!this.#stepping, "one event at a time");
    this.#stepping = true;
    event();
    this.#perform(spend(this.#options.engine.now));
    this.#stepping = false;
  }

  /** Carries out the effects of the last event at `done`, when the event loop has finished that event. */
  #perform(done: Instant): void {
    const effects = this.#effects;
    if (effects.length === 0) return;
    if (this.#early) {
      for (let place = 0; place < effects.length; place += 1)
        this.#performer.perform(effects[place] as Effect, done);
      // Setting the length to 0 would free the array's memory, and the next effect would allocate it again.
      while (effects.length > 0) effects.pop();
      return;
    }
    const taken = effects.splice(0);
    if (done < this.#options.engine.now + 1) this.#carryOut(taken, done);
    else this.#later(done, () => this.#carryOut(taken, this.#options.engine.now));
  }

  #carryOut(pushed: readonly Effect[], at: Instant): void {
    const { tap } = this.#options;
    const life = this.#life;
    for (const effect of pushed) {
      if (life !== this.#life) return;
      if (tap === undefined) this.#performer.perform(effect, at);
      else for (const each of tap.perform(this, effect)) this.#performUnlessGone(each, at, life);
    }
  }

  #performUnlessGone(effect: Effect, at: Instant, life: number): void {
    if (life === this.#life) this.#performer.perform(effect, at);
  }

  #isLeaving(effect: Effect): boolean {
    this.#options.tap?.leave(this, effect);
    return this.#driven !== null; // The tap may have crashed the machine.
  }

  #at(instant: Instant, call: () => void): void {
    if (instant < this.#options.engine.now + 1) call();
    else this.#later(instant, call);
  }

  #later(instant: Instant, call: () => void): void {
    const life = this.#life;
    const { engine } = this.#options;
    engine.after(Math.floor(instant) - engine.now, () => {
      if (life === this.#life) call();
    });
  }
}

/** The instance to which clients address their messages. */
export const CLIENT_INSTANCE: InstanceId = ROOT;

/** Copies a record as if it were read from a disk, so that none of its signatures is marked as verified. */
function readAgain({ instance, seq, message }: LogRecord): LogRecord {
  return { instance, seq, message: decodeFrame(encodeFrame(instance, message), valueHash).message };
}
