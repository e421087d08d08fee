import type { Effect, Job as JobName, LogRecord } from "@destiny/core/effects/effects";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Durability } from "@destiny/core/log/held-effects";
import type { Driven } from "@destiny/core/replica/machine/driven";
import type { ReplicaStatus } from "@destiny/core/replica/wiring/replica-status";
import type { Claim } from "@destiny/core/wire/claim";
import { MESSAGES } from "@destiny/protocols/frames";
import type { HostProbe } from "../cluster/probe.ts";
import type { TimerName } from "../cluster/timers.ts";
import type { Instant, Machine } from "../machine/machine.ts";
import { type Draft, type EventLog, UNLISTED } from "./event-log.ts";
import type { EventId, Job, Step, Timer, Transmission, Write } from "./format.ts";
import { intercept } from "./intercept.ts";
import { StatusRecorder } from "./status-recorder.ts";
import type { Cause } from "./waits.ts";
import { type WireRecorder, wholeOrNull } from "./wire-recorder.ts";

export interface HostRecorderOptions {
  readonly self: ReplicaId;
  readonly log: EventLog;
  readonly wire: WireRecorder;
  readonly status: (driven: Driven) => ReplicaStatus;
  readonly timerName: (timer: TimerName) => string;
  /** Called with the id of each step that begins, or with null outside the window. */
  readonly stepping: (step: EventId | null) => void;
}

/** Records the steps of one machine, with their causes, timers, jobs and writes. */
export class HostRecorder implements HostProbe {
  readonly #options: HostRecorderOptions;
  readonly #log: EventLog;
  readonly #status: StatusRecorder;
  #machine: Machine | null = null;
  #driven: Driven | null = null;
  /** When the event loop has finished all steps so far. */
  #free: Instant = 0;
  /** The step whose handler is running, or has run and has not been charged to the machine yet. */
  #running: Draft<Step> | null = null;
  /**
   * The step whose effects are performed. An effect that a Byzantine host makes up belongs to this step too.
   */
  #performing: EventId | null = null;
  readonly #steps = new WeakMap<Effect, EventId | null>();
  /** Messages that have arrived and are not yet handled, by the object that the replica will get. */
  #inbox = new WeakMap<object, Draft<Transmission>[]>();
  readonly #timers = new Map<string, Draft<Timer>>();
  readonly #jobs = new WeakMap<JobName, Draft<Job>>();
  #writes: { readonly write: Draft<Write>; readonly position: number }[] = [];

  constructor(options: HostRecorderOptions) {
    this.#options = options;
    this.#log = options.log;
    this.#status = new StatusRecorder(options.log, options.self);
  }

  machine(machine: Machine): Machine {
    this.#machine = machine;
    return intercept(machine, {
      arrive: (...given) => this.#onArrival(given[0].content, machine.arrive(...given)),
      arriveFromClient: (...given) => {
        const [message] = given;
        const content =
          message.type === "submit"
            ? message.request
            : "assign" in message
              ? message.assign
              : "inquiry" in message
                ? message.inquiry
                : message;
        return this.#onArrival(content, machine.arriveFromClient(...given));
      },
      handle: (...given) => this.#end(given[2], machine.handle(...given)),
      handleFromClient: (...given) => this.#end(given[2], machine.handleFromClient(...given)),
      handleOwn: (...given) => this.#end(given[1], machine.handleOwn(...given)),
      crash: (now) => {
        this.#onCrash();
        machine.crash(now);
      },
    });
  }

  driven(driven: Driven): Driven {
    if (this.#driven !== null)
      this.#log.mark({ kind: "restart", party: this.#options.self, text: "starts again" });
    this.#driven = driven;
    const step = (trigger: Step["trigger"], cause: Draft<Cause> | undefined, handle: () => void): void => {
      this.#begin(trigger, cause);
      handle();
    };
    return intercept(driven, {
      receive: (from, instance, message) =>
        step("message", this.#take(message, from), () => driven.receive(from, instance, message)),
      submit: (request) => step("message", this.#take(request), () => driven.submit(request)),
      reassign: (request) => step("message", this.#take(request), () => driven.reassign(request)),
      inquire: (inquiry) => step("message", this.#take(inquiry), () => driven.inquire?.(inquiry)),
      expire: (instance, timer) =>
        step("timer", this.#endTimer({ instance, timer }, "fired"), () => driven.expire(instance, timer)),
      complete: (job, result) => step("job", this.#jobs.get(job), () => driven.complete(job, result)),
      start: () => step("start", undefined, () => driven.start()),
    });
  }

  perform(effect: Effect, at: Instant): void {
    const step = this.#stepOf(effect);
    this.#performing = step;
    this.#steps.set(effect, step);
    if (effect.type !== "set-timer" && effect.type !== "cancel-timer") return;
    this.#endTimer(effect, "cancelled", at);
    if (effect.type === "cancel-timer") return;
    const { instance, delay } = effect;
    const head = {
      type: "timer",
      id: UNLISTED,
      party: this.#options.self,
      at: Math.floor(at),
      step,
    } as const;
    const name = this.#options.timerName(effect);
    const timer: Draft<Timer> = {
      ...head,
      instance,
      name,
      due: head.at + delay,
      end: null,
      fate: "open",
      handler: null,
    };
    this.#timers.set(`${instance}/${effect.timer}`, timer);
    this.#log.add(timer);
  }

  leave(effect: Effect): void {
    this.#options.wire.replicaStep = this.#stepOf(effect);
  }

  ask(effect: Effect, done: Instant): void {
    if (!this.#log.isNear || (effect.type !== "certify" && effect.type !== "combine")) return;
    const { job, claim } = effect;
    const head = { type: "job", id: UNLISTED, party: this.#options.self, at: this.#log.now } as const;
    const work = effect.type === "certify" ? "sign" : "combine";
    const about = { work, instance: job.instance, slot: slotOf(claim), name: claim.type } as const;
    const times = { start: this.#startOfWork(done), end: Math.floor(done) };
    const draft: Draft<Job> = { ...head, step: this.#stepOf(effect), ...about, ...times, handler: null };
    this.#jobs.set(job, draft);
    this.#log.add(draft);
  }

  persist({ instance, seq, message }: LogRecord, disk: Durability): void {
    const head = { type: "write", id: UNLISTED, party: this.#options.self, at: this.#log.now } as const;
    const kind = MESSAGES[message.kind]?.name ?? `kind ${message.kind}`;
    const write: Draft<Write> = {
      ...head,
      step: this.#performing,
      instance,
      slot: wholeOrNull(seq) ?? 0,
      kind,
      end: null,
    };
    if (this.#log.add(write) !== null) this.#writes.push({ write, position: disk.barrier() });
    this.durable(disk);
  }

  durable({ durablePosition }: Durability): void {
    for (const { write, position } of this.#writes)
      if (position <= durablePosition) write.end = this.#log.now;
    this.#writes = this.#writes.filter(({ write }) => write.end === null);
  }

  #statusNow(): ReplicaStatus {
    return this.#options.status(present(this.#driven, "a replica that has started"));
  }

  #stepOf(effect: Effect): EventId | null {
    const step = this.#steps.get(effect);
    return step === undefined ? this.#performing : step;
  }

  /**
   * When the machine's last job starts, given that it ends at `done`. A machine without `lastWork` has no
   * queues.
   */
  #startOfWork(done: Instant): number {
    return Math.floor(Math.max(this.#log.now, done - (this.#machine?.lastWork ?? done)));
  }

  #onArrival(content: object, ready: Instant): Instant {
    const copy = this.#options.wire.arriving;
    if (copy === undefined || copy.verified !== null) return ready;
    Object.assign(copy, { verifying: this.#startOfWork(ready), verified: Math.floor(ready) });
    this.#inbox.set(content, [...(this.#inbox.get(content) ?? []), copy]);
    return ready;
  }

  #take(content: object, from?: ReplicaId): Draft<Transmission> | undefined {
    const copies = this.#inbox.get(content) ?? [];
    const place = copies.findIndex(({ party }) => from === undefined || party === from);
    return place < 0 ? undefined : copies.splice(place, 1)[0];
  }

  #endTimer(
    { instance, timer }: TimerName,
    fate: Timer["fate"],
    at = this.#log.now,
  ): Draft<Timer> | undefined {
    const known = this.#timers.get(`${instance}/${timer}`);
    this.#timers.delete(`${instance}/${timer}`);
    return known && Object.assign(known, { end: Math.floor(at), fate });
  }

  #begin(trigger: Step["trigger"], input: Draft<Cause> | undefined): Draft<Step> {
    const { self: party, stepping } = this.#options;
    const at = this.#log.now;
    const start = Math.max(at, Math.floor(this.#free));
    const cause = input === undefined ? null : this.#log.add(input);
    const step: Draft<Step> = {
      type: "step",
      id: UNLISTED,
      party,
      at,
      start,
      end: start,
      trigger,
      cause,
      state: null,
    };
    const id = this.#log.add(step);
    if (input !== undefined) input.handler = id;
    if (input?.type === "message") Object.assign(input, { handled: start, fate: "handled" });
    if (id !== null && trigger !== "start" && trigger !== "other")
      this.#status.begin(() => this.#statusNow());
    this.#running = step;
    stepping(id);
    return step;
  }

  #end(effects: readonly Effect[], done: Instant): Instant {
    const step = this.#running ?? this.#begin("other", undefined);
    this.#running = null;
    this.#free = done;
    step.end = Math.max(step.start, Math.floor(done));
    const id = step.id === UNLISTED ? null : step.id;
    this.#performing = id;
    for (const effect of effects) this.#steps.set(effect, id);
    if (id !== null) this.#status.after(step, this.#statusNow());
    return done;
  }

  #onCrash(): void {
    const { now } = this.#log;
    this.#log.mark({ kind: "crash", party: this.#options.self, text: "crashes" });
    for (const timer of this.#timers.values())
      Object.assign(timer, { end: Math.max(now, timer.at), fate: "cancelled" });
    this.#timers.clear();
    this.#inbox = new WeakMap();
    this.#writes = [];
    this.#free = now;
    this.#status.crash();
  }
}

function slotOf(claim: Claim): number | null {
  if (claim.type === "slot" || claim.type === "unique") return wholeOrNull(claim.value.seq);
  return claim.type === "execution" ? wholeOrNull(claim.seq) : null;
}
