import { type Call, requestCall } from "@destiny/client/session/queue/call";
import { CallQueue } from "@destiny/client/session/queue/call-queue";
import { RequestSigner } from "@destiny/client/session/requests/request-signer";
import type {
  ProofJob,
  SessionOptions,
  SessionPort,
  Settlement,
} from "@destiny/client/session/requests/session-port";
import { Timestamps } from "@destiny/client/session/requests/timestamps";
import { Session } from "@destiny/client/session/session";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { type ClientMessage, decodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import type { Reply } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import { executionStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { ScriptedCluster } from "./scripted-cluster.ts";

/** A message that a session sent. */
export interface Sent {
  readonly to: ReplicaId;
  readonly message: ClientMessage;
}

/**
 * `hangsUp` lets the session close spare links; a test must then bring up the links that are dialled again.
 */
export type StageOptions = Partial<SessionOptions> & {
  readonly session?: Uint8Array;
  readonly hangsUp?: boolean;
  readonly queueMax?: number;
};

/** A session whose calls a test cancels by their tickets. */
type StagedSession = Session & { cancel(ticket: number, reason: unknown, now: Micros): void };

const SEED = new Uint8Array(32).fill(7);
const MILLI: Micros = 1000;

/** A client's session with everything around it played by the test: links, time, replicas. */
export class SessionStage {
  readonly cluster: ScriptedCluster;
  session: StagedSession;
  readonly dialled: ReplicaId[] = [];
  readonly hungUp: ReplicaId[] = [];
  /** What was sent since {@link takeSent}. */
  sent: Sent[] = [];
  readonly settled: Map<number, Settlement[]> = new Map();
  readonly reports: { replica: ReplicaId; misbehaviour: Misbehaviour }[] = [];
  readonly client: string;
  now: Micros = 1_000_000;
  /** Whether the clock of the client's line stands while time passes. */
  isReceiving = false;
  /** How often the session's timer has fired. */
  ticks = 0;
  #stood: Micros = 0;
  #wakeAt: Micros = Number.POSITIVE_INFINITY;
  #jobs: ProofJob[] = [];
  /** The call with ticket 1 is the first. */
  readonly #calls: Call[] = [];
  readonly #options: SessionOptions;

  constructor(n: number, options: StageOptions = {}, wallMillis: () => number = () => 1000) {
    this.cluster = new ScriptedCluster(n);
    const key = openEd25519().keyFromSeed(SEED);
    const signer = new RequestSigner(this.cluster.preamble, key, new Timestamps(wallMillis), options.session);
    this.client = signer.client;
    const full = {
      faults: this.cluster.faults,
      plainReplies: false,
      firstReplica: 0,
      leavesSlow: true,
      pipeline: 8,
      retryMicros: 1000 * MILLI,
      retryMaxMicros: 8000 * MILLI,
    };
    this.#options = { ...full, ...options };
    const port: SessionPort = {
      ...this.#port(),
      hangUp: options.hangsUp === true ? (replica) => void this.hungUp.push(replica) : undefined,
    };
    this.session = this.#staged(
      new Session(this.#options, signer, port, new CallQueue(options.queueMax ?? 4)),
    );
  }

  /** Starts, with links to all and the given coordinator. */
  begin(coordinator: ReplicaId = 0): void {
    this.session.start(this.now);
    for (let replica = 0; replica < this.cluster.n; replica += 1) this.up(replica, coordinator);
    this.takeSent();
  }

  /** Enters a later epoch, in which no link is up yet. */
  follow(options: Partial<SessionOptions>): void {
    this.dialled.length = 0;
    this.session = this.#staged(this.session.follow({ ...this.#options, ...options }));
    this.session.start(this.now);
  }

  up(replica: ReplicaId, coordinator: ReplicaId): void {
    this.session.linkUp(replica, coordinator, this.now);
  }

  /** The replica says which of the client's timestamps have passed. */
  notice(replica: ReplicaId, latest: number, assigns = true): void {
    this.session.notice(replica, { client: this.client, latest, assigns }, this.now);
  }

  down(replica: ReplicaId): void {
    this.session.linkDown(replica, this.now);
  }

  /** Submits one operation of one byte, with a deadline in milliseconds from now. */
  submit(operation: number, deadlineMillis = 600_000): number {
    return this.submitAll([Uint8Array.of(operation)], deadlineMillis);
  }

  submitAll(operations: readonly Uint8Array[], deadlineMillis = 600_000): number {
    const ticket = this.#calls.length + 1;
    const deadline = this.now + deadlineMillis * MILLI;
    const settle = (settlement: Settlement): void =>
      void this.settled.set(ticket, [...(this.settled.get(ticket) ?? []), settlement]);
    const call = requestCall(
      operations,
      deadline,
      ({ reply }) => settle({ ok: true, reply, at: this.now }),
      (error) => settle({ ok: false, error }),
    );
    this.#calls.push(call);
    this.session.queue.addRequest(call, this.now);
    return ticket;
  }

  /** A reply comes, and its proof is looked at at once. */
  reply(replica: ReplicaId, reply: Reply): void {
    this.session.receive(replica, reply, this.now);
    this.prove();
  }

  /** Answers all that wait for a proof to be looked at. */
  prove(): void {
    const jobs = this.#jobs;
    this.#jobs = [];
    for (const job of jobs) {
      const statement = executionStatement(this.cluster.preamble, job.reply, job.root);
      const holds = this.cluster.scheme.verifySync(statement, job.reply.aggregate);
      this.session.verified(job, holds ? job.reply.aggregate : null, this.now);
    }
  }

  /** Ends all pending verifications without a verdict. */
  failVerifications(): void {
    for (const job of this.#jobs.splice(0)) this.session.verificationFailed(job);
  }

  /** Lets time pass, waking the session whenever it asked for. */
  pass(millis: number): void {
    const end = this.now + millis * MILLI;
    while (this.#wakeAt <= end) {
      this.#passTo(Math.max(this.now, this.#wakeAt));
      this.#wakeAt = Number.POSITIVE_INFINITY;
      this.session.tick(this.now);
      this.ticks += 1;
      if (this.#wakeAt <= this.now) throw new Error("the session's timer is due again at once");
    }
    this.#passTo(end);
  }

  #passTo(now: Micros): void {
    if (this.isReceiving) this.#stood += now - this.now;
    this.now = now;
  }

  /** What was sent since the last call. */
  takeSent(): Sent[] {
    const { sent } = this;
    this.sent = [];
    return sent;
  }

  /** The requests sent since the last call, with their receivers. */
  takeRequests(): { to: ReplicaId; request: Request }[] {
    return this.takeSent().flatMap(({ to, message }) =>
      message.type === "submit" ? [{ to, request: message.request }] : [],
    );
  }

  /** The reassignment requests among some messages. */
  reassignmentsIn(sent: readonly Sent[]): { to: ReplicaId; assign: AssignRequest }[] {
    return sent.flatMap(({ to, message }) =>
      message.type === "assign" ? [{ to, assign: message.assign }] : [],
    );
  }

  /** The last request sent. Throws if none was. */
  takeRequest(): Request {
    const last = this.takeRequests().at(-1);
    if (last === undefined) throw new Error("no request was sent");
    return last.request;
  }

  /** How a submission ended; undefined while it has not. */
  outcome(ticket: number): Settlement | undefined {
    return this.settled.get(ticket)?.[0];
  }

  /** What a submission failed with; undefined unless it failed. */
  error(ticket: number): unknown {
    const outcome = this.outcome(ticket);
    return outcome?.ok === false ? outcome.error : undefined;
  }

  #staged(session: Session): StagedSession {
    const cancel: StagedSession["cancel"] = (ticket, reason, now) =>
      session.queue.cancel(this.#calls.slice(ticket - 1, ticket), reason, now);
    return Object.assign(session, { cancel });
  }

  #port(): SessionPort {
    return {
      dial: (replica) => void this.dialled.push(replica),
      send: (to, bytes) => void this.sent.push({ to, message: decodeClientMessage(bytes, digestOf) }),
      verify: (job) => void this.#jobs.push(job),
      stoodMicros: () => this.#stood,
      wake: (at) => {
        this.#wakeAt = at;
      },
      report: (replica, misbehaviour) => void this.reports.push({ replica, misbehaviour }),
    };
  }
}
