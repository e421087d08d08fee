import type { Effect, EpochNews, Job, JobResult, LogRecord, LogRequest } from "@destiny/core/effects/effects";
import type { Outbox } from "@destiny/core/effects/port";
import type { InstanceId, ReplicaId } from "@destiny/core/kernel/ids";
import type { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { asError } from "@destiny/core/kernel/thrown";
import { type Traffic, trafficOf } from "@destiny/core/link/traffic";
import { HeldEffects } from "@destiny/core/log/held-effects";
import { type ClientRead, ReadTopic } from "@destiny/core/replica/base/read-source";
import { type Driven, drivenQueries } from "@destiny/core/replica/machine/driven";
import type { QuerySource } from "@destiny/core/replica/reads/gateway/state-queries";
import { assignCheck } from "@destiny/core/wire/clients/client-checks";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import type { Inquiry } from "@destiny/core/wire/clients/client-protocol";
import type { Reply } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { type AssignRequest, ExecProof, type Message, Proposal } from "@destiny/core/wire/peers/messages";
import type { Hash } from "@destiny/core/wire/value";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { IN_PLACE, type JobThreads } from "@destiny/system/threads/job-threads";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";
import { Phase, TurnTask } from "@destiny/system/time/turn";
import type { CallTimer } from "../../observability/call-timer.ts";
import type { HostRecorder } from "../../observability/host-recorder.ts";
import type { StoredCheckpoint } from "../../store/state/checkpoint.ts";
import type { Store } from "../../store/store.ts";
import type { ReadHandler } from "../../transport/clients/options.ts";
import { FrameCache } from "./frames.ts";
import { Ingress } from "./ingress.ts";
import { JobRunner, type JobRunnerOptions } from "./jobs.ts";
import { MessageLog } from "./message-log.ts";
import { RequestIntake } from "./request-intake.ts";
import { Timers } from "./timers.ts";
import type { Verifier } from "./verifier.ts";

/**
 * Number of pending jobs plus effects waiting for the disk above which peers' messages are not processed. The
 * limit is several times what a full window needs. It bounds memory when the local signer or disk is slower
 * than those of the peers, which then proceed without this replica.
 */
const UNDER_WAY_MAX = 32_768;

/** The connections to peers. */
export interface Links {
  send(to: ReplicaId, frame: Uint8Array, traffic: Traffic | null): void;
  broadcast(frame: Uint8Array, traffic: Traffic | null, mayLinger: boolean): void;
  pause(peer: ReplicaId): void;
  resume(peer: ReplicaId): void;
}

/** What the driver needs of a store. */
export type DriverStore = Pick<
  Store,
  | "append"
  | "barrier"
  | "durablePosition"
  | "onDurable"
  | "saveCheckpoint"
  | "loadCheckpoint"
  | "records"
  | "range"
  | "nodes"
  | "retire"
>;

export interface ReplicaDriverOptions<R extends Driven> {
  readonly self: ReplicaId;
  /** Makes the replica that is driven. */
  readonly create: (outbox: Outbox) => R;
  readonly store: DriverStore;
  /** The hash function of the replica, with which values are decoded. */
  readonly hash: Hash;
  /**
   * Whether the cluster's feature level lets the log store a Prepare's certificate in a separate record (see
   * `MessageLog`).
   */
  /** Whether the signer is embedded, and so has its counters in the log of `store`. */
  readonly signerSharesLog?: boolean;
  /** The replica's threads. Without them, jobs run in place. */
  readonly threads?: JobThreads | undefined;
  readonly links: Links;
  readonly verifier: Verifier;
  readonly jobs: Omit<JobRunnerOptions, "complete" | "failed" | "recorder">;
  readonly recorder: HostRecorder;
  readonly callTimer?: CallTimer;
  readonly reply: (reply: Reply) => void;
  readonly notify?: (notice: Notice) => void;
  readonly onEpoch?: ((news: EpochNews) => void) | undefined;
  /** A peer's misbehaviour, to be counted. */
  readonly report: (peer: ReplicaId, reason: Misbehaviour) => void;
  /** Called on a local fault or a broken invariant. The replica must stop at once. */
  readonly failed: (error: Error) => void;
}

/**
 * The production driver of one replica. Every event (a message from `Ingress`, a client request, a timer, a
 * completed job) runs in `#step`, one at a time, and its effects are then performed in order. Local effects,
 * such as store writes and timers, are performed at once. Messages, replies and `certify` jobs pass through
 * the `HeldEffects`, which holds them until earlier `persist` records are durable, and then reach
 * `#performReleased`. The result of a job returns from the `JobRunner` as a new event. An event that arises
 * during a step, such as the result of a job that was done at once, runs right after that step.
 */
export class ReplicaDriver<R extends Driven> {
  readonly #options: ReplicaDriverOptions<R>;
  /** The driven replica. Callers may only read from it; all events must go through the driver. */
  readonly replica: R;
  /** Passes queries of the state to the replica; null if a `Learner` is driven. */
  readonly queries: QuerySource | null;
  readonly #heldEffects: HeldEffects;
  readonly #timers: Timers;
  readonly #jobs: JobRunner;
  readonly #ingress: Ingress;
  readonly #intake: RequestIntake;
  /** The reads without a slot of this turn. They enter together, so that they share the members' signatures. */
  readonly #unanimousReads: ClientRead[] = [];
  readonly #readDelivery = new TurnTask(Phase.Input, () =>
    this.#step(() => this.replica.reads?.openUnanimous(this.#unanimousReads.splice(0))),
  );
  readonly #frames: FrameCache = new FrameCache();
  readonly #log: MessageLog;
  readonly #stopListeningToStore: () => void;
  readonly #effects: Effect[] = [];
  /** The event that is running, and those that have arisen since. Empty between steps. */
  readonly #events: (() => void)[] = [];
  #started = false;
  #stopped = false;
  #failure: Error | null = null;

  constructor(options: ReplicaDriverOptions<R>) {
    this.#options = options;
    const { store, verifier, links } = options;
    const outbox = { push: this.#effects.push.bind(this.#effects), nodes: store.nodes };
    this.replica = options.create(outbox);
    this.#heldEffects = new HeldEffects(store, this.#performReleased.bind(this), options.signerSharesLog);
    this.queries = drivenQueries(this.replica, (event) => this.#step(event));
    this.#stopListeningToStore = store.onDurable(() => {
      this.#step(() => this.#heldEffects.onDurable());
      this.#ingress.wake();
    });
    this.#log = new MessageLog(store, this.#frames, options.hash);
    this.#timers = new Timers(
      (instance, timer) => this.#step(() => this.replica.expire(instance, timer)),
      () => this.#ingress.isBacklogged,
    );
    this.#jobs = new JobRunner({
      ...options.jobs,
      recorder: options.recorder,
      complete: this.#complete.bind(this),
      failed: (error) => this.#fail(error),
    });
    this.#intake = new RequestIntake(verifier, (requests) => this.#step(() => this.#submitAll(requests)));
    this.#ingress = new Ingress({
      verifier,
      recorder: options.recorder,
      frames: this.#frames,
      hash: options.hash,
      threads: options.threads ?? IN_PLACE,
      admits: this.#admits.bind(this),
      checks: (instance, message) => this.replica.checks(instance, message),
      deliver: (from, instance, message) => this.#step(() => this.replica.receive(from, instance, message)),
      report: options.report,
      pause: (peer) => links.pause(peer),
      resume: (peer) => links.resume(peer),
      behind: () => this.#heldEffects.held + this.#jobs.underWay > UNDER_WAY_MAX,
      failed: (error) => this.#fail(error),
    });
  }

  /** Number of effects that wait for the disk. */
  get held(): number {
    return this.#heldEffects.held;
  }

  get isStopped(): boolean {
    return this.#stopped;
  }

  /** Restores the checkpoint and the log from the store. Call before `start`. Throws DamagedRecordError. */
  async recover(): Promise<void> {
    const { store } = this.#options;
    const saved = store.loadCheckpoint();
    if (saved !== undefined) {
      const older = saved.older.map((each) => ({ seq: each.seq, pages: pagesOf(each, saved) }));
      this.replica.restore({ seq: saved.seq, pages: [...pagesOf(saved, null)] as Uint8Array[], older });
    }
    for (const record of this.#log.records()) {
      const checks = this.replica.checks(record.instance, record.message) ?? [];
      applyVerdicts(checks, await this.#options.verifier.verifyClients(checks));
      this.replica.recover(record);
    }
  }

  /** Replays the log and joins the protocol. Throws the error that made the replay fail, if any. */
  start(): void {
    this.#started = true;
    this.#step(() => this.replica.start());
    if (this.#failure !== null) throw this.#failure;
  }

  /** Called when a link comes up: announces this replica's progress to its peers. */
  onLink(): void {
    if (this.#started) this.#step(() => this.replica.announce());
  }

  /** Called when the link to a member has closed. */
  onLinkDown(peer: ReplicaId): void {
    if (this.#started) this.#step(() => this.replica.onLinkDown?.(peer));
  }

  /**
   * Takes a frame from an authenticated peer. Frames are dropped before {@link start} and after {@link stop}.
   */
  onFrame(from: ReplicaId, frame: Uint8Array): void {
    if (this.#started && !this.#stopped) this.#ingress.onFrame(from, frame);
  }

  /**
   * Verifies a client's request and passes it to the replica at the end of the turn. Returns whether the
   * signature is valid.
   */
  submit(request: Request): MaybePromise<boolean> {
    this.#options.callTimer?.onArrived(request);
    return this.#intake.submit(request);
  }

  /** Like {@link submit}, for a client's request to be assigned another coordinator. */
  async reassign(request: AssignRequest): Promise<boolean> {
    const checks = [assignCheck(request)];
    applyVerdicts(checks, await this.#options.verifier.verifyClients(checks));
    this.#step(() => this.replica.reassign(request));
    return request.valid === true;
  }

  /** Passes a client's inquiry to the replica, after the requests that were submitted before it. */
  async inquire(inquiry: Inquiry): Promise<void> {
    this.#options.callTimer?.onInquiry(inquiry);
    await this.#intake.drained();
    this.#step(() => this.replica.inquire?.(inquiry));
  }

  /** Submits this machine's signed `Ready` request for the pending change, so that the cluster orders it. */
  sayReady(request: Request): void {
    this.#step(() => this.replica.sayReady?.(request));
  }

  /** Runs an event that calls the replica. */
  run(event: () => void): void {
    this.#step(event);
  }

  /** Passes clients' certified reads to the replica. */
  get reads(): ReadHandler {
    return {
      isSigned: (request) => this.#options.verifier.isReadSigned(request, this.#options.self),
      open: (read) => this.#openRead(read),
      cancel: (read) => this.#step(() => this.replica.reads?.cancel(read)),
      tellFeed: (...message) => this.#step(() => this.replica.reads?.tellFeed(...message)),
    };
  }

  /** Stops the driver: later events are ignored and no further effect leaves. */
  stop(): void {
    this.#stopped = true;
    this.#stopListeningToStore();
    this.#timers.close();
    this.#ingress.close();
  }

  #openRead(read: ClientRead): void {
    if (read.topic !== ReadTopic.Unanimous) return this.#step(() => this.replica.reads?.open(read));
    this.#unanimousReads.push(this.#options.callTimer?.timedBundle(read) ?? read);
    this.#readDelivery.schedule();
  }

  #submitAll(requests: readonly Request[]): void {
    if (this.replica.submitAll !== undefined) this.replica.submitAll(requests);
    else for (const request of requests) this.replica.submit(request);
  }

  #complete(job: Job, result: JobResult): void {
    this.#step(() => this.replica.complete(job, result));
    this.#ingress.wake();
  }

  #admits(from: ReplicaId, instance: InstanceId, message: Message): boolean {
    let admitted = true;
    this.#step(() => {
      admitted = this.replica.admits?.(from, instance, message) ?? true;
    });
    return admitted;
  }

  /**
   * Runs one event and performs its effects, and then does the same for each event that has arisen meanwhile.
   * An exception stops the driver and drops the remaining effects.
   */
  #step(first: () => void): void {
    if (this.#stopped || this.#events.push(first) > 1) return;
    try {
      for (const event of this.#events) {
        if (this.#stopped) break;
        event();
        for (const effect of this.#effects) this.#perform(effect);
        this.#effects.length = 0;
      }
    } catch (error) {
      this.#fail(asError(error));
    } finally {
      this.#events.length = 0;
    }
  }

  #perform(effect: Effect): void {
    switch (effect.type) {
      case "persist":
        this.#log.append(effect.record, true);
        this.#recordProposal(effect.record);
        return this.#heldEffects.onPersist();
      case "note":
        return this.#log.append(effect.record, false);
      case "configure":
        return this.#options.jobs.keys.configure(effect.roster);
      case "set-timer":
        return this.#timers.set(effect.instance, effect.timer, effect.delay);
      case "cancel-timer":
        return this.#timers.cancel(effect.instance, effect.timer);
      case "combine":
        return this.#jobs.combine(effect);
      case "report":
        return this.#options.report(effect.peer, effect.reason);
      case "save-checkpoint":
        return this.#options.store.saveCheckpoint({ cut: [], meta: new Uint8Array(0), ...effect.checkpoint });
      case "retire":
        return this.#log.retire(effect.watermarks);
      default:
        return this.#heldEffects.pass(effect);
    }
  }

  /** Performs an effect that need not wait for the log any longer. */
  #performReleased(effect: Effect): void {
    if (this.#stopped) return;
    const { links, reply } = this.#options;
    switch (effect.type) {
      case "send":
      case "broadcast": {
        const { instance, message } = effect;
        const frame = this.#frames.of(instance, message);
        const traffic = trafficOf(instance, message, frame.length, effect.type === "broadcast");
        if (effect.type === "send") return links.send(effect.to, frame, traffic);
        // A proof of execution may linger: peers only store it for clients that retry.
        return links.broadcast(frame, traffic, message instanceof ExecProof);
      }
      case "certify":
        return this.#jobs.certify(effect);
      case "reply":
        if (effect.reply.type === "refusal") this.#options.recorder.refused(effect.reply.code);
        return reply(this.#options.callTimer?.timedReply(effect.reply) ?? effect.reply);
      case "notice":
        return this.#options.notify?.(effect.notice);
      case "answer":
        return effect.deliver();
      case "serve-log":
        return this.#serveLog(effect.request);
      case "epoch":
        return this.#options.onEpoch?.(effect.news);
      default:
        throw new Error(`an effect that never waits: ${effect.type}`);
    }
  }

  /** Counts our own proposals for metrics. Each is persisted exactly once, before it is certified. */
  #recordProposal({ instance, message }: LogRecord): void {
    if (instance !== this.#options.self || !(message instanceof Proposal)) return;
    if (message.value !== null) this.#options.recorder.batchProposed(message.value.bytes.length);
  }

  #serveLog(request: LogRequest): void {
    for (const { frame, traffic } of this.#log.history(request))
      this.#options.links.send(request.to, frame, traffic);
  }

  #fail(error: Error): void {
    if (this.#stopped) return;
    this.#failure = error;
    this.stop();
    this.#options.failed(error);
  }
}

/**
 * Yields a checkpoint's pages lazily, because a checkpoint kept for peers need not be held in memory. Yields
 * null for a page that has the same version in `newest`.
 */
function* pagesOf(
  checkpoint: StoredCheckpoint,
  newest: StoredCheckpoint | null,
): Generator<Uint8Array | null> {
  for (let index = 0; index < checkpoint.pageCount; index += 1) {
    const isSame = newest !== null && newest.version(index) === checkpoint.version(index);
    yield isSame ? null : (checkpoint.page(index) ?? new Uint8Array(0));
  }
}
