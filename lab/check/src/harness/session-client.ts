import { createSigner } from "@destiny/client/calls/session-options";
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
import type { Protocol } from "@destiny/core/catalogue";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import { type Parameters, repliesOf } from "@destiny/core/parameters";
import type { Replica } from "@destiny/core/replica/replica";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import {
  decodeClientMessage,
  decodeReplicaMessage,
  encodeReplicaMessage,
} from "@destiny/core/wire/clients/client-protocol";
import { encodeOutcome, isStale, type Reply } from "@destiny/core/wire/clients/reply";
import { fromDigest } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { CLIENT_INSTANCE } from "@destiny/simulator/cluster/replica-host";
import type { World } from "@destiny/simulator/cluster/world";
import type { Address } from "@destiny/simulator/network/latency";
import type { ClientCall } from "./client-call.ts";

/** Observes a client's calls. `settled` runs inside the session, and must not make a call. */
interface CallListener {
  submitted(call: ClientCall): void;
  settled(call: ClientCall, settlement: Settlement): void;
}

/** What a replica's server tells a client when a link opens. */
export interface Greeting {
  readonly notice: Notice;
  readonly coordinator: ReplicaId;
}

/** What may differ between the connections of one simulated client. */
export interface Connection {
  readonly key: Digest;
  readonly firstReplica: ReplicaId;
  /** The client's wall clock, in milliseconds. */
  readonly clock: () => number;
  /** Without randomness, the connection has no session, like that of a host. */
  readonly random?: Random | undefined;
  /** Whether another connection has the same randomness, as in two copies of one virtual machine. */
  readonly isClone?: boolean;
}

/** The parts of an epoch's harness that a client needs. */
export interface ClientCluster {
  readonly world: World;
  readonly protocol: Protocol;
  readonly parameters: Parameters;
  readonly faults: FaultModel;
  readonly faulty: ReadonlySet<ReplicaId>;
  readonly falseGreetings: ReadonlyMap<ReplicaId, (greeting: Greeting) => Greeting>;
  serves(self: ReplicaId): boolean;
  replica(self: ReplicaId): Replica;
}

export interface SessionClientOptions {
  /** The first epoch. */
  readonly cluster: ClientCluster;
  /** The first connection. */
  readonly connection: Connection;
  readonly session: Pick<
    SessionOptions,
    "leavesSlow" | "followsAdvice" | "pipeline" | "retryMicros" | "retryMaxMicros"
  > & { readonly queueMax: number };
  /** How long it takes to open a link, or to notice that it broke. */
  readonly linkMicros: Micros;
  readonly greeting: (cluster: ClientCluster, replica: ReplicaId, client: Digest) => Greeting;
}

/**
 * Runs the client library's {@link Session} in virtual time. A link is up while its replica runs; the network
 * may lose any message.
 */
export class SessionClient {
  readonly calls: ClientCall[] = [];
  readonly listeners: CallListener[] = [];
  readonly #options: SessionClientOptions;
  /** By number: the epochs that exist, and this client's address in each. */
  readonly #epochs: { readonly cluster: ClientCluster; readonly address: Address }[] = [];
  #epoch = 0;
  #connection: Connection;
  #closedConnections = 0;
  #signer: RequestSigner;
  #session: Session;
  /** By ticket: the call in the queue, and the last of its messages that was recorded. */
  readonly #unsettled = new Map<number, { readonly queued: Call; recorded: Uint8Array | null }>();
  readonly #links = new Map<ReplicaId, "dialling" | "up" | "down">();
  #wakeAt: Micros = Number.POSITIVE_INFINITY;

  constructor(options: SessionClientOptions) {
    this.#options = options;
    this.#connection = options.connection;
    this.join(options.cluster);
    this.#signer = this.#createSigner();
    this.#session = this.#createSession();
  }

  /** The key of the present connection. */
  get key(): Digest {
    return this.#connection.key;
  }

  /** The key of the first connection. No two clients begin with the same key. */
  get firstKey(): Digest {
    return this.#options.connection.key;
  }

  /** Closes the connection, whose open calls fail, and opens one that knows nothing of it but the epoch. */
  reconnect(connection: Connection): void {
    this.#session.close();
    this.#links.clear();
    this.#closedConnections += 1;
    this.#connection = connection;
    this.#signer = this.#createSigner();
    this.#session = this.#createSession();
    this.start();
  }

  /** The newest epoch that the client knows of. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Takes an address in the world of the next epoch. The client uses it when it follows. */
  join(cluster: ClientCluster): void {
    const epoch = this.#epochs.length;
    const onReply = (from: ReplicaId, reply: Reply): void => {
      if (epoch === this.#epoch && (reply.client === this.#signer.client || cluster.faulty.has(from)))
        this.#onReply(from, reply);
    };
    const onNotice = (from: ReplicaId, notice: Notice): void => {
      if (epoch === this.#epoch && notice.client === this.#signer.client && this.#links.get(from) === "up")
        this.#step((now) => this.#session.notice(from, notice, now));
    };
    this.#epochs.push({ cluster, address: cluster.world.join({ key: this.key, onReply, onNotice }) });
  }

  /** Closes all links, and goes on in a later epoch whose handovers the caller has verified. */
  follow(epoch: number): void {
    this.#epoch = epoch;
    this.#links.clear();
    this.#session = this.#session.follow(this.#sessionOptions());
    this.start();
  }

  /** Calls that have neither an answer nor an error. */
  get outstanding(): number {
    return this.#unsettled.size;
  }

  start(): void {
    this.#step((now) => this.#session.start(now));
  }

  /** Makes a call, which fails at the time `deadline`. */
  submit(operations: readonly Uint8Array[], deadline: Micros = Number.POSITIVE_INFINITY): ClientCall {
    const ticket = this.calls.length;
    const queued = requestCall(
      operations,
      deadline,
      ({ reply }) => this.#settle(ticket, { ok: true, reply, at: this.#cluster.world.engine.now }),
      (error) => this.#settle(ticket, { ok: false, error }),
    );
    this.#unsettled.set(ticket, { queued, recorded: null });
    this.#step((now) => {
      this.calls.push({
        operations,
        submittedAt: now,
        connection: this.#closedConnections,
        isOfClone: this.#connection.isClone === true,
        requests: [],
        answer: null,
        failure: null,
      });
      this.#session.queue.addRequest(queued, now);
    });
    const call = this.#callOf(ticket);
    for (const listener of this.listeners) listener.submitted(call);
    return call;
  }

  /** The replica has crashed or started: the link to it follows, if the session has dialled it. */
  onReplicaChanged(replica: ReplicaId): void {
    const { engine } = this.#cluster.world;
    if (this.#links.has(replica)) engine.after(this.#options.linkMicros, () => this.#updateLink(replica));
  }

  get #place(): { readonly cluster: ClientCluster; readonly address: Address } {
    return present(this.#epochs[this.#epoch], "an epoch that the client has joined");
  }

  get #cluster(): ClientCluster {
    return this.#place.cluster;
  }

  #createSession(): Session {
    const queue = new CallQueue(this.#options.session.queueMax);
    return new Session(this.#sessionOptions(), this.#signer, this.#port(), queue);
  }

  #createSigner(): RequestSigner {
    const { trust } = this.#options.cluster.world;
    const { key, clock, random } = this.#connection;
    const pair = { publicKey: fromDigest(key), sign: trust.clientSigner(key) };
    if (random === undefined) return new RequestSigner(trust.preamble, pair, new Timestamps(clock));
    const randomBytes = (length: number): Uint8Array => Uint8Array.from({ length }, () => random.below(256));
    const parts = { cluster: trust.preamble, key: pair };
    return createSigner(parts, this.#sessionOptions().firstReplica, {
      clock,
      randomBytes,
    });
  }

  #greeting(replica: ReplicaId): Greeting {
    const greeting = this.#options.greeting(this.#cluster, replica, this.#signer.client);
    return this.#cluster.falseGreetings.get(replica)?.(greeting) ?? greeting;
  }

  #sessionOptions(): SessionOptions {
    const { session } = this.#options;
    const { faults, protocol, parameters } = this.#cluster;
    const plainReplies = repliesOf(protocol, parameters) === "plain";
    return {
      ...session,
      epoch: this.#epoch,
      faults,
      plainReplies,
      firstReplica: this.#connection.firstReplica % faults.n,
    };
  }

  #onReply(from: ReplicaId, sent: Reply): void {
    const reply = overTheWire(sent);
    if (reply === null || this.#links.get(from) !== "up") return;
    const cluster = this.#cluster;
    if (reply.type === "refusal" && isStale(reply.code) && cluster.serves(from))
      this.#step((now) => this.#session.notice(from, this.#greeting(from).notice, now));
    this.#step((now) => this.#session.receive(from, reply, now));
  }

  #updateLink(replica: ReplicaId): void {
    if (!this.#links.has(replica)) return;
    const state = this.#cluster.serves(replica) ? "up" : "down";
    if (this.#links.get(replica) === state) return;
    this.#links.set(replica, state);
    if (state === "down") return this.#step((now) => this.#session.linkDown(replica, now));
    const { notice, coordinator } = this.#greeting(replica);
    this.#step((now) => this.#session.notice(replica, notice, now));
    this.#step((now) => this.#session.linkUp(replica, coordinator, now));
  }

  /** Gives the session one event, and records what the session has signed. */
  #step(event: (now: Micros) => void): void {
    event(this.#cluster.world.engine.now);
    for (const [ticket, unsettled] of this.#unsettled) {
      const message = unsettled.queued.submission?.message ?? null;
      if (message === null || message === unsettled.recorded) continue;
      unsettled.recorded = message;
      const content = decodeClientMessage(message, digestOf);
      if (content.type === "submit") this.#callOf(ticket).requests.push(content.request);
    }
  }

  #port(): SessionPort {
    const { engine } = this.#cluster.world;
    return {
      dial: (replica) => {
        this.#links.set(replica, "dialling");
        this.onReplicaChanged(replica);
      },
      send: (to, bytes) => {
        const content = decodeClientMessage(bytes, digestOf);
        if (content.type === "submit")
          this.#cluster.world.listen(this.#place.address, content.request.client);
        if (content.type === "inquire")
          this.#cluster.world.listen(this.#place.address, content.inquiry.client);
        this.#cluster.world.network.send({
          from: this.#place.address,
          to,
          instance: CLIENT_INSTANCE,
          content,
        });
      },
      verify: (job) => {
        const cluster = this.#cluster;
        const session = this.#session;
        engine.after(0, () => this.#verify(job, cluster, session));
      },
      wake: (at) => this.#wake(at),
      report: () => {},
    };
  }

  #verify(job: ProofJob, { world }: ClientCluster, session: Session): void {
    const { seq, entry, aggregate } = job.reply;
    const claim = { type: "execution", seq, entry, root: job.root } as const;
    const holds = world.trust.holds({ type: "certificate", claim, aggregate });
    this.#step((now) => session.verified(job, holds ? aggregate : null, now));
  }

  #settle(ticket: number, settlement: Settlement): void {
    this.#unsettled.delete(ticket);
    const call = this.#callOf(ticket);
    if (settlement.ok) {
      const { timestamp, outcomes, seq, entry } = settlement.reply;
      const results = outcomes.map(encodeOutcome);
      call.answer = { at: settlement.at, position: { seq, entry }, results };
      const span = { from: call.submittedAt, to: call.answer.at };
      this.#cluster.world.probe?.answered(this.#place.address, timestamp, span);
    } else {
      call.failure = settlement.error as Error;
    }
    for (const listener of this.listeners) listener.settled(call, settlement);
  }

  #wake(at: Micros): void {
    if (this.#wakeAt <= at) return;
    const { engine } = this.#cluster.world;
    this.#wakeAt = at;
    engine.after(Math.max(0, Math.ceil(at - engine.now)), () => {
      if (this.#wakeAt !== at) return;
      this.#wakeAt = Number.POSITIVE_INFINITY;
      this.#step((now) => this.#session.tick(now));
    });
  }

  #callOf(ticket: number): ClientCall {
    return present(this.calls[ticket], "a call of this client");
  }
}

/** The reply as the client decodes it; null if a Byzantine replica made one that has no valid encoding. */
export function overTheWire(reply: Reply): Reply | null {
  try {
    return decodeReplicaMessage(encodeReplicaMessage(reply)) as Reply;
  } catch {
    return null;
  }
}
